"""The HTML report of an emulated run: steps, durations, a diagram of the stack, and what was not tested."""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from html import escape
from typing import Any

from tests.emulation.runs.lifecycle import Step
from tests.emulation.runs.scene import TypeCoverage

STYLE = """
body { font: 15px/1.5 system-ui, sans-serif; max-width: 72rem; margin: 2rem auto; padding: 0 1rem; color: #1b1f24 }
table { border-collapse: collapse; width: 100% } th, td { text-align: left; padding: .3rem .6rem; vertical-align: top;
border-bottom: 1px solid #d8dee4 } .box { border: 1px solid #8c959f; border-radius: .4rem; padding: .3rem .6rem;
margin: .3rem; display: inline-block; vertical-align: top; background: rgb(9 105 218 / 4%) }
.box > b { display: block } .leaf { font-size: .8rem; color: #57606a; display: block }
"""

Resource = Mapping[str, Any]


def render_report(
    stack: str,
    steps: Sequence[Step],
    resources: Sequence[Resource],
    *,
    checked: TypeCoverage,
    not_enforced: Sequence[str],
    error: str = "",
) -> str:
    total = sum(step.outcome.seconds for step in steps)
    failed = f"<h2>The test failed</h2><pre>{escape(error)}</pre>" if error else ""
    return f"""<!doctype html>
<html lang="en"><meta charset="utf-8"><title>End-to-end test of {escape(stack)}</title><style>{STYLE}</style>
<h1>End-to-end test of {escape(stack)}</h1>
<p>The real engine and program on an emulated cloud: {len(resources)} resources, {total:.0f} s.</p>
{failed}
<h2>Steps</h2>{render_steps(steps)}
<h2>The stack</h2>{render_diagram(resources)}
<h2>How each type was checked</h2>{render_coverage(checked)}
<h2>Not tested</h2><ul>{"".join(f"<li>{escape(line)}</li>" for line in not_enforced)}</ul>
</html>
"""


def render_steps(steps: Sequence[Step]) -> str:
    rows = "".join(
        f"<tr><td>{escape(step.title)}<td><code>{escape(step.outcome.command)}</code><td>{step.outcome.seconds:.1f} s"
        f"<td>{escape(step.summary)}"
        for step in steps
    )
    return f"<table><tr><th>step<th>command<th>time<th>seen{rows}</table>"


def render_diagram(resources: Sequence[Resource]) -> str:
    children: dict[str, list[Resource]] = defaultdict(list)
    for resource in resources:
        children[resource.get("parent", "")].append(resource)
    return "".join(render_component(root, children) for root in children[""] if not root.get("custom"))


def render_component(component: Resource, children: Mapping[str, Sequence[Resource]]) -> str:
    parts = list(component_parts(component, children))
    counts = Counter(kind_of(part) for part in parts if part.get("custom"))
    leaves = "".join(f'<span class="leaf">{count} {escape(kind)}</span>' for kind, count in sorted(counts.items()))
    inner = "".join(render_component(part, children) for part in parts if not part.get("custom"))
    return f'<div class="box"><b>{escape(kind_of(component))} {escape(name_of(component))}</b>{leaves}{inner}</div>'


def component_parts(resource: Resource, children: Mapping[str, Sequence[Resource]]) -> list[Resource]:
    """Return a component's children, and the descendants of those children that are not components."""
    parts = []
    for child in children.get(resource["urn"], ()):
        parts.append(child)
        if child.get("custom"):
            parts.extend(component_parts(child, children))
    return parts


def render_coverage(checked: TypeCoverage) -> str:
    lists = []
    for method, types in checked.items():
        items = ", ".join(f"{escape(kind.split(':', 1)[1])} ({count})" for kind, count in types)
        lists.append(f"<p><b>{escape(method)}</b>: {items or 'none'}</p>")
    return "".join(lists)


def kind_of(resource: Resource) -> str:
    return str(resource["type"].split(":")[-1])


def name_of(resource: Resource) -> str:
    return str(resource["urn"].rsplit("::", 1)[1])
