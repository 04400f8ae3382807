"""Compares the failures of the latest release's SDK tests with the list of exceptions.

Usage: released.py SUITE JUNIT_REPORT
       released.py    prints the filter for pytest that leaves out tests that never end
"""

import sys
from pathlib import Path
from xml.etree import ElementTree

import tomllib

EXCEPTIONS = Path(__file__).parents[2] / "sdk/contract/released-exceptions.toml"
GROUPS = [group for kind in tomllib.loads(EXCEPTIONS.read_text()).values() for group in kind]


def pytest_filter() -> str:
    endless = [group for group in GROUPS if group.get("never_ends")]
    return " and ".join(f"not {name}" for group in endless for name in group["tests"])


def check(suite: str, report: str) -> bool:
    listed = [name for group in GROUPS for name in group["tests"]]
    cases = list(ElementTree.parse(report).iter("testcase"))
    failures = [
        (case.attrib["name"], problem.get("message", ""))
        for case in cases
        for problem in case
        if problem.tag in ("failure", "error")
    ]
    # A name without parameters covers all cases of its test.
    unexpected = [
        f"{name}: {message[:200]!r}"
        for name, message in failures
        if name not in listed and name.partition("[")[0] not in listed
    ]
    excepted = len(failures) - len(unexpected)
    print(f"{suite}: {len(cases)} tests, {excepted} exceptions, {len(unexpected)} failed")
    for line in unexpected:
        print(f"  {line}")
    return len(cases) > len(failures) and not unexpected


if __name__ == "__main__":
    if len(sys.argv) == 1:
        print(pytest_filter())
    elif not check(*sys.argv[1:]):
        sys.exit(1)
