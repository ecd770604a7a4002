"""Settings for the generations of a stack's CAs and keys. They record the current step of a rotation."""

from typing import Final, Self

from pydantic import Field, model_validator

from kube_ha.settings.group import Group

FIRST: Final = 1


class AuthoritySettings(Group):
    """Generations of keys that rotate together: the four CAs, or the keys for service accounts and Secrets.

    A rotation has three steps: trust the new generation, sign with it, and stop trusting the old generation. Each step
    must reach all machines before the next step starts. Machines at adjacent steps accept each other. If a step is
    skipped, they reject each other's certificates.
    """

    signing: int = Field(default=FIRST, ge=FIRST)
    """The generation that signs and encrypts."""
    trusted: tuple[int, ...] = (FIRST,)
    """The generations that are accepted: one, or two consecutive ones."""

    @model_validator(mode="after")
    def validate_rotation_step(self) -> Self:
        """Require one generation or two consecutive generations, including the signing generation."""
        first = min(self.trusted, default=0)
        if self.trusted not in ((first,), (first, first + 1)) or first < FIRST:
            raise ValueError(
                f"trusted is {list(self.trusted)}; expected one generation, such as [1], or two consecutive"
                " generations, such as [1, 2]"
            )
        if self.signing not in self.trusted:
            raise ValueError(
                f"signing {self.signing} is not in trusted {list(self.trusted)}, so no machine would trust"
                " it; set signing to a trusted generation"
            )
        return self

    @property
    def next_step(self) -> "AuthoritySettings":
        """The next rotation step. After the last step, this is the first step of a new rotation."""
        newest = self.trusted[-1]
        if len(self.trusted) == 1:
            return AuthoritySettings(signing=newest, trusted=(newest, newest + 1))
        if self.signing != newest:
            return AuthoritySettings(signing=newest, trusted=self.trusted)
        return AuthoritySettings(signing=newest, trusted=(newest,))

    def reachable_from(self, before: "AuthoritySettings") -> bool:
        """Return whether this state is at most one step ahead of or behind `before`, so that the two are compatible."""
        return self in (before, before.next_step) or before == self.next_step
