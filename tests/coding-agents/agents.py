"""Codex, Gemini CLI and opencode, each with its own home, its own /etc and an empty environment."""

import json
import shutil
import subprocess
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import gettempdir
from typing import Any

from model import Call, Json, Model, serving
from processes import DEADLINE, QGATE, node_file, until

MODULES = Path(node_file("node_modules"))
NODE = Path(shutil.which("node") or "node").resolve()
SYSTEM = ["/usr", "/bin", "/lib", "/lib64", "/etc/alternatives", "/etc/passwd", "/etc/hosts"]
# A path that the settings must quote.
PROGRAM = "/opt/the gate's $HOME/qgate"

# An intent's phase and effect.
Outcome = tuple[str, str | None]
SUCCEEDED: Outcome = ("succeeded", None)
UNCONFIRMED: Outcome = ("failed", "unknown")


class Agent(ABC):
    name: str
    # Below /etc.
    settings_file: str
    # The settings of a project, which the model must not change.
    project_settings: str
    # The resources of `shell` and `edit`.
    resources: tuple[str, str]
    # What is recorded of a command that exits with 0.
    command_outcome: Outcome = UNCONFIRMED

    def __init__(self, processes: Any) -> None:
        self.processes = processes
        self.home: Path = processes.directory / "home"
        self.project: Path = processes.directory / "project"
        self.etc: Path = processes.directory / "etc"
        for directory in (self.home, self.project, self.etc):
            directory.mkdir()

    @abstractmethod
    def configure(self, model_url: str) -> list[str]:
        """Points the agent at the model, and returns its variables and its command line."""

    @abstractmethod
    def shell(self, command: str) -> Call: ...

    @abstractmethod
    def edit(self, name: str, old: str, new: str) -> Call:
        """Replaces a line of a file."""

    def payload(self, call: Call) -> Json:
        """What the gate is asked about."""
        assert isinstance(call.arguments, dict)
        return {name: value for name, value in call.arguments.items() if name != "description"}

    def install_settings(self, *options: str) -> None:
        command = self.isolated([PROGRAM, "hook", "settings", "--agent", self.name, *options])
        printed = subprocess.run(command, capture_output=True, text=True, check=True)
        assert f"/etc/{self.settings_file}" in printed.stderr
        self.write(self.etc / self.settings_file, printed.stdout)

    def write(self, path: Path, text: str) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def isolated(self, command: list[str], *, has_qgate: bool = True) -> list[str]:
        words = ["bwrap", "--die-with-parent", "--unshare-pid", "--dev", "/dev", "--proc", "/proc"]
        words += ["--tmpfs", gettempdir(), "--bind", str(self.etc), "/etc"]
        for path in [*SYSTEM, str(NODE), str(MODULES)]:
            words += ["--ro-bind-try", path, path]
        for path in [str(self.home), str(self.project)]:
            words += ["--bind", path, path]
        words += ["--ro-bind", QGATE, PROGRAM] if has_qgate else []
        words += ["--chdir", str(self.project), "env", "-i", f"HOME={self.home}"]
        return [*words, f"TMPDIR={gettempdir()}", f"PATH={NODE.parent}:/usr/bin:/bin", *command]

    @contextmanager
    def session(self, *, has_qgate: bool = True) -> Iterator["Session"]:
        with serving() as model:
            command = self.isolated(self.configure(model.url), has_qgate=has_qgate)
            process = self.processes.start(command)
            yield Session(model, process)
            model.calls.put(None)
            assert process.wait(DEADLINE) == 0


class Session:
    """A running agent, which waits for its model."""

    def __init__(self, model: Model, process: Any) -> None:
        self.model, self.process = model, process
        self.request = self.next_request()

    def call(self, call: Call) -> str:
        """Makes a call, and returns all that the model is then told."""
        known = len(messages(self.request))
        self.model.calls.put(call)
        self.request = self.next_request()
        # The first new message is the call itself.
        return json.dumps(messages(self.request)[known + 1 :])

    def next_request(self) -> Json:
        def has_request() -> bool:
            assert self.process.poll() is None, "the agent has ended"
            return not self.model.requests.empty()

        until(has_request, "the agent to ask its model")
        return self.model.requests.get()


