import { render } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import "./app.css";
import { live, nameLocalServer, useAnswer, useTrust } from "./api";
import { CanaryPage } from "./canary";
import { STATES } from "./format";
import { OverviewPage } from "./overview";
import { RollbackPage } from "./rollback";
import { ConnectionStatus, Headline } from "./trust";
import type { Overview, Session, State } from "./types";

function useHash(): string {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const change = () => setHash(location.hash);
    addEventListener("hashchange", change);
    return () => removeEventListener("hashchange", change);
  }, []);
  return hash;
}

function App() {
  const [path = "", query = ""] = useHash().slice(1).split("?");
  const [kind, namespace, name] = path.split("/").slice(1).map(decode);
  const session = useAnswer<Session>("/api/v1/session", { canary: "", everySeconds: 3600 }).data;
  useEffect(() => {
    if (session?.user) nameLocalServer();
  }, [session]);
  const { doubt } = useTrust();
  const subject = namespace && name ? `${namespace}/${name}` : "";
  useEffect(() => {
    if (subject) document.title = `${doubt ? `${doubt.headline} – ` : ""}${subject} – Pullback`;
  }, [subject, doubt?.headline]);
  useEffect(() => scrollTo(0, 0), [subject]);
  const choosePage = () => {
    if (kind === "canaries" && namespace && name) {
      return <CanaryPage key={subject} namespace={namespace} name={name} session={session} />;
    }
    if (kind === "rollbacks" && namespace && name) {
      return <RollbackPage key={subject} namespace={namespace} name={name} session={session} />;
    }
    return <OverviewPage query={new URLSearchParams(query)} />;
  };
  return (
    <>
      <header class="top">
        <a class="brand" href="#/">
          <img src="icon.svg" alt="" width="24" height="24" /> Pullback
        </a>
        {session?.cluster && <span class="quiet">{session.cluster}</span>}
        <ConnectionStatus />
        {session?.user && <span class="quiet">{session.user}</span>}
      </header>
      <div class="headlines">
        <Headline />
      </div>
      <Announcements />
      {choosePage()}
    </>
  );
}

/** A person can type any address. */
function decode(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

/** Tells screen readers about canaries that have come into a state that needs attention. */
function Announcements() {
  const { data } = useAnswer<Overview>("/api/v1/overview?attention=true&limit=20");
  const known = useRef<Map<string, State> | null>(null);
  const [text, setText] = useState("");
  useEffect(() => {
    if (data === null) return;
    const now = new Map(data.canaries.map((one) => [`${one.namespace}/${one.name}`, one.health.state]));
    const news = data.canaries.filter(
      (one) => known.current && known.current.get(`${one.namespace}/${one.name}`) !== one.health.state,
    );
    known.current = now;
    if (news.length)
      setText(
        news
          .map((one) => `${one.namespace}/${one.name}: ${STATES[one.health.state].label}. ${one.health.why}`)
          .join(" "),
      );
  }, [data]);
  return (
    <p class="announcement" role="alert">
      {text}
    </p>
  );
}

live.start();
render(<App />, document.getElementById("app")!);
