"""Settings that record the progress of a CA or key rotation. Each rotation creates a numbered generation of keys."""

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
    """Number of the key generation that signs and encrypts. Each rotation creates the next generation."""
    trusted: tuple[int, ...] = (FIRST,)
    """Numbers of the key generations that machines accept: one number, or two consecutive numbers during a rotation."""

    @model_validator(mode="after")
    def validate_rotation_step(self) -> Self:
        """Require `trusted` to be one number or two consecutive numbers, and to include `signing`."""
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
        """The settings for the next step of the key rotation. If no rotation is in progress, that step starts a new
        one.
        """
        newest = self.trusted[-1]
        if len(self.trusted) == 1:
            return AuthoritySettings(signing=newest, trusted=(newest, newest + 1))
        if self.signing != newest:
            return AuthoritySettings(signing=newest, trusted=self.trusted)
        return AuthoritySettings(signing=newest, trusted=(newest,))

    def reachable_from(self, before: "AuthoritySettings") -> bool:
        """Return whether these settings are at most one rotation step ahead of or behind `before`.

        Only then do machines with the two settings accept each other's certificates.
        """
        return self in (before, before.next_step) or before == self.next_step
