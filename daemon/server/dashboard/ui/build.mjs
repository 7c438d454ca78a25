// Builds the dashboard into ../static. The output depends on the sources and the lock file only.
import { createHash } from "node:crypto";
import { copyFile, readFile, readdir, writeFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const ui = new URL("./", import.meta.url);
const target = new URL("../static/", ui);

await build({
  absWorkingDir: fileURLToPath(ui),
  entryPoints: { app: "src/main.tsx" },
  outdir: fileURLToPath(target),
  bundle: true,
  minify: true,
  format: "esm",
  target: "es2022",
  jsx: "automatic",
  jsxImportSource: "preact",
  legalComments: "inline",
});
for (const name of ["index.html", "icon.svg"]) {
  await copyFile(new URL(name, ui), new URL(name, target));
}

// A test compares this hash with the sources: it fails if somebody changes them and does not run `make ui`.
const sources = ["build.mjs", "icon.svg", "index.html", "package-lock.json", "package.json", "tsconfig.json"];
sources.push(...(await readdir(new URL("src/", ui))).map((name) => `src/${name}`));
const hash = createHash("sha256");
for (const name of sources.sort()) {
  hash.update(`${name}\n`).update(await readFile(new URL(name, ui)));
}
await writeFile(new URL("sources.sha256", target), `${hash.digest("hex")}\n`);
