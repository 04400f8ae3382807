"""Compares the failures of a release's SDK tests with the list of exceptions.

Usage: released.py RELEASE SUITE JUNIT_REPORT
"""

import sys
from pathlib import Path
from xml.etree import ElementTree

import tomllib

EXCEPTIONS = Path(__file__).parents[2] / "sdk/contract/released-exceptions.toml"


def main(release: str, suite: str, report: str) -> bool:
    groups = [group for kind in tomllib.loads(EXCEPTIONS.read_text()).values() for group in kind]
    listed = [name for group in groups for name in group.get(release, [])]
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
    print(f"{release} {suite}: {len(cases)} tests, {excepted} exceptions, {len(unexpected)} failed")
    for line in unexpected:
        print(f"  {line}")
    return len(cases) > len(failures) and not unexpected


if __name__ == "__main__":
    sys.exit(0 if main(*sys.argv[1:]) else 1)
