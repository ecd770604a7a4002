"""Entry point of `kube-ha`. The Makefile calls it as `python -m kube_ha --make TARGET`."""

import os
import sys

from kube_ha.toolchain import interruption


def main() -> int:
    interruption.install_interrupt_hook()
    # Imported after the hook is installed, so that an early Ctrl-C prints no traceback.
    from kube_ha.commands import UsageError, old_forms, running  # noqa: PLC0415

    try:
        match sys.argv[1:]:
            case ["--make", target]:
                words = old_forms.from_make(target, os.environ)
            case typed:
                words = old_forms.from_words(typed)
    except UsageError as error:
        return running.report(error, running.INVALID_ARGUMENTS)
    return running.run(words)


if __name__ == "__main__":
    sys.exit(main())
