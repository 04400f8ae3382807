"""What the spans of an intent are, and where its trace context goes."""

import json
import secrets

import pytest
from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from shop import PRIVATE, node_log, post, refund, run_as_admin, running_gate


@pytest.fixture
def url(collector):
    with collector.over_http() as url:
        yield url


def new_trace(flags="01"):
    trace = secrets.token_hex(16)
    return trace, {"traceparent": f"00-{trace}-{secrets.token_hex(8)}-{flags}"}


def submit(gate, headers, amount, **members):
    body = {"resource": "refund", "payload": refund(amount), **members}
    return post(gate, "/v1/intents", body, headers)["intentId"]


def node_of(span):
    return int(span.resource["service.instance.id"])


def test_one_trace_leads_from_the_agent_to_the_target_across_a_leader_change(shop, collector, url):
    provider = TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(OTLPSpanExporter(f"{url}/v1/traces")))
    with running_gate(shop, nodes=3, EXPORTER_OTLP_ENDPOINT=url) as gate:
        with provider.get_tracer("test").start_as_current_span("agent"):
            said = {"note": PRIVATE}
            intent = gate.agent.submit("refund", refund(250), metadata=said, context=said)
        agent = collector.span("agent")
        submitted = collector.span("gate.submit", trace=agent.trace, parent=agent.id)
        lookup = collector.span("gate.lookup", parent=submitted.id)
        collector.span("gate.commit", parent=submitted.id)

        first_leader = gate.leader()
        gate.kill(first_leader)
        gate.reviewer.approve(intent.id, reason=PRIVATE)
        hold = collector.span("gate.hold", trace=agent.trace, parent=submitted.id)
        approval = collector.span("gate.approve", parent=hold.id)
        execution = collector.span("gate.execute", trace=agent.trace, parent=submitted.id)
        reviewer = gate.reviewer.request("GET", "/v1/agents/self")["id"]

    # The look-up before the approval, the one before the write, and the write.
    traces = [request.headers["traceparent"].split("-")[1] for request in shop.requests.items]
    assert set(traces) == {agent.trace}
    # A further election repeats look-ups, but never the write.
    paths = [request.path for request in shop.requests.items]
    assert len(paths) >= 3
    assert paths.count("/refunds") == 1

    assert first_leader not in (node_of(hold), node_of(execution))
    assert submitted.attributes["gate.resource"] == "refund"
    assert submitted.resource["service.name"] == "quorum-gate"
    assert {span.attributes["gate.intent.id"] for span in (submitted, hold, execution)} == {
        intent.id
    }
    phases = [span.attributes["gate.intent.phase"] for span in (submitted, hold)]
    assert phases == ["held", "allowed"]
    assert approval.attributes["gate.principal.id"] == reviewer
    assert hold.start < approval.start == hold.end
    for path, span in [(f"/orders/{PRIVATE}", lookup), ("/refunds", execution)]:
        request = shop.requests.first(lambda request, path=path: request.path == path)
        assert request.headers["traceparent"] == f"00-{agent.trace}-{span.id}-01"
    assert PRIVATE.encode() not in collector.raw


def test_every_end_of_a_hold_and_of_a_call_is_shown(shop, collector, url):
    with running_gate(shop, EXPORTER_OTLP_ENDPOINT=url) as gate:
        rejected, headers = new_trace()
        gate.reviewer.reject(submit(gate, headers, 250), reason=PRIVATE)
        expired, headers = new_trace()
        submit(gate, headers, 251, expires_in="1s")
        failed, headers = new_trace()
        submit(gate, headers, 5, payload=refund(5, "refused"))

        hold = collector.span("gate.hold", trace=rejected)
        assert hold.attributes["gate.intent.phase"] == "rejected"
        collector.span("gate.reject", parent=hold.id)
        hold = collector.span("gate.hold", trace=expired)
        assert hold.attributes["gate.intent.phase"] == "expired"
        execution = collector.span("gate.execute", trace=failed)
        assert (execution.is_error, execution.attributes["error.type"]) == (True, "failed")
        gate.stop()  # Flushes the log.
        [line] = [line for line in node_log(gate).splitlines() if "execution failed" in line]
        assert failed in line
    assert [span.name for span in collector.spans.items].count("gate.hold") == 2
    assert PRIVATE.encode() not in collector.raw


def test_the_intents_of_a_batch_continue_its_span(shop, collector, url):
    with running_gate(shop, EXPORTER_OTLP_ENDPOINT=url) as gate:
        lines = [{"resource": "refund", "payload": refund(amount)} for amount in (1, 2)]
        ids = {answer["intent_id"] for answer in post(gate, "/v1/intents/batch", lines, {})}
        batch = collector.span("gate.submit_batch", parent="")
        for id in ids:
            execution = collector.spans.first(
                lambda span, id=id: span.attributes.get("gate.intent.id") == id
            )
            assert (execution.name, execution.parent) == ("gate.execute", batch.id)


def test_a_gate_that_exports_nothing_passes_the_context_on(shop):
    with running_gate(shop) as gate:
        sink = gate.directory / "sink.yaml"
        sink.write_text(f"{{kind: otlp, url: '{shop.url}/v1/logs', from: now}}")
        run_as_admin(gate, "sink", "put", "logs", sink)
        trace, headers = new_trace()
        intent = submit(gate, headers | {"tracestate": f"note={PRIVATE}"}, 5)

        call = shop.requests.first(lambda request: request.path == "/refunds")
        assert call.headers["traceparent"] == headers["traceparent"]
        assert "tracestate" not in call.headers
        logs = shop.requests.first(lambda request: intent.encode() in request.body)
    records = json.loads(logs.body)["resourceLogs"][0]["scopeLogs"][0]["logRecords"]
    record = next(record for record in records if intent in record["body"]["stringValue"])
    assert record["traceId"] == json.loads(record["body"]["stringValue"])["trace_id"] == trace


def test_the_sampler_decides_for_the_whole_trace(shop, collector, url):
    sampler = {"TRACES_SAMPLER": "parentbased_traceidratio", "TRACES_SAMPLER_ARG": 0}
    with running_gate(shop, EXPORTER_OTLP_ENDPOINT=url, **sampler) as gate:
        sampled, headers = new_trace()
        intents = [submit(gate, sent, 250) for sent in ({}, new_trace("00")[1], headers)]
        for intent in intents:
            gate.reviewer.request("POST", f"/v1/intents/{intent}/approve", {"repeat": True})
            gate.agent.request("GET", f"/v1/intents/{intent}?wait=60s&until=done")
        collector.span("gate.hold", trace=sampled)
        assert "traceparent" not in gate.agent.request("GET", f"/v1/intents/{intents[0]}")
    assert {span.trace for span in collector.spans.items} == {sampled}
