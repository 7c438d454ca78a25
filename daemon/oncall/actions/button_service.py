"""Runs the actions of chat buttons with the permissions of the person who clicks, and removes outdated buttons.

A click is data from another system. So each one is compared with the record that its message is about, and with the
present state of the canary. The API server decides whether the person may do it.
"""

import asyncio
import contextlib
import dataclasses
import shlex
from collections.abc import AsyncIterator, Callable, Iterator, Mapping, Sequence
from typing import Protocol

from daemon.cluster.leader.election import Leadership
from daemon.cluster.store import Store
from daemon.model import protocols
from daemon.model.canary import Canary, CanaryRef
from daemon.model.notice import Button, Click, ClickRefusedError, Dialog, Reply, Severity
from daemon.model.revision import CanaryRevision, GateRecord
from daemon.model.rollback import Rollback
from daemon.oncall.actions import confirmations, user_actions
from daemon.oncall.actions.confirmations import OTHER_ACTION, Intent, RefusalError
from daemon.oncall.actions.owners import Owners, add_warnings, find_release_commits, find_revert_commits, verify_revert
from daemon.oncall.actions.user_actions import ApprovalRequest, PlannedRevert
from daemon.oncall.notices.notice_task import DeliveryQueue, RevisionNotices
from daemon.oncall.notices.policy import notice_plan, revision_notices
from daemon.oncall.status.query_service import CanaryStatus, QueryService
from daemon.revert import configuration
from daemon.revert.policy import ChosenVersion
from daemon.revert.protocols import RevertClient
from daemon.revert.task import Reverter, run_until_ended
from daemon.rollback.context import Task, TaskContext
from daemon.rollback.policy import messages
from daemon.rollback.policy.messages import pullback_command
from daemon.rollback.snapshot import SnapshotBuilder
from daemon.traffic.controllers import revert_steps
from daemon.util import errors, system
from daemon.util.parsing import text

_REVERT_SECONDS = 300.0
"""How long the service waits to report the result of a revert. The leader continues a revert that takes longer."""
_MAX_REFERENCE_READS = 10
"""How often a record is read again while it lacks the reference to the clicked message."""
_REFERENCE_SECONDS = 0.1
"""The pause before a record is read again. Slack opens a dialog only within three seconds after the click."""
_OWNER_SECONDS = 1.0
"""The time limit for finding the GitOps objects. It is a part of the three seconds that Slack allows for a dialog."""
_UNKNOWN_OWNER = "Pullback could not find out in time whether Argo CD or Flux will undo this."
_EVIDENCE_FILE = "summary.txt"

_COMMANDS = {
    Button.RELEASE: ("release", "--reason ..."),
    Button.APPROVE: ("approve", "--reason ..."),
}
_ROLLBACK_BUTTONS = frozenset({Button.RELEASE, Button.REVERT, Button.SHOW_EVIDENCE})


@dataclasses.dataclass(frozen=True, slots=True)
class _Request:
    """A verified click. The action runs with the permissions of the Kubernetes user ``user``."""

    click: Click
    record: Rollback | CanaryRevision
    user: str


class UserClient(Protocol):
    """Reads and writes objects with the permissions of one person. Raises Rejected if a permission is missing."""

    @property
    def user(self) -> str:
        """The name by which the API server knows the person."""
        ...

    @property
    def reverts(self) -> RevertClient: ...

    async def annotate(self, canary: Canary, values: Mapping[str, str | None]) -> Canary:
        """Writes annotations of the canary. Raises Conflict if the object has changed since it was observed."""
        ...

    async def request_release(self, record: Rollback, reason: str) -> Rollback:
        """Requests the end of the rollback. Raises Conflict if the object has changed since it was observed."""
        ...

    async def read_evidence(self, namespace: str, config_map: str) -> Mapping[str, str]:
        """Reads the evidence files, by name. Raises NotFound."""
        ...


