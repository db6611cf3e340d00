"""The reference of the alerts, from their rules."""

import pathlib
import re

import yaml  # type: ignore[import-untyped]

from tools.reference.markdown import paragraph

RULES = pathlib.Path("deploy/monitoring/alerts.yml")

_LABEL = re.compile(r"\{\{ \$labels\.(\w+) \}\}")
_PAGE = re.compile(r"\bdocs/([\w/-]+\.md)")


def _with_placeholders(template: str) -> str:
    """Names, in capitals, each label and value that Prometheus would fill in."""
    text = _LABEL.sub(lambda label: label[1].upper().replace("JOB", "CLUSTER"), template)
    text = text.replace("{{ $value | humanizeDuration }}", "DURATION")
    return text.replace("{{ $value }}", "N")


def sections() -> str:
    blocks = []
    for group in yaml.safe_load(RULES.read_text(encoding="utf-8"))["groups"]:
        for rule in group["rules"]:
            notes = rule["annotations"]
            advice = _PAGE.sub(r"[\1](../\1)", notes["description"])
            when = f"once this has held for {rule['for']}" if "for" in rule else "when this holds"
            blocks += [
                f"## {rule['alert']}",
                paragraph(_with_placeholders(f"{notes['summary']} {advice}")),
                f"Severity: {rule['labels']['severity']}. It fires {when}:",
                f"```promql\n{rule['expr'].strip()}\n```",
            ]
    return "\n\n".join(blocks)