def messages(request: Json) -> list[Json]:
    return list(request.get("input") or request.get("contents") or request["messages"])


class Codex(Agent):
    name = "codex"
    settings_file = "codex/requirements.toml"
    project_settings = ".codex/config.toml"
    resources = ("codex.Bash", "codex.apply_patch")

    def configure(self, model_url: str) -> list[str]:
        config = f"""
            model = "gpt-5.5"
            model_provider = "scripted"
            [model_providers.scripted]
            name = "scripted"
            base_url = "{model_url}"
            wire_api = "responses"
        """
        self.write(self.home / ".codex/config.toml", config)
        options = ["--skip-git-repo-check", "--sandbox", "workspace-write"]
        return ["node", str(MODULES / "@openai/codex/bin/codex.js"), "exec", *options, "work"]

    def shell(self, command: str) -> Call:
        return Call("exec_command", {"cmd": command})

    def edit(self, name: str, old: str, new: str) -> Call:
        lines = ["*** Begin Patch", f"*** Update File: {name}", "@@", f"-{old}", f"+{new}"]
        return Call("apply_patch", "\n".join([*lines, "*** End Patch"]))

    def payload(self, call: Call) -> Json:
        arguments = call.arguments
        return {"command": arguments if isinstance(arguments, str) else arguments["cmd"]}


class Gemini(Agent):
    name = "gemini"
    settings_file = "gemini-cli/settings.json"
    project_settings = ".gemini/settings.json"
    resources = ("gemini.run_shell_command", "gemini.replace")

    def configure(self, model_url: str) -> list[str]:
        settings = {
            "security": {"auth": {"selectedType": "gemini-api-key"}},
            "privacy": {"usageStatisticsEnabled": False},
            "general": {"enableAutoUpdate": False, "enableAutoUpdateNotification": False},
        }
        self.write(self.home / ".gemini/settings.json", json.dumps(settings))
        trusted = {str(self.project): "TRUST_FOLDER"}
        self.write(self.home / ".gemini/trustedFolders.json", json.dumps(trusted))
        variables = [f"GOOGLE_GEMINI_BASE_URL={model_url}", "GEMINI_API_KEY=unused"]
        program = ["node", str(MODULES / "@google/gemini-cli/bundle/gemini.js")]
        return [*variables, *program, "--yolo", "--model", "gemini-2.5-pro", "--prompt", "work"]

    def shell(self, command: str) -> Call:
        return Call("run_shell_command", {"command": command, "description": "Does the work"})

    def edit(self, name: str, old: str, new: str) -> Call:
        change = {"old_string": old, "new_string": new, "instruction": "Change the line"}
        return Call("replace", {"file_path": name, **change})


class Opencode(Agent):
    name = "opencode"
    settings_file = "opencode/quorum-gate.js"
    project_settings = "opencode.json"
    resources = ("opencode.bash", "opencode.edit")
    command_outcome = SUCCEEDED

    def configure(self, model_url: str) -> list[str]:
        provider = {
            "npm": "@ai-sdk/openai-compatible",
            "options": {"baseURL": model_url},
            "models": {"model": {}},
        }
        config = {"provider": {"scripted": provider}, "model": "scripted/model"}
        self.write(self.home / ".config/opencode/opencode.json", json.dumps(config))
        managed = {"plugin": [f"file:///etc/{self.settings_file}"]}
        self.write(self.etc / "opencode/opencode.json", json.dumps(managed))
        variables = ["OPENCODE_DISABLE_MODELS_FETCH=1", "OPENCODE_DISABLE_AUTOUPDATE=1"]
        # opencode installs a package for authors of plugins, and would wait for the registry.
        variables += ["npm_config_offline=true"]
        program = min(MODULES.glob("opencode-linux-*/bin/opencode"))
        return [*variables, str(program), "run", "work"]

    def shell(self, command: str) -> Call:
        return Call("bash", {"command": command, "description": "Does the work"})

    def edit(self, name: str, old: str, new: str) -> Call:
        path = str(self.project / name)
        return Call("edit", {"filePath": path, "oldString": old, "newString": new})