class ButtonService:
    """Verifies the clicks on chat buttons, and runs their actions.

    Each click is reported to the observer, which writes it into the timeline of the revision.
    """

    def __init__(
        self,
        *,
        store: Store,
        snapshots: SnapshotBuilder,
        queries: QueryService,
        connect: Callable[[str], UserClient],
        observer: protocols.Observer,
        clock: system.Clock,
        clock_tolerance: float,
        hold: Callable[[Canary], contextlib.AbstractAsyncContextManager[object]],
        owners: Owners,
        may_suspend: Callable[[Sequence[CanaryRef]], bool],
    ) -> None:
        """``connect`` takes the name of a Kubernetes user, and returns a client with the permissions of that user."""
        self._owners = owners
        self._may_suspend = may_suspend
        self._store = store
        self._snapshots = snapshots
        self._queries = queries
        self._connect = connect
        self._hold = hold
        self._observer = observer
        self._clock = clock
        self._clock_tolerance = clock_tolerance

    async def prepare(self, click: Click) -> Dialog | None:
        """The dialog that the person has to confirm. None if the action needs no confirmation.

        Raises ClickRefusedError.
        """
        request = await self._verify(click)
        if click.button is Button.SHOW_EVIDENCE:
            return None
        with self._refusing(request):
            await self._require_seen(request)
            dialog = await self._build_dialog(request)
        self._report(click, request.record, "opened the dialog")
        return dialog

    async def run(self, click: Click, reason: str) -> AsyncIterator[Reply]:
        """Carries out the action, and yields its results. Raises ClickRefusedError."""
        request = await self._verify(click)
        with self._refusing(request):
            await self._require_seen(request)
            async for reply in self._run(request, text.to_single_line(reason)):
                self._report(click, request.record, reply.text)
                yield reply

    # -- verification

    async def _verify(self, click: Click) -> _Request:
        record = self._find_record(click)
        for _ in range(_MAX_REFERENCE_READS):
            if record is None or _has_reference(record, click):
                break
            await asyncio.sleep(_REFERENCE_SECONDS)
            record = self._find_record(click)
        if record is None:
            raise ClickRefusedError(
                "Pullback has no record for this message. Either the record was deleted, or the analysis has started "
                "again, or Pullback in another cluster uses the same Slack app."
            )

        for channel, user in click.users.items():
            state = record.notice(channel)
            if state is None or state.reference != click.message:
                continue
            if not user:
                problem = f"The configuration of Pullback has no Kubernetes user for {click.person}."
                raise self._refuse(click, record, problem)
            return _Request(click, record, user)
        problem = "This is not the current message about this revision. Use the buttons of the newest message."
        raise self._refuse(click, record, problem)

    def _find_record(self, click: Click) -> Rollback | CanaryRevision | None:
        return self._find_rollback(click) if click.button in _ROLLBACK_BUTTONS else self._find_revision(click)

    def _find_rollback(self, click: Click) -> Rollback | None:
        records = self._store.records(self._store.find_ref(click.canary))
        return next((one for one in records if notice_plan.dedup_key(one) == click.key), None)

    def _find_revision(self, click: Click) -> CanaryRevision | None:
        """Finds the record of the approval request that was clicked.

        The key contains the number of the analysis, so a request for an earlier analysis has no record.
        """
        return next(
            (
                record
                for record in self._store.revisions(self._store.find_ref(click.canary))
                for gate in record.gates
                if revision_notices.dedup_key(record, revision_notices.gate_notice_key(record, gate)) == click.key
            ),
            None,
        )

    async def _require_seen(self, request: _Request) -> None:
        """Raises RefusalError if another version has replaced that of the message.

        The dialog of a revert shows the deployed version, and its target means the same at any time. A rollback of a
        canary without a workload can always end.
        """
        click = request.click
        record = request.record
        status = self._queries.canary_status(record.canary)
        if click.button is Button.SHOW_EVIDENCE or click.revert_target or status is None or not status.canary.revision:
            return
        if click.button is Button.REVERT and status.canary.revision == record.revision:
            return  # the new pod template can be an undo, which only the plan tells
        live = await confirmations.add_live_config(status, self._connect(request.user).reverts)
        if status.canary.revision != record.revision or live.deployed.is_unnamed:
            intent = Intent("revert") if click.button is Button.REVERT else OTHER_ACTION
            raise confirmations.refuse(live, f"this message is about revision {record.revision}", intent)

    def _read_status(self, record: Rollback | CanaryRevision) -> CanaryStatus:
        status = self._queries.canary_status(record.canary)
        if status is None:
            raise errors.PullbackError(f"{record.canary} does not exist")
        return status

    @contextlib.contextmanager
    def _refusing(self, request: _Request) -> Iterator[None]:
        """Turns the error of an action into ClickRefusedError."""
        try:
            yield
        except RefusalError as error:
            # The command of the button would act on the version that the person has not seen.
            self._report(request.click, request.record, f"refused: {error.problem}")
            raise ClickRefusedError(f"{error.problem}. {error.offer.advice}") from error
        except errors.PullbackError as error:
            raise self._refuse(request.click, request.record, str(error)) from error

    def _report(self, click: Click, record: Rollback | CanaryRevision, result: str) -> None:
        user = next(filter(None, click.users.values()), "")
        person = f"{user} ({click.person})" if user else click.person
        self._observer.button_clicked(
            record.canary, record.revision, button=click.button, person=person, result=text.to_single_line(result)
        )

    def _refuse(self, click: Click, record: Rollback | CanaryRevision, problem: str) -> ClickRefusedError:
        self._report(click, record, f"refused: {problem}")
        return ClickRefusedError(problem, _describe_command(click, record))

    # -- the actions

    async def _build_dialog(self, request: _Request) -> Dialog:
        match request.click.button, request.record:
            case Button.RELEASE, Rollback() as record:
                _require_active(record)
                effect = f"The rollback of {record.canary} ends. The canary can get requests again."
                return Dialog("Release the rollback", await self._add_warnings(effect, record))
            case Button.REVERT, Rollback() as record:
                planned, choice = await self._plan_revert(record, request.user, request.click.revert_target)
                effect = await self._add_warnings(_describe_revert(planned, choice), planned)
                return Dialog("Revert the release", effect, requires_reason=False, choice=_choice_of(planned, choice))
            case Button.APPROVE, CanaryRevision() as record:
                self._plan_approval(record, request.user, "")
                return Dialog(
                    "Approve the promotion",
                    f"Revision {record.revision} of {record.canary} can become the stable version.",
                )
            case _, record:
                return Dialog(
                    "Not yet",
                    f"{record.canary} keeps waiting, and your reason is posted in the thread. Other people can still "
                    f"approve. To prevent the promotion: {pullback_command('pause', record.canary)}",
                )

    async def _add_warnings(self, effect: str, action: Rollback | PlannedRevert) -> str:
        """Adds to ``effect`` the GitOps objects that undo the release of a rollback, or a revert."""
        try:
            async with asyncio.timeout(_OWNER_SECONDS):
                if isinstance(action, Rollback):
                    canary = self._store.canary(action.canary)
                    commits = await find_release_commits(self._owners, self._store, canary)
                else:
                    suspends = self._may_suspend(action.canary.names)
                    commits = await find_revert_commits(self._owners, action, suspends=suspends)
        except TimeoutError:
            return f"{effect} {_UNKNOWN_OWNER}"
        return add_warnings(effect, commits)

    async def _run(self, request: _Request, reason: str) -> AsyncIterator[Reply]:
        user = request.user
        match request.click.button, request.record:
            case Button.RELEASE, Rollback() as record:
                await self._release(record, user, reason)
                warnings = (await self._add_warnings("", record)).strip()
                yield Reply(f"{user} ended the rollback of {record.canary}: {reason}\n{warnings}".strip())
            case Button.REVERT, Rollback() as record:
                async for reply in self._revert(record, user, request.click):
                    yield reply
            case Button.SHOW_EVIDENCE, Rollback() as record:
                yield await self._read_evidence(record, user)
            case Button.APPROVE, CanaryRevision() as record:
                gate = await self._approve(record, user, reason)
                yield Reply(f"{user} approved revision {record.revision}: {reason}\nconfirm-promotion is {gate}")
            case _, record:
                yield Reply(f"{user} does not approve revision {record.revision} yet: {reason}")

    async def _release(self, record: Rollback, user: str, reason: str) -> None:
        async def attempt() -> Rollback:
            latest = self._store.record(record.canary, record.name)
            if latest is None:
                raise errors.PullbackError(f"Rollback {record.namespace}/{record.name} does not exist any more")
            _require_active(latest)
            return await self._connect(user).request_release(latest, reason)

        await self._store.put_answer(user_actions.retry_conflicts(attempt, "Rollback"))

    async def _approve(self, record: CanaryRevision, user: str, reason: str) -> str:
        """Writes the approval, and returns the answer that the gate gives after it."""

        async def attempt() -> Canary:
            annotations = self._plan_approval(record, user, reason)
            return await self._connect(user).annotate(self._read_status(record).canary, annotations)

        await self._store.put_answer(user_actions.retry_conflicts(attempt, "canary"))
        document = self._queries.canary(self._read_status(record).canary)
        return messages.describe_answer(document["gates"]["confirm-promotion"])

    def _plan_approval(self, record: CanaryRevision, user: str, reason: str) -> dict[str, str | None]:
        status = self._read_status(record)
        request = ApprovalRequest(reason, record.revision)
        return user_actions.plan_approval(
            status, request, user=user, now=self._clock.now(), clock_tolerance=self._clock_tolerance
        )

    async def _plan_revert(self, record: Rollback, user: str, target: str) -> tuple[PlannedRevert, ChosenVersion]:
        canary = self._read_status(record).canary
        if canary.promotion_failed:
            raise errors.PullbackError(f"{canary.ref}: the promotion has failed; only the command can revert it")
        weight = self._snapshots.weight(canary)
        revisions = self._store.revisions(canary.ref)
        if self._snapshots.is_finishing(canary):
            raise errors.PullbackError(f"{canary.ref}: its release is not finished; only the command can revert it")

        planned = await user_actions.plan_revert(
            canary,
            weight,
            revisions,
            self._connect(user).reverts,
            rollbacks=self._store.records(canary.ref),
            workload=self._store.workload(canary),
            target=target,
        )

        if planned is None:
            raise errors.PullbackError(f"{canary.ref}: revision {canary.revision} is not promoted")
        if weight and not canary.has_controller:
            raise errors.PullbackError(f"{canary.ref}: its canary still gets requests; only the command can revert it")
        if planned.is_undone:
            raise errors.PullbackError(f"{canary.ref}: a deployment or a revert has already brought that version back")
        if planned.choice is None:
            raise errors.PullbackError(f"{canary.ref}: an earlier revert has already written the pod template")
        return planned, planned.choice

    async def _revert(self, record: Rollback, user: str, click: Click) -> AsyncIterator[Reply]:
        planned, choice = await self._plan_revert(record, user, click.revert_target)
        if _choice_of(planned, choice) != click.choice:
            intent = Intent("revert", target=click.revert_target)
            raise confirmations.refuse(self._read_status(record), "it has changed since the dialog was opened", intent)

        reverter = Reverter(self._connect(user).reverts, self._clock, replaces_flagger=True, hold=self._hold)
        begun = await reverter.begin(planned.canary, planned.state, choice, user)
        images = ", ".join(choice.template.images)
        lines = f"{user} reverts {record.canary} to {images}", begun.suspension, begun.restoration.failed_eviction
        yield Reply("\n".join(filter(None, lines)))

        try:
            async with asyncio.timeout(_REVERT_SECONDS):
                step = await run_until_ended(reverter, planned.canary, lambda _: None)
        except TimeoutError:
            yield Reply(f"{record.canary} is not reverted after {_REVERT_SECONDS / 60:g} minutes")
            return

        if undone := await self._verify_revert(planned, user):
            if undone["state"] == "failed" or isinstance(step, revert_steps.Failed):
                yield Reply(f"{record.canary} is not reverted: {undone['detail']}")
            else:
                yield Reply(f"{record.canary} has {images} only for now: {undone['detail']}")
            return
        if isinstance(step, revert_steps.Failed):
            raise errors.PullbackError(f"{record.canary} is not reverted: {step.detail}")
        result = await configuration.verify(self._connect(user).reverts, planned.canary, planned.restoration)
        if left := "; ".join(map(str, result.suspects)):
            yield Reply(f"{record.canary} has the pod template of {images} again, but the revert has left {left}")
            return
        reminder = "" if planned.is_deployed else ". Revert the release in Git or Helm too"
        yield Reply(f"{record.canary} is reverted and serves {images}{reminder}")

    async def _verify_revert(self, planned: PlannedRevert, user: str) -> dict[str, str]:
        reverts = self._connect(user).reverts
        suspends = self._may_suspend(planned.canary.names)
        return await verify_revert(self._owners, reverts, planned, suspends=suspends, wait=_REVERT_SECONDS)

    async def _read_evidence(self, record: Rollback, user: str) -> Reply:
        evidence = record.evidence
        if evidence is None or not evidence.config_map:
            raise errors.PullbackError(f"Rollback {record.namespace}/{record.name} has no stored evidence")
        files = await self._connect(user).read_evidence(record.namespace, evidence.config_map)
        summary = files.get(_EVIDENCE_FILE, "")
        if not summary:
            raise errors.PullbackError(f"ConfigMap {evidence.config_map} has no {_EVIDENCE_FILE}")
        return Reply(f"Evidence in ConfigMap {record.namespace}/{evidence.config_map}", summary)


