"""The names that a function's code reads and assigns, found without running it."""

from __future__ import annotations

import dis
import functools
import inspect
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from types import CodeType, FunctionType, ModuleType
from typing import Any

# In place of an object's name: how a name is assigned.
NONLOCAL, AUGMENTED, ITEMS = "nonlocal", "+=", "[]="
_HELPERS_MAX = 200


@dataclass(frozen=True)
class Uses:
    """Variables, attributes and constant keys all count as names."""

    read: frozenset[str] = frozenset()
    passed: frozenset[str] = frozenset()
    """Those that are used as a whole, as in `send(config)` but not `config.region`."""
    assigned: frozenset[tuple[str, str]] = frozenset()
    """Each with the name of its object."""

    def __or__(self, other: Uses) -> Uses:
        return Uses(
            self.read | other.read, self.passed | other.passed, self.assigned | other.assigned
        )

    def assigns(self, owner: str, name: str) -> bool:
        return not self.assigned.isdisjoint({(owner, name), ("self", name), (AUGMENTED, name)})

    def outside_self(self) -> Uses:
        """For another object than `self`, whose own methods have another `self`."""
        return Uses(self.read, self.passed, frozenset(a for a in self.assigned if a[0] != "self"))


def uses_of(functions: Iterable[Any]) -> Uses:
    """What the functions use, and the global functions of their own packages that they name."""
    uses, seen, pending = Uses(), set(), list(functions)
    while pending:
        function = pending.pop()
        if type(function) is FunctionType and function not in seen:
            seen.add(function)
            own, package = _uses_in(function.__code__), package_of(function)
            named = (function.__globals__.get(name) for name in own.read)
            pending += [f for f in named if type(f) is FunctionType and package_of(f) == package]
            pending.append(getattr(function, "__wrapped__", None))
            uses |= own
    return uses


@functools.lru_cache(maxsize=1024)
def with_methods(uses: Uses, kind: Any) -> Uses:
    """Adds what the methods and properties of a class use, as far as they are named."""
    followed: frozenset[str] = frozenset()
    while names := (uses.read | {"__call__"}) - followed:
        followed |= names
        members = [vars(base)[name] for base in kind.__mro__ for name in names & set(vars(base))]
        uses |= uses_of(member.fget if type(member) is property else member for member in members)
    return uses


def names_in_helpers(functions: Iterable[Any]) -> frozenset[str]:
    """What the functions read, and all that they reach through globals, in whatever package."""
    names: set[str] = set()
    found = [function for function in functions if type(function) is FunctionType]
    for function in found:
        read = _uses_in(function.__code__).read
        names |= read
        named = [function.__globals__[name] for name in sorted(read & function.__globals__.keys())]
        for helper in _functions_in([*named, getattr(function, "__wrapped__", None)], read):
            is_new = len(found) < _HELPERS_MAX and helper not in found
            if is_new and package_of(helper) not in sys.stdlib_module_names:
                found.append(helper)
    return frozenset(names)


def package_of(definition: Any) -> str:
    return str(getattr(definition, "__module__", "")).partition(".")[0]


def _functions_in(values: list[Any], names: frozenset[str]) -> Iterator[FunctionType]:
    """The functions among the values, and among their members with these names."""
    seen = set()
    for value in values:
        kind = type(value)
        if kind is FunctionType:
            yield value
        elif kind in (staticmethod, classmethod, property):
            values.append(value.fget if kind is property else value.__func__)
        elif id(value) not in seen:
            seen.add(id(value))
            classes = (value if issubclass(kind, type) else kind).__mro__
            for holder in [value] if kind is ModuleType else classes:
                values += [vars(holder)[name] for name in sorted(names & vars(holder).keys())]


@functools.lru_cache(maxsize=4096)
def _uses_in(code: CodeType) -> Uses:
    steps = [("", "")]
    for kind, name in _instructions(code):
        if steps[-1][0] == "text" and kind in ("index", "update"):
            steps[-1] = ("member" if kind == "index" else "assign", steps[-1][1])
        elif steps[-1] == ("member", "get") and kind == "text":
            steps[-1] = ("member", name)
        else:
            steps.append((kind, name))
    steps += [("", "")] * 2
    read, passed, assigned = set(), set(), set()
    for at, (kind, name) in enumerate(steps):
        if kind in ("assign", "rebind"):
            assigned.add((steps[at - 1][1] if kind == "assign" else NONLOCAL, name))
        elif kind in ("variable", "member"):
            read.add("self" if name == "super" else name)
            if (steps[at + 1][0], steps[at + 2][0]) == ("variable", "update"):
                assigned.add((ITEMS, name))
            elif steps[at + 1][0] not in ("member", "assign"):
                passed.add(name)
    uses = Uses(frozenset(read), frozenset(passed), frozenset(assigned))
    for inner in filter(inspect.iscode, code.co_consts):
        uses |= _uses_in(inner)
    return uses


def _instructions(code: CodeType) -> Iterator[tuple[str, str]]:
    """The kinds and names of instructions, in a form that is the same in all versions of Python."""
    for step in dis.get_instructions(code):
        name, value = step.opname, step.argval
        if name in ("LOAD_ATTR", "LOAD_METHOD", "LOAD_SUPER_ATTR"):
            yield "member", value
        elif "LOAD_FAST" in name or name in ("LOAD_DEREF", "LOAD_GLOBAL"):
            yield from (("variable", one) for one in (value if type(value) is tuple else [value]))
        elif name == "STORE_ATTR":
            yield "assign", value
        elif name == "STORE_DEREF" and value in code.co_freevars:
            yield "rebind", value
        elif name == "LOAD_CONST" and type(value) is str:
            yield "text", value
        elif name == "BINARY_SUBSCR" or (name, step.argrepr) == ("BINARY_OP", "[]"):
            yield "index", ""
        elif name in ("STORE_SUBSCR", "DUP_TOP_TWO") or (name, value) == ("COPY", 2):
            yield "update", ""
        elif name in ("SWAP", "ROT_TWO"):
            yield "", AUGMENTED
        elif name not in ("COPY", "DUP_TOP", "EXTENDED_ARG"):
            yield "", ""
