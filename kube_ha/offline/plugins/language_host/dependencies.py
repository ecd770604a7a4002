"""Prints the installed packages as JSON. Run it with the program's interpreter and the argument `all` or `direct`."""

import importlib.metadata
import json
import re
import sys


def main(scope: str) -> None:
    """Print the installed packages as JSON: `[[name, version], …]`.

    With the scope `direct`, print only the packages that no other package requires.
    """
    installed = {dist.metadata["Name"]: dist for dist in importlib.metadata.distributions()}
    required = {
        normalize(re.split(r"[\s<>=!~;\[(]", requirement, maxsplit=1)[0])
        for dist in installed.values()
        for requirement in dist.requires or ()
    }
    names = sorted(name for name in installed if scope == "all" or normalize(name) not in required)
    print(json.dumps([[name, installed[name].version] for name in names]))


def normalize(name: str) -> str:
    """Normalize a package name as PyPI does."""
    return re.sub(r"[-_.]+", "-", name).lower()


if __name__ == "__main__":
    main(sys.argv[1])
