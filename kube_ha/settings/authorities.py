"""Settings that record the progress of a CA or key rotation. Each rotation creates a numbered version of the keys."""

from typing import Final, Self

from pydantic import Field, model_validator

from kube_ha.settings.group import Group

FIRST: Final = 1


class AuthoritySettings(Group):
    """Progress of the rotation of one set of keys: the four CAs, or the keys for service accounts and Secrets.

    Each rotation creates a new, numbered version of the keys. It has three steps: trust the new version, sign with it,
    and stop trusting the old version. Each step must reach all machines before the next step starts. Machines that are
    more than one step apart reject each other's certificates.
    """

    signing: int = Field(default=FIRST, ge=FIRST)
    """Version number of the keys that machines use to sign and encrypt. Each rotation creates a new version."""
    trusted: tuple[int, ...] = (FIRST,)
    """Version numbers of the keys that machines accept. The list normally has one number. During a rotation, it has the
    old number and the new number.
    """

    @model_validator(mode="after")
    def validate_rotation_step(self) -> Self:
        """Require `trusted` to be one number or two consecutive numbers, and to include `signing`."""
        first = min(self.trusted, default=0)
        if self.trusted not in ((first,), (first, first + 1)) or first < FIRST:
            raise ValueError(
                f"`trusted` is {list(self.trusted)}, but it must list one key number, such as [1], or two"
                " consecutive key numbers, such as [1, 2]"
            )
        if self.signing not in self.trusted:
            raise ValueError(
                f"`signing` is {self.signing}, but `trusted` is {list(self.trusted)}, so no machine would"
                " trust the signing key. Set `signing` to one of the numbers in `trusted`"
            )
        return self

    @property
    def next_step(self) -> AuthoritySettings:
        """The settings for the next step of the key rotation. If no rotation is in progress, that step starts a new
        one.
        """
        newest = self.trusted[-1]
        if len(self.trusted) == 1:
            return AuthoritySettings(signing=newest, trusted=(newest, newest + 1))
        if self.signing != newest:
            return AuthoritySettings(signing=newest, trusted=self.trusted)
        return AuthoritySettings(signing=newest, trusted=(newest,))

    def reachable_from(self, before: AuthoritySettings) -> bool:
        """Return whether these settings are at most one rotation step ahead of or behind `before`.

        Only then do machines with the two settings accept each other's certificates.
        """
        return self in (before, before.next_step) or before == self.next_step