def _has_reference(record: Rollback | CanaryRevision, click: Click) -> bool:
    """Whether the record has a reference to a message. The leader stores it after the message is posted."""
    return any(state.reference for state in record.notices if state.channel in click.users)


def _require_active(record: Rollback) -> None:
    name = f"Rollback {record.namespace}/{record.name}"
    if record.is_finished:
        raise errors.PullbackError(f"{name} has already ended: {record.phase}")
    if record.released_by:
        raise errors.PullbackError(f"{record.released_by} has already ended {name}")


def _choice_of(planned: PlannedRevert, choice: ChosenVersion) -> str:
    """Identifies what the dialog has shown: the version that goes, and the one that comes back."""
    contents = "".join(write.current.digest[:4] + write.wanted.digest[:4] for write in planned.restoration.writes)
    return planned.state.workload.template_hash + choice.template.template_hash + contents


def _describe_revert(planned: PlannedRevert, choice: ChosenVersion) -> str:
    workload = planned.state.workload
    template = choice.template
    if planned.is_deployed:
        return f"{', '.join(template.images)} is on its way back. Its release skips the remaining steps."
    return (
        f"{workload.name} runs {', '.join(workload.all_images)}. It returns to revision {template.number}: "
        f"{choice.name} ({choice.evidence})."
    ) + "".join(f" The revert {line}." for line in planned.restoration.describe())


