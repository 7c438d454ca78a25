"""What a person on call reads: where, whether users are affected now, why, and what to do."""

import dataclasses
from typing import NamedTuple, override


class Advice(NamedTuple):
    """A next step for a person, in one or more sentences. ``command`` carries out the last sentence, and works as it is
    printed."""

    text: str
    command: str = ""

    @property
    def lead_in(self) -> str:
        """The text as it stands before its command."""
        return f"{self.text.removesuffix('.')}:" if self.command else self.text

    @override
    def __str__(self) -> str:
        return f"{self.lead_in} `{self.command}`" if self.command else self.text


@dataclasses.dataclass(frozen=True, slots=True)
class Account:
    """What a person on call is told about a service. The chat, the pager, ``pullback status`` and the dashboard show
    the same sentences."""

    title: str
    """The headline, which begins with the service. The status does not show it, so the other parts make sense without
    it."""
    users: str
    """What users get now."""
    why: str
    advice: tuple[Advice, ...] = ()
    """The next step, and then those for other cases."""
    affects_users: bool = False
    is_warning: bool = False
    """Users can get a version that has failed, so the message must not look like good news."""

    @property
    def story(self) -> str:
        return f"{self.users} {self.why}".strip()

    @property
    def commands(self) -> tuple[str, ...]:
        return tuple(advice.command for advice in self.advice if advice.command)

    @property
    def next_steps(self) -> tuple[Advice, ...]:
        """The advice for a message, which has no heading above it."""
        if not self.advice:
            return ()
        first, *others = self.advice
        return (Advice(f"Next: {first.text}", first.command), *others)

    @property
    def body(self) -> str:
        """Everything below the title, as plain text."""
        return "\n".join((self.story, *map(str, self.next_steps)))
