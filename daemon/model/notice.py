"""Notices about rollbacks and promotions: their content, their delivery and their buttons."""

import dataclasses
import datetime
import enum
from collections.abc import Mapping

from daemon.model.account import Account
from daemon.model.canary import CanaryRef
from daemon.model.resources import FLAGGER_CANARY, ObjectKind
from daemon.util.errors import PullbackError

# -- buttons in chat messages

MAX_BUTTON_TARGET_LENGTH = 600
"""The longest target of a button. Slack rejects a whole message if the value of one button has more than 2,000
characters."""


class Button(enum.StrEnum):
    """A button of a notice. Channels show it only if they are configured for buttons."""

    RELEASE = "release"
    """End the rollback."""
    REVERT = "revert"
    """Deploy the last good version again."""
    SHOW_EVIDENCE = "show-evidence"
    """Post the summary of the stored evidence."""
    APPROVE = "approve"
    """Approve the promotion."""
    NOT_YET = "not-yet"
    """Report that the revision needs more time. This changes nothing in the cluster."""


@dataclasses.dataclass(frozen=True, slots=True)
class Click:
    """A click as the chat service reports it. Every field is checked against the cluster state before an action."""

    button: Button
    canary: CanaryRef
    key: str
    """``NoticeSummary.dedup_key`` of the notice."""
    message: str
    """The reference to the message, as in ``DeliveryState``."""
    person: str
    """The id of the person in the chat service."""
    users: Mapping[str, str]
    """The Kubernetes user of this person, by the name of each channel that the message can be from. Empty if the
    settings have none."""
    choice: str = ""
    """``Dialog.choice`` of the dialog that the person has confirmed."""
    revert_target: str = ""
    """``NoticeSummary.revert_target`` of the notice. Messages of 0.9 and earlier have none."""


@dataclasses.dataclass(frozen=True, slots=True)
class Dialog:
    """A confirmation before an action. ``effect`` says what the action does."""

    title: str
    effect: str
    requires_reason: bool = True
    choice: str = ""
    """What the person confirms. The action is refused if this changes before the confirmation."""


@dataclasses.dataclass(frozen=True, slots=True)
class Reply:
    """A message for the thread. ``details`` are preformatted lines."""

    text: str
    details: str = ""


class ClickRefusedError(PullbackError):
    """The action is not carried out. ``command`` does the same in a terminal; it is empty if there is none."""

    def __init__(self, problem: str, command: str = "") -> None:
        super().__init__(problem)
        self.command = command


# -- notices


class Severity(enum.StrEnum):
    """Severity of an incident. P1 is the highest."""

    P1 = "P1"
    P2 = "P2"
    P3 = "P3"
    P4 = "P4"
    P5 = "P5"


class ChannelStyle(enum.StrEnum):
    """Who reads a channel, and so which notices it receives about a rollback. A rollback usually has six events."""

    CHAT = "chat"
    """People who follow the rollback: Slack. ``POST`` after each event, always for the same message, and ``REPLY`` for
    events that need attention. The summary also contains these events. Chats also get promotions and closed gates.

    If a service cannot update messages, ``deliver`` returns ``summary.state`` as its reference, and posts a new message
    only if the state has changed. If a service has no threads, a reply is a new message, and ``deliver`` returns the
    previous reference."""
    INCIDENT = "incident"
    """People on call: PagerDuty. One ``OPEN``, a second one if a person must act, and ``CLOSE`` if configured."""
    EVENTS = "events"
    """Programs: webhooks, Kubernetes Events. ``EVENT`` once for each event. They also get promotions, closed gates and
    drills."""


class NoticeAction(enum.StrEnum):
    """What a channel does with one notice."""

    POST = "post"
    """Post the summary, or update the posted message."""
    REPLY = "reply"
    """Add one line as a reply to the posted message."""
    OPEN = "open"
    """Open an incident, or add details to the open one."""
    CLOSE = "close"
    """Close the incident."""
    EVENT = "event"
    """Report that the rollback has reached a state."""


