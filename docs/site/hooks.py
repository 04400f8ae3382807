"""MkDocs hooks that make pages written for a repository browser work in the site.

The manual links to directories, and to files outside docs/. Each of these becomes a page below
repository/, so the site is self-contained and MkDocs checks those links like all others.

A line such as `<!-- generated: cli -->` is replaced by the reference of that name.
"""

import os
import posixpath
import re
from pathlib import Path

import cli_reference
import http_reference
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files, InclusionLevel

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
# Listings of other directories have no links, which would pull all source code into the site.
BROWSABLE = [DOCS, ROOT / "deploy", ROOT / "examples"]
BUILD_OUTPUT = {"__pycache__", "node_modules", "target", "crm.db"}
NOT_SEARCHED = "---\nsearch: {exclude: true}\n---\n"
# Code is matched first, so that text in it is never taken for a link.
CODE_OR_LINK = re.compile(r"(`+).*?\1|(?<=\]\()(?P<path>[^\s:#)]+)(?=[#)])", re.S)
GENERATED = re.compile(r"(?m)^<!-- generated: (\w+) -->$")
GENERATORS = {"cli": cli_reference.render, "http": http_reference.render}


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Adds a page for everything that the manual links to, directly or through such a page."""
    pending = [(DOCS / file.src_uri, file) for file in files.documentation_pages()]
    while pending:
        source, file = pending.pop()
        markdown = GENERATED.sub(lambda line: GENERATORS[line[1]](), file.content_string)
        markdown, targets = rewrite_links(markdown, source)
        file.content_string = indent_steps(unescape_pipes(markdown))
        for target in targets:
            if files.get_file_from_path(site_path(target)) is None:
                page = File.generated(
                    config,
                    site_path(target),
                    content=render(target),
                    inclusion=InclusionLevel.NOT_IN_NAV,
                )
                files.append(page)
                pending.append((target, page))
    return files


def rewrite_links(markdown: str, source: Path) -> tuple[str, list[Path]]:
    """Points relative links to their pages in the site, and returns their targets too."""
    folder = source if source.is_dir() else source.parent
    targets = []

    def rewrite(match: re.Match[str]) -> str:
        if match["path"] is None:
            return match[0]
        target = Path(os.path.normpath(folder / match["path"]))
        if not (target.is_relative_to(ROOT) and target.exists()):
            # MkDocs reports the broken link.
            return match[0]
        if (target / "README.md").exists():
            target /= "README.md"
        targets.append(target)
        return posixpath.relpath(site_path(target), posixpath.dirname(site_path(source)) or ".")

    return CODE_OR_LINK.sub(rewrite, markdown), targets


def unescape_pipes(markdown: str) -> str:
    """GitHub needs a backslash before a pipe in a table's code, where MkDocs would show it."""

    def in_row(row: re.Match[str]) -> str:
        return re.sub(r"(`+).*?\1", lambda code: code[0].replace(r"\|", "|"), row[0])

    return re.sub(r"(?m)^\|.*", in_row, markdown)


def indent_steps(markdown: str) -> str:
    """MkDocs ends a numbered list at a block with three spaces of indentation. It needs four."""

    def indent(match: re.Match[str]) -> str:
        return match["step"].replace("\n   ", "\n    ") + "\n" if match["step"] else match[0]

    code_or_step = r"(?m)^(`{3,})(?s:.*?)^\1$|(?P<step>^\d\. .*(?:\n+   .*)+)"
    return re.sub(code_or_step, indent, markdown)


def site_path(path: Path) -> str:
    if path.is_file() and path.is_relative_to(DOCS) and not path.is_relative_to(DOCS / "site"):
        return path.relative_to(DOCS).as_posix()
    # Web servers often hide names that begin with a dot.
    name = f"repository/{path.relative_to(ROOT).as_posix()}".replace("/.", "/dot-")
    return name if path.suffix == ".md" else f"{name}.md"


def render(path: Path) -> str:
    heading = f"{NOT_SEARCHED}# `{path.relative_to(ROOT)}`\n\n"
    if path.is_dir():
        return heading + listing(path)
    text = path.read_text(encoding="utf-8")
    if path.name == "README.md" and path.parent != ROOT:
        return f"{text}\n## Files\n\n{listing(path.parent)}"
    if path.suffix == ".md":
        return text
    fence = "```" + max(re.findall("`+", text), key=len, default="")
    return f"{heading}{fence}{path.suffix[1:]}\n{text.rstrip()}\n{fence}\n"


def listing(folder: Path) -> str:
    names = sorted({entry.name for entry in folder.glob("[!.]*")} - BUILD_OUTPUT)
    if any(folder.is_relative_to(parent) for parent in BROWSABLE):
        return "".join(f"- [`{name}`]({name})\n" for name in names)
    return "".join(f"- `{name}`\n" for name in names)
