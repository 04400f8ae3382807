"""The scenarios that the TypeScript SDK runs too. sdk/contract/README.md explains their steps."""

import json
import uuid
from contextlib import ExitStack

import pytest
from support import DEADLINE, SDK, Server, background, http_answer, rotate_key

import quorum_gate as qg

CONTRACT = SDK.parent / "contract"
SCENARIOS = json.loads((CONTRACT / "scenarios.json").read_bytes())
ERRORS = json.loads((CONTRACT / "errors.json").read_bytes())


class Outage(Exception):
    pass


class Declined(Exception):
    pass


FAILURES = {
    "error": lambda: Outage("postgres://user:hunter2@db"),
    "declared": Declined,
    "not_done": lambda: qg.NotDone("the CRM is read-only"),
}


@pytest.fixture(scope="module")
def dev(qgate_factory):
    return qgate_factory(CONTRACT / "policies")


@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda scenario: scenario["name"])
def test_scenario(dev, scenario):
    player = Player(dev, scenario["guard"])
    with player.targets:
        for step in scenario["steps"]:
            getattr(player, next(iter(step)))(step)
    assert player.writes == scenario["writes"]


def test_the_errors_are_those_of_the_contract():
    kinds = [kind for kind in vars(qg).values() if isinstance(kind, type)]
    found = {
        kind.__name__: {
            "parent": kind.__mro__[1].__name__,
            "for_model": kind("the\ncause.", intent_id="int_1").for_model,
        }
        for kind in kinds
        if issubclass(kind, qg.GateError) and kind is not qg.GateError
    }
    assert found == ERRORS


class Player:
    """Has a method for each kind of step."""

    def __init__(self, dev, options):
        self.dev, self.options = dev, options
        self.agent = qg.Gate(
            dev.endpoints, dev.register(f"agent-{uuid.uuid4().hex}"), require_scope=False
        )
        self.writes, self.ids, self.started = [], {}, {}
        self.state = 70
        self.targets = ExitStack()

    def call(self, step):
        self._check(step, *self._invoke(step, step["call"]))

    def together(self, step):
        for call in [
            background(self._invoke, step, step["together"]) for _ in range(step["times"])
        ]:
            self._check(step, *call.result(DEADLINE))

    def resume(self, step):
        self._check(step, *self._invoke(step, {}))

    def start(self, step):
        changes = self.agent.changes(after=0)
        self.started[step["intent"]] = background(self._invoke, step, step["start"])
        self._name(step["intent"], next(changes)["intent_id"])

    def finish(self, step):
        self._check(step, *self.started[step["finish"]].result(DEADLINE))

    def approve(self, step):
        intent = self.dev.reviewer.intent(self.ids[step["approve"]])
        self.dev.reviewer.approve(intent.id, digest=intent.approval_digest)

    def reject(self, step):
        self.dev.reviewer.reject(self.ids[step["reject"]], reason=step.get("reason"))

    def request_changes(self, step):
        self.dev.reviewer.request_changes(self.ids[step["request_changes"]], step["reason"])

    def cancel(self, step):
        self.dev.reviewer.cancel(self.ids[step["cancel"]], reason=step["reason"])

    def revise(self, step):
        self.dev.reviewer.revise(self.ids[step["revise"]], step["payload"])

    def resolve(self, step):
        intent_id, effect = self.ids[step["resolve"]], step.get("effect")
        self.dev.reviewer.resolve(intent_id, step["outcome"], reason="checked", effect=effect)

    def destination(self, step):
        def answer(seen):
            payload = json.loads(seen.body)
            self.writes.append([payload["text"], payload["amount"]])
            return http_answer(200, payload, "Content-Type: application/json\r\n")

        request = {"url": self.targets.enter_context(Server(answer)).url}
        document = json.dumps({"kind": "http", "request": request, "execute": step["destination"]})
        self.dev.admin.request("PUT", f"/v1/destinations/{self.options['resource']}", yaml=document)

    def freeze(self, step):
        body = {"scope": "resource", "match": step["freeze"], "reason": "test"}
        self.dev.admin.request("PUT", "/v1/freezes", body)

    def rotate_key(self, step):
        key = rotate_key(self.dev, self.agent, overlap_seconds=step["rotate_key"])
        self.agent = qg.Gate(self.dev.endpoints, key, require_scope=False)

    def read(self, step):
        raw = self.agent.intent(self.ids[step["read"]]).raw
        assert {name: raw[name] for name in step["has"]} == step["has"]
        if "result" in step:
            assert self.agent.execution(raw["execution_id"])["result"] == step["result"]

    def list(self, step):
        found = [intent.id for intent in self.agent.intents(**step["list"])]
        assert found == [self.ids[name] for name in step["intents"]]

    def edit(self, step):
        self.state = step["edit"]

    def roll_back(self, step):
        path = f"/v1/intents/{self.ids[step['roll_back']]}/rollback"
        if "refused" in step:
            with pytest.raises(qg.Refused) as refusal:
                self.agent.request("POST", path, {})
            assert refusal.value.code == step["refused"]
        else:
            self._name(step["intent"], self.agent.request("POST", path, {})["intentId"])

    def work(self, step):
        self.dev.admin.work(qg.rollbacks_of(self._guarded(step)), limit=step["work"])
        assert self.state == step["state"]

    def _undo(self, step):
        def read(arguments):
            if self.state == step.get("unreadable"):
                raise Outage
            return {arguments["text"]: self.state}

        def restore(arguments, state):
            if "fails" in step:
                raise FAILURES[step["fails"]]()
            self.state = step.get("stores", state[arguments["text"]])

        return qg.Undo(read, restore)

    def _guarded(self, step):
        options = {"action": "write", "scope": "default"} | self.options | step.get("guard", {})
        if options.pop("plain", False):
            return lambda **given: self.agent.write(payload=given, **options).value["body"][
                "amount"
            ]
        if options.get("undo"):
            options["undo"] = self._undo(step)
        if options.get("not_done"):
            options["not_done"] = Declined
        if "not_done_if" in options:
            failure = options["not_done_if"]
            options["not_done_if"] = lambda result: result == failure

        @self.agent.guard(**options)
        def write(text: str, amount: int, reason: str | None = None) -> int:
            self.writes.append([text, amount])
            if "fails" in step:
                raise FAILURES[step["fails"]]()
            self.state = amount
            return amount

        return write

    def _invoke(self, step, arguments):
        write, resource = self._guarded(step), step.get("resource", self.options["resource"])
        with (
            qg.in_run(step.get("run")),
            qg.call_context(step.get("surrounding")),
            qg.record_outcomes() as outcomes,
        ):
            try:
                if "resume" in step:
                    named = self.ids[step["resume"]], resource
                    return self.agent.resume(*named, lambda given: write(**given)), None, outcomes
                return write(**arguments), None, outcomes
            except Exception as error:
                return None, error, outcomes

    def _check(self, step, value, error, outcomes):
        assert (error and type(error).__name__) == step.get("throws"), error
        if "returns" in step:
            assert value == step["returns"]
        for text in step.get("told", []):
            assert text in (error.for_model if error else value)
        if "is_replay" in step:
            assert outcomes[-1].is_replay == step["is_replay"]
        if "intent" in step:
            self._name(step["intent"], (error or outcomes[-1]).intent_id)

    def _name(self, name, intent_id):
        assert intent_id
        assert self.ids.setdefault(name, intent_id) == intent_id
        assert len(set(self.ids.values())) == len(self.ids)
