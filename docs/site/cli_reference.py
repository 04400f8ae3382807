"""Renders the help texts of the `qgate` in QGATE_BIN as the manual's command-line reference."""

import os
import re
import subprocess
from collections.abc import Iterator

TIMEOUT_SECONDS = 60
# The global options, or a subcommand's line about them, follow the lists. The examples and any
# further notes come last.
HELP = re.compile(
    r"(?P<about>.+?)\n\n(?P<usage>Usage: .+?)\n\n(?P<lists>.*?)"
    r"(?P<globals>Global options:.+?)\n\n(?P<notes>\S.*)",
    re.S,
)
OPTIONS_OF_EVERY_COMMAND = {"-h, --help", "-V, --version"}
# Text in backticks, an option, an environment variable or a URL.
CODE = re.compile(r"(`[^`]*`|(?<![\w-])--\w[\w-]*|QGATE_\w+|\w+://\S*[\w/])")


def render() -> str:
    return "\n\n".join(_command(["qgate"])) + "\n"


def _command(path: list[str]) -> Iterator[str]:
    """Describes a command and all commands below it."""
    parts = _help(path)
    is_root = len(path) == 1
    yield f"{'#' * max(len(path), 2)} {' '.join(path)}"
    yield _sentence(parts["about"])
    yield f"```text\n{parts['usage']}\n```"
    children: dict[str, str] = {}
    lists = parts["lists"] + (parts["globals"] if is_root else "")
    for section in re.split(r"\n(?=\S)", lists):
        title, body = section.split("\n", 1)
        # The root command lists its commands in groups.
        if title == "Commands:" or (is_root and title != "Global options:"):
            group = dict(re.findall(r"(?m)^  (?!help )(\S+) +(.+)", body))
            children |= group
            items = [
                f"- [`{name}`](#{'-'.join([*path, name])}): {_sentence(about)}"
                for name, about in group.items()
            ]
        else:
            items = list(_options(body, is_root))
        if items:
            yield title
            yield "\n".join(items)
    yield f"```text\n{parts['notes'].rstrip()}\n```"
    for name in children:
        yield from _command([*path, name])


def _help(path: list[str]) -> re.Match[str]:
    command = [os.environ["QGATE_BIN"], "help", *path[1:]]
    # Help texts show the values of environment variables, which must not end up in the site.
    text = subprocess.check_output(command, env={}, encoding="utf-8", timeout=TIMEOUT_SECONDS)
    parts = HELP.fullmatch(text)
    if parts is None:
        raise ValueError(f"the help of `{' '.join(path)}` needs a description and an example")
    return parts


def _options(body: str, is_root: bool) -> Iterator[str]:
    # The name of an option is indented by at most six spaces, and its description by ten.
    for entry in re.split(r"\n(?= {2,6}\S)", body):
        name, description, *details = filter(None, map(str.strip, entry.splitlines()))
        if is_root or name not in OPTIONS_OF_EVERY_COMMAND:
            description = re.sub(r", e\.g\. (.+?)(?=\. |$)", r", for example `\1`", description)
            yield " ".join([f"- `{name}`:", _sentence(description), *map(_detail, details)])


def _detail(line: str) -> str:
    """Renders a line such as `[default: 4000]`, or one of an option's possible values."""
    if note := re.fullmatch(r"\[([a-z ]+): (.+?)=?\]", line):
        title = "Environment variable" if note[1] == "env" else note[1].capitalize()
        return f"{title}: `{note[2].replace(', ', '`, `')}`."
    if value := re.fullmatch(r"- (\S+): +(.+)", line):
        return f"`{value[1]}`: {_sentence(value[2])}"
    return _sentence(line)


def _sentence(text: str) -> str:
    """Turns help text into a sentence of Markdown."""
    parts = CODE.split(text)
    parts[::2] = [re.sub(r"[\\*\[]", r"\\\g<0>", part).replace("<", "&lt;") for part in parts[::2]]
    parts[1::2] = [f"`{part.strip('`')}`" for part in parts[1::2]]
    return "".join(parts) + ("" if text.endswith((".", ":")) else ".")
