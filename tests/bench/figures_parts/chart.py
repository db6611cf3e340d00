"""Draws rates as an SVG picture: a panel for each load, and a bar for each system."""

import html

from tests.bench.libraries_load.report import shown

_PANEL_WIDTH = 400
_LABEL_WIDTH = 165
_BAR_WIDTH_MAX = 165
_LINE = 19


def _text(x: float, y: float, text: str, extra: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}"{extra}>{html.escape(text)}</text>'


def _panel(left: int, top: int, title: str, rates: dict[str, float]) -> list[str]:
    parts = [_text(left + 10, top + _LINE, title, ' font-weight="bold"')]
    ranked = sorted(rates.items(), key=lambda item: -item[1])
    for line, (name, rate) in enumerate(ranked, start=2):
        x, y = left + _LABEL_WIDTH, top + line * _LINE
        width = max(1.0, _BAR_WIDTH_MAX * rate / max(1.0, ranked[0][1]))
        color = "#1f6feb" if name.startswith("Holdfast") else "#9aa4af"
        parts += [
            _text(x - 6, y, name, ' text-anchor="end"'),
            f'<rect x="{x}" y="{y - 12}" width="{width:.0f}" height="14" fill="{color}"/>',
            _text(x + width + 5, y, shown(rate)),
        ]
    return parts


def svg(title: str, panels: dict[str, dict[str, float]]) -> str:
    """Two panels stand side by side. Each has its own scale, which starts at zero."""
    panel_height = (max(map(len, panels.values())) + 2) * _LINE
    width, height = 2 * _PANEL_WIDTH, 2 * _LINE + (len(panels) + 1) // 2 * panel_height
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
        'font-family="sans-serif" font-size="12" fill="#1f2328">',
        '<rect width="100%" height="100%" fill="white"/>',
        _text(10, _LINE + 3, title, ' font-size="15"'),
    ]
    for number, (name, rates) in enumerate(panels.items()):
        top = 2 * _LINE + number // 2 * panel_height
        parts += _panel(number % 2 * _PANEL_WIDTH, top, name, rates)
    return "\n".join([*parts, "</svg>", ""])