def _describe_command(click: Click, record: Rollback | CanaryRevision) -> str:
    """The command that does the same. Empty if there is none."""
    if click.button is Button.REVERT:
        return messages.revert_to_command(record.canary, click.revert_target)
    if click.button in _COMMANDS:
        command, options = _COMMANDS[click.button]
        return pullback_command(command, record.canary, options)
    if click.button is Button.SHOW_EVIDENCE and isinstance(record, Rollback) and record.evidence is not None:
        name = shlex.quote(record.evidence.config_map)
        namespace = shlex.quote(record.namespace)
        return f"kubectl get configmap {name} -n {namespace} -o jsonpath='{{.data.summary\\.txt}}'"
    return ""


# -- the leader task that removes the buttons of an ended approval request


class ApprovalRequestTask(Task):
    """Removes the buttons of requests in one channel, and shows who has approved. ``GateNoticeTask`` posts them."""

    def __init__(self, context: TaskContext, *, delivery_queue: DeliveryQueue, severity: Severity) -> None:
        super().__init__(context)
        self.name = f"approval requests {delivery_queue.name}"
        self._notices = RevisionNotices(delivery_queue, context.revision_updater)
        self._severity = severity

    def concerns(self, ref: CanaryRef) -> bool:
        return self._store.canary(ref) is not None and bool(self._find_ended(ref))

    async def work(self, ref: CanaryRef, leadership: Leadership) -> float | None:
        canary = self._store.canary(ref)
        if canary is None:
            return None
        for record, gate in self._find_ended(ref):
            notice = revision_notices.build_end_notice(
                record, canary, gate=gate, severity=self._severity, now=self._clock.now()
            )
            if notice is not None:
                await self._notices.send(record, notice, leadership, is_separate=False)
        return None

    def _find_ended(self, ref: CanaryRef) -> list[tuple[CanaryRevision, GateRecord]]:
        now = self._clock.now()
        found = (
            (one, revision_notices.find_ended_request(one, self._notices.delivery_state(one), now))
            for one in self._store.revisions(ref)
        )
        return [(record, gate) for record, gate in found if gate is not None]