class RollbackState(enum.StrEnum):
    """State of a rollback in a notice. Channels choose colors and priorities by it."""

    IN_PROGRESS = "in-progress"
    """Pullback is removing the canary's traffic."""
    AT_ZERO = "at-zero"
    """The canary is at 0%."""
    ACTION_REQUIRED = "action-required"
    """A person must act now."""
    COMPLETED = "completed"
    """The rollback has ended as expected."""


@dataclasses.dataclass(frozen=True, slots=True)
class Fact:
    """A name and its value as plain text. Notifiers escape and truncate both."""

    name: str
    value: str


@dataclasses.dataclass(frozen=True, slots=True)
class Link:
    """A link. Its URL is valid and has the scheme http or https."""

    name: str
    url: str


@dataclasses.dataclass(frozen=True, slots=True)
class NoticeSummary:
    """The contents of notices about one rollback, promotion or closed gate, as plain text.

    All texts can contain labels and annotations of an alert, so each notifier escapes and truncates them.
    """

    dedup_key: str
    """Identifies the rollback, promotion or gate in all notices and all channels."""
    namespace: str
    canary: str
    revision: str
    record: str
    """Name of the ``Rollback``, or of the ``CanaryRevision`` of a promotion or gate."""
    canary_uid: str
    record_uid: str
    """The UID of the ``Rollback``. Empty for a promotion or gate."""
    state: RollbackState
    """The state of the rollback. A promotion has ``COMPLETED``. A closed gate has ``AT_ZERO``, and later
    ``COMPLETED``."""
    severity: Severity
    title: str
    """One line: where, and what has happened."""
    description: str
    """What users get and why, and then one line for each step that the reader can take."""
    facts: tuple[Fact, ...]
    links: tuple[Link, ...]
    commands: tuple[str, ...]
    """Shell commands for the next actions. They work without changes."""
    received_at: datetime.datetime
    """When Pullback received the alert or request."""
    account: Account
    """The parts of ``description``, for channels that show a command apart from its sentence."""
    buttons: tuple[Button, ...] = ()
    """Actions that are possible in this state, for channels with buttons."""
    dry_run: bool = False
    is_drill: bool = False
    canary_kind: ObjectKind = FLAGGER_CANARY
    canary_object: str = dataclasses.field(default="", kw_only=True)
    """The name of the object of a canary without a controller: ``Canary.own_object_name``."""
    revert_target: str = ""
    """What the printed revert command has after ``--to``. The revert button brings the same version back."""


@dataclasses.dataclass(frozen=True, slots=True)
class Notice:
    """One notice for one channel. ``key`` is unique within the rollback and the channel."""

    key: str
    action: NoticeAction
    summary: NoticeSummary
    at: datetime.datetime
    """When the reported event happened."""
    text: str = ""
    """The line of a reply, or the details of an event. It does not name the canary, which the title of the summary
    does."""
    included_keys: tuple[str, ...] = ()
    """Keys of other notices that the delivery of this one makes unnecessary. Notifiers ignore this."""
    is_page: bool | None = None
    """Whether a pager gets an incident for the same event. A chat then mentions people. None if that is unknown."""


@dataclasses.dataclass(frozen=True, slots=True)
class DeliveryState:
    """Delivery of one rollback's notices to one channel, as stored in ``status.notices``.

    All tuples hold keys of notices. ``pending`` are planned but not delivered, ``delivered`` are accepted by the
    channel (oldest first), ``rejected`` are refused permanently. ``in_flight`` were sent without a known response, so
    the channel may have accepted them. ``reference`` identifies the message or incident in the channel, for example
    ``channel:ts`` in Slack.
    """

    channel: str
    dedup_key: str
    pending: tuple[str, ...] = ()
    delivered: tuple[str, ...] = ()
    rejected: tuple[str, ...] = ()
    in_flight: tuple[str, ...] = ()
    reference: str = ""
    attempts: int = 0
    error: str = ""
    planned_at: datetime.datetime | None = None
    delivered_at: datetime.datetime | None = None
    rejected_at: datetime.datetime | None = None

    @property
    def finished_keys(self) -> frozenset[str]:
        """Keys that need no further delivery."""
        return frozenset(self.delivered) | frozenset(self.rejected)
