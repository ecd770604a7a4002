"""Files as people save them: text in the encoding that it marks, and YAML that is as small as it looks. Pure."""

import codecs
from pathlib import Path
from typing import Any, Final

import yaml

MARKS: Final = {codecs.BOM_UTF8: "utf-8-sig", codecs.BOM_UTF16_LE: "utf-16", codecs.BOM_UTF16_BE: "utf-16"}
"""How a file begins that says its encoding; any other is UTF-8."""

MOST_VALUES: Final = 100_000
"""Of a document whose aliases are written out. A stack file has some dozens, a kubeconfig of 100 clusters 3,000."""

MERGE: Final = "tag:yaml.org,2002:merge"


class UnreadableError(ValueError):
    """A file is not what its kind is; the message names the file, and the place where there is one."""


class Loader(yaml.SafeLoader):
    """For what becomes JSON, which has no dates, and each key once."""

    def compose_mapping_node(self, anchor: Any) -> yaml.MappingNode:
        """A mapping as it is written, before others are merged into it."""
        node = super().compose_mapping_node(anchor)
        lines: dict[tuple[str, str], int] = {}
        for key, _ in node.value:
            if not isinstance(key, yaml.ScalarNode) or key.tag == MERGE:
                continue
            if first := lines.get((key.tag, key.value)):
                problem = f"{key.value} is in line {first} already: keep one"
                raise yaml.MarkedYAMLError(problem=problem, problem_mark=key.start_mark)
            lines[key.tag, key.value] = key.start_mark.line + 1
        return node


Loader.add_constructor("tag:yaml.org,2002:timestamp", lambda _, node: node.value)


def read(path: Path) -> str:
    """A file's text.

    Raises:
        UnreadableError: it is none.
        OSError: the file cannot be read.
    """
    content = path.read_bytes()
    encoding = next((name for mark, name in MARKS.items() if content.startswith(mark)), "utf-8")
    try:
        return content.decode(encoding)
    except UnicodeDecodeError as error:
        line = content.count(b"\n", 0, error.start) + 1
        raise UnreadableError(f"{path}: line {line} is not UTF-8: save the file in that encoding") from None


def read_yaml(path: Path) -> Any:
    """A YAML file's content; raises as `read`, also for invalid YAML."""
    text = read(path)
    try:
        loader = Loader(text)
        node = loader.get_single_node()
        if node is None:
            return None
        if values(node, {}) > MOST_VALUES:
            raise yaml.YAMLError(f"its aliases stand for more than {MOST_VALUES} values: write them out")
        return loader.construct_document(node)
    except yaml.MarkedYAMLError as error:
        mark = error.problem_mark
        place = f"line {mark.line + 1}, column {mark.column + 1}: " if mark else ""
        raise UnreadableError(f"{path}: {place}{error.problem}{unseen(text)}") from None
    except yaml.YAMLError as error:
        raise UnreadableError(f"{path}: {' '.join(str(error).split())}") from None
    except RecursionError:
        raise UnreadableError(f"{path}: it is nested too deep, or an alias is part of itself") from None
    except (ValueError, LookupError) as error:
        raise UnreadableError(f"{path}: a value is not of its type ({error}): put it in quotes") from None


def unseen(text: str) -> str:
    """Of a text that is no YAML: what web pages put in and no editor shows; empty where it has none."""
    before, found, _ = text.partition("\N{NO-BREAK SPACE}")
    line = before.count("\n") + 1
    return f"; line {line} has a no-break space, which is no space to YAML" if found else ""


def values(node: yaml.Node, known: dict[int, int]) -> int:
    """How many values a node has with its aliases written out; each of its nodes is counted once."""
    if id(node) not in known:
        parts = node.value if isinstance(node, yaml.CollectionNode) else []
        flat = (part for item in parts for part in (item if isinstance(item, tuple) else (item,)))
        known[id(node)] = 1 + sum(values(part, known) for part in flat)
    return known[id(node)]
