"""Read text and YAML files that users write. Handle byte order marks and limit YAML alias expansion."""

import codecs
import stat
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

import yaml

BYTE_ORDER_MARKS: Final = {codecs.BOM_UTF8: "utf-8-sig", codecs.BOM_UTF16_LE: "utf-16", codecs.BOM_UTF16_BE: "utf-16"}
"""Maps each byte order mark to the text encoding that it indicates. A file without a mark is UTF-8."""

MAX_VALUES: Final = 100_000
"""Maximum number of values in a YAML file after its aliases are expanded. A stack file has dozens of values, and a
kubeconfig with 100 clusters has 3,000.
"""

MERGE: Final = "tag:yaml.org,2002:merge"


class UnreadableError(ValueError):
    """A file has invalid content. The message names the file, and the line if it is known."""


class Loader(yaml.SafeLoader):
    """A YAML loader for JSON-compatible data. It keeps dates as strings and rejects duplicate keys."""

    def compose_mapping_node(self, anchor: Any) -> yaml.MappingNode:
        """Parse a YAML mapping, and reject duplicate keys. The check runs before merge keys (`<<`) are resolved."""
        node = super().compose_mapping_node(anchor)
        lines: dict[tuple[str, str], int] = {}
        for key, _ in node.value:
            if not isinstance(key, yaml.ScalarNode) or key.tag == MERGE:
                continue
            if first := lines.get((key.tag, key.value)):
                problem = f"duplicate key {key.value}, already set in line {first}. Remove one of the two entries"
                raise yaml.MarkedYAMLError(problem=problem, problem_mark=key.start_mark)
            lines[key.tag, key.value] = key.start_mark.line + 1
        return node


Loader.add_constructor("tag:yaml.org,2002:timestamp", lambda _, node: node.value)


class TextLoader(Loader):
    """A loader that keeps every scalar except null as it is written. For example, 1.30 and 0123 keep their zeros."""


def _as_written(loader: Any, node: Any) -> Any:
    return loader.construct_scalar(node)


for _tag in ("bool", "int", "float", "binary", "set", "omap", "pairs"):
    TextLoader.add_constructor(f"tag:yaml.org,2002:{_tag}", _as_written)


def is_file(path: Path) -> bool:
    """Return whether `path` is a file. Unlike `Path.is_file`, raise `OSError` if the user may not check."""
    try:
        return stat.S_ISREG(path.stat().st_mode)
    except FileNotFoundError, NotADirectoryError, ValueError:
        return False


def read(path: Path) -> str:
    """Return a file's text.

    Raises:
        UnreadableError: The file cannot be decoded.
        OSError: The file cannot be read.
    """
    return decode(path.read_bytes(), path)


def decode(content: bytes, path: Path | str) -> str:
    encoding = next((name for mark, name in BYTE_ORDER_MARKS.items() if content.startswith(mark)), "utf-8")
    try:
        return content.decode(encoding)
    except UnicodeDecodeError as error:
        line = content.count(b"\n", 0, error.start) + 1
        raise UnreadableError(f"{path}: line {line} is not valid UTF-8: save the file as UTF-8") from None


def read_yaml(path: Path) -> Any:
    """Return a YAML file's content. Raise the same errors as `read`, and UnreadableError for invalid YAML."""
    return parse_yaml(read(path), path)


def parse_yaml(text: str, path: Path | str) -> Any:
    """Return the content of YAML text. Errors name `path` as the text's origin."""
    with _yaml_errors(text, path):
        loader = Loader(text)
        return _construct(loader, loader.get_single_node())


def parse_documents(text: str, path: Path | str) -> list[Any]:
    """Return the content of each document in YAML text. Numbers and booleans stay strings."""
    with _yaml_errors(text, path):
        loader = TextLoader(text)
        documents = []
        while loader.check_node():
            documents.append(_construct(loader, loader.get_node()))
        return documents


def _construct(loader: Loader, node: yaml.Node | None) -> Any:
    if node is None:
        return None
    if count_values(node, {}) > MAX_VALUES:
        raise yaml.YAMLError(
            f"the file's YAML aliases expand to more than {MAX_VALUES} values, which is too many. Remove the aliases"
        )
    return loader.construct_document(node)


@contextmanager
def _yaml_errors(text: str, path: Path | str) -> Iterator[None]:
    try:
        yield
    except yaml.MarkedYAMLError as error:
        mark = error.problem_mark
        position = f"line {mark.line + 1}, column {mark.column + 1}: " if mark else ""
        raise UnreadableError(f"{path}: {position}{error.problem}{no_break_space_hint(text)}") from None
    except yaml.YAMLError as error:
        raise UnreadableError(f"{path}: {' '.join(str(error).split())}") from None
    except RecursionError:
        raise UnreadableError(
            f"{path}: the YAML is nested too deeply, or an alias refers to itself. Reduce the nesting, or remove"
            " the alias"
        ) from None
    except (ValueError, LookupError) as error:
        raise UnreadableError(
            f"{path}: YAML cannot convert a value that looks like a number, date or boolean ({error}). If the"
            " value is text, put it in quotes"
        ) from None


def no_break_space_hint(text: str) -> str:
    """Return a hint about the first no-break space in `text`, or an empty string if there is none.

    Text that is pasted from a web page often contains such spaces.
    """
    before, separator, _ = text.partition("\N{NO-BREAK SPACE}")
    line = before.count("\n") + 1
    return f"; line {line} has a no-break space: replace it with a normal space" if separator else ""


def count_values(node: yaml.Node, counts: dict[int, int]) -> int:
    """Count the values in a YAML node with its aliases expanded. `counts` caches the result for each node."""
    if id(node) not in counts:
        parts = node.value if isinstance(node, yaml.CollectionNode) else []
        flat = (part for item in parts for part in (item if isinstance(item, tuple) else (item,)))
        counts[id(node)] = 1 + sum(count_values(part, counts) for part in flat)
    return counts[id(node)]
