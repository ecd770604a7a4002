"""Python source without comments, docstrings and layout: whoever cleans those up changes nothing on any machine.

Made from tokens, which every Python splits alike; `ast.unparse` writes differently in each. A statement is one line, so
a traceback on a machine shows it whole. To find that line in the source:

    python -m kube_ha.node.boot.bare_source kube_ha/node/agent/loop.py 57
"""

import io
import itertools
import keyword
import sys
import tokenize
from collections.abc import Iterator, Sequence
from functools import cache
from pathlib import Path
from typing import Final, NamedTuple

LAYOUT: Final = {tokenize.COMMENT, tokenize.NL, tokenize.ENDMARKER}
# Pythons before 3.12 have an f-string as one token.
PARTS_BEGIN: Final = getattr(tokenize, "FSTRING_START", -1)
PARTS_END: Final = getattr(tokenize, "FSTRING_END", -1)
OPENING: Final = ("(", "[", "{")
CLOSING: Final = (")", "]", "}")


class Token(NamedTuple):
    """A token's text, and whether it is a word: a name, a number or a string."""

    text: str
    word: bool
    string: bool


@cache
def bare(source: str) -> str:
    """The code of a module alone."""
    return "".join(f"{text}\n" for _, text in statements(source))


def statements(source: str) -> Iterator[tuple[int, str]]:
    """Line in the source, and the statement that begins there."""
    blocks, begins = [0], 0
    line: list[Token] = []
    for kind, token, row in _tokens(source):
        if kind == tokenize.INDENT:
            blocks.append(0)
        elif kind == tokenize.DEDENT:
            if not blocks.pop():
                yield row, "    " * len(blocks) + "pass"
        elif kind == tokenize.NEWLINE:
            if not all(part.string for part in line):
                blocks[-1] += 1
                yield begins, "    " * (len(blocks) - 1) + _joined(_without_last_commas(line))
            line = []
        else:
            begins = begins if line else row
            line.append(token)


def _tokens(source: str) -> Iterator[tuple[int, Token, int]]:
    """Kind, token and row; an f-string is one string, as it stands in the source."""
    lines = source.splitlines(keepends=True)
    open_strings: list[tuple[int, int]] = []
    for found in tokenize.generate_tokens(io.StringIO(source).readline):
        if found.type == PARTS_BEGIN:
            open_strings.append(found.start)
        elif found.type == PARTS_END:
            (row, column), (last, end) = open_strings.pop(), found.end
            if not open_strings:
                text = "".join(lines[row - 1 : last])[column : len("".join(lines[row - 1 : last - 1])) + end]
                yield tokenize.STRING, Token(text, word=True, string=True), row
        elif not open_strings and found.type not in LAYOUT:
            string = found.type == tokenize.STRING
            word = string or found.type in (tokenize.NAME, tokenize.NUMBER)
            yield found.type, Token(found.string, word, string), found.start[0]


def _without_last_commas(line: Sequence[Token]) -> list[Token]:
    """Without the comma that only the layout wants before a closing bracket; `(a,)` keeps what makes it a tuple."""
    kept: list[Token] = []
    optional: list[bool] = []
    for index, token in enumerate(line):
        if token.text in OPENING and not token.string:
            follows = bool(kept) and _is_value(kept[-1])
            optional.append(token.text == "{" or follows == (token.text == "("))
        elif token.text in CLOSING and not token.string:
            optional.pop()
        elif token.text == "," and optional:
            if optional[-1] and line[index + 1].text in CLOSING:
                continue
            optional[-1] = True
        kept.append(token)
    return kept


def _joined(line: Sequence[Token]) -> str:
    text = line[0].text
    for before, token in itertools.pairwise(line):
        tight = before.text in (*OPENING, ".") or token.text in (*CLOSING, ",", ":", ".")
        called = token.text in ("(", "[") and _is_value(before)
        text += token.text if (tight or called) and not (before.word and token.word) else f" {token.text}"
    return text


def _is_value(token: Token) -> bool:
    """Whether a bracket after it calls or subscribes it."""
    return token.text in CLOSING or (token.word and not keyword.iskeyword(token.text))


def main(file: str, line: str) -> None:
    """Say where a line of a machine's traceback is in the source."""
    at = 1
    for row, text in statements(Path(file).read_text()):
        at += text.count("\n") + 1
        if at > int(line):
            print(f"{file}:{row}: {text.strip()}")
            return
    sys.exit(f"{file}: has no line {line} on a machine")


if __name__ == "__main__":
    if len(sys.argv) != 3 or not sys.argv[2].isdigit():
        sys.exit("usage: python -m kube_ha.node.boot.bare_source FILE LINE, as a machine's traceback names them")
    main(*sys.argv[1:])
