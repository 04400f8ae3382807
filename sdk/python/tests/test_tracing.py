"""Spans and trace headers, with the real OpenTelemetry SDK."""

import asyncio

import pytest
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from support import DEADLINE, Server, background

import quorum_gate as qg

HELD = qg.Call("hold.notes", {})


@pytest.fixture
def spans(monkeypatch):
    """Gives the finished spans by name. The global provider could be set only once a process."""
    exporter, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    monkeypatch.setattr(trace, "get_tracer_provider", lambda: provider)
    return lambda name: [span for span in exporter.get_finished_spans() if span.name == name]


def agent_span():
    return trace.get_tracer("test").start_as_current_span("agent")


def header(span):
    context = span.get_span_context()
    return f"00-{context.trace_id:032x}-{context.span_id:016x}-01"


@pytest.mark.parametrize("is_async", [False, True])
def test_a_call_has_a_span_with_a_child_around_the_function(real, spans, is_async):
    def perform(_):
        return header(trace.get_current_span())

    def agent(gate):
        with agent_span():
            return asyncio.run(gate.arun(HELD, perform)) if is_async else gate.run(HELD, perform)

    with Server(lambda seen: seen.forward(real)) as proxy:
        running = background(agent, qg.Gate(proxy.url, real.keys["agent"], require_scope=False))
        intent = real.reviewer.approve(real.held()[0].id)
        active = running.result(DEADLINE)
    (parent,), (call,), (run,) = map(spans, ["agent", "gate.call", "gate.run"])
    assert dict(call.attributes) == {
        "gate.resource": "hold.notes",
        "gate.intent.id": intent.id,
        "gate.intent.phase": "succeeded",
    }
    assert (call.parent, run.parent) == (parent.context, call.context)
    assert (active, run.links) == (header(run), ())
    for seen in proxy.requests:
        assert seen.headers["traceparent"] == (None if "/changes" in seen.path else header(call))


def test_the_plain_client_passes_on_the_active_span(real, spans):
    with agent_span() as span:
        intent = real.agent.submit("allow.notes", {})
    assert header(span)[:35] == real.agent.intent(intent.id).raw["traceparent"][:35]


def test_without_a_provider_no_header_is_sent(real):
    with Server(lambda seen: seen.forward(real)) as proxy:
        qg.Gate(proxy.url, real.keys["agent"], require_scope=False).run(
            qg.Call("allow.notes", {}), len
        )
    assert [seen.headers["traceparent"] for seen in proxy.requests] == [None, None]


def test_a_run_in_another_trace_links_to_the_submit(real, spans):
    call = qg.Call("hold.notes", {}, hold="raise")
    with pytest.raises(qg.Held) as held:
        real.agent.run(call, pytest.fail)
    real.reviewer.approve(held.value.intent_id)
    real.agent.run(call, len)
    first, (run,) = spans("gate.call")[0], spans("gate.run")
    assert [first.attributes[n] for n in ("gate.intent.phase", "error.type")] == ["held", "Held"]
    assert [link.context.trace_id for link in run.links] == [first.context.trace_id]


def test_spans_have_the_class_of_an_error_but_no_arguments_or_messages(real, spans):
    with pytest.raises(qg.InDoubt):
        real.agent.run(
            qg.Call("allow.notes", {"password": "hunter2"}), lambda a: int(a["password"])
        )
    (call,), (run,) = spans("gate.call"), spans("gate.run")
    assert (call.attributes["error.type"], run.attributes["error.type"]) == (
        "InDoubt",
        "ValueError",
    )
    assert call.attributes["gate.intent.phase"] == "in_doubt"
    for span in (call, run):
        assert span.status.status_code is trace.StatusCode.ERROR
        assert "hunter2" not in span.to_json()
