"""The tools, resources and prompts that the conformance suite asks for, on the official SDK.

conformance.py [http]
"""

import json
import socket
import sys
from typing import Annotated, Any

import anyio
import mcp_types as types
import uvicorn
from mcp.server.mcpserver import Audio, Context, Image, MCPServer, UserMessage
from mcp.server.streamable_http import EventMessage, EventStore
from mcp.shared.exceptions import MCPError
from pydantic import Field

server = MCPServer("conformance", version="1", log_level="ERROR")
PICTURE = Image(data=b"picture", format="png")
SAMPLE = {"messages": [{"role": "user", "content": {"type": "text", "text": "?"}}], "maxTokens": 9}
SAMPLING = {"method": "sampling/createMessage", "params": SAMPLE}
ROOTS = {"method": "roots/list", "params": {}}


def tool(function):
    return server.tool(description=function.__name__, structured_output=False)(function)


def prompt(function):
    return server.prompt(description=function.__name__)(function)


def embedded(uri):
    contents = types.TextResourceContents(uri=uri, mime_type="text/plain", text="embedded")
    return types.EmbeddedResource(resource=contents)


def form(*fields):
    return {"type": "object", "properties": {field: {"type": "string"} for field in fields}}


def question(field="name"):
    params = {"message": f"{field}?", "requestedSchema": form(field)}
    return {"method": "elicitation/create", "params": params}


def asking(state=None, **requests):
    return types.InputRequiredResult.model_validate(
        {"inputRequests": requests, "requestState": state}
    )


def asked(ctx, state=None, **requests):
    """The answers as text once all are there, until then the questions."""
    if set(requests) <= set(ctx.input_responses or {}):
        return f"state-ok {ctx.input_responses}"
    return asking(state, **requests)


@tool
def test_simple_text():
    return "text"


@tool
def test_image_content():
    return PICTURE


@tool
def test_audio_content():
    return Audio(data=b"sound", format="wav")


@tool
def test_embedded_resource():
    return embedded("test://embedded-resource")


@tool
def test_multiple_content_types():
    return ["text", PICTURE, embedded("test://mixed-content-resource")]


@tool
def test_error_handling():
    return types.CallToolResult(content=[types.TextContent(text="failed")], is_error=True)


@tool
async def test_tool_with_logging(ctx: Context):
    for step in ("started", "processing", "completed"):
        await ctx.info(step)
    return "logged"


@tool
async def test_logging_tool(ctx: Context):
    return await test_tool_with_logging(ctx)


@tool
async def test_tool_with_progress(ctx: Context):
    for done in (0, 50, 100):
        await ctx.report_progress(done, 100)
        # The suite's client drops progress that it reads together with the response.
        await anyio.sleep(0.2)
    return "done"


@tool
async def test_sampling(prompt: str, ctx: Context):
    message = types.SamplingMessage(role="user", content=types.TextContent(text=prompt))
    related = ctx.request_context.request_id
    return str(
        await ctx.session.create_message([message], max_tokens=9, related_request_id=related)
    )


@tool
async def test_elicitation(message: str, ctx: Context):
    related = ctx.request_context.request_id
    return str(await ctx.session.elicit_form(message, form("username", "email"), related))


async def elicited(ctx, **properties):
    schema = {"type": "object", "properties": properties}
    return str(await ctx.session.elicit_form("?", schema, ctx.request_context.request_id))


@tool
async def test_elicitation_sep1034_defaults(ctx: Context):
    return await elicited(
        ctx,
        name={"type": "string", "default": "John Doe"},
        age={"type": "integer", "default": 30},
        score={"type": "number", "default": 95.5},
        status={"type": "string", "enum": ["active", "inactive", "pending"], "default": "active"},
        verified={"type": "boolean", "default": True},
    )


@tool
async def test_elicitation_sep1330_enums(ctx: Context):
    plain = {"type": "string", "enum": ["option1", "option2"]}
    titled = [{"const": f"value{n}", "title": f"Value {n}"} for n in (1, 2)]
    return await elicited(
        ctx,
        untitledSingle=plain,
        titledSingle={"type": "string", "oneOf": titled},
        legacyEnum={"type": "string", "enum": ["opt1", "opt2"], "enumNames": ["One", "Two"]},
        untitledMulti={"type": "array", "items": plain},
        titledMulti={"type": "array", "items": {"anyOf": titled}},
    )


@tool
async def test_reconnection(ctx: Context):
    await ctx.close_sse_stream()
    return "resumed"


@tool
def test_missing_capability(ctx: Context):
    if not ctx.client_capabilities.sampling:
        raise MCPError(-32021, "needs sampling", {"requiredCapabilities": {"sampling": {}}})
    return "done"


@tool
def test_streaming_elicitation(ctx: Context):
    return asked(ctx, name=question())


@tool
async def test_trigger_tool_change(ctx: Context):
    await ctx.notify_tools_changed()
    return "changed"


@tool
async def test_trigger_prompt_change(ctx: Context):
    await ctx.notify_prompts_changed()
    return "changed"


@tool
def test_custom_header(region: Annotated[str, Field(json_schema_extra={"x-mcp-header": "Region"})]):
    return region


@tool
def test_input_required_result_elicitation(ctx: Context):
    return asked(ctx, user_name=question())


@tool
def test_input_required_result_sampling(ctx: Context):
    return asked(ctx, capital_question=SAMPLING)


@tool
def test_input_required_result_capabilities(ctx: Context):
    return asked(ctx, sample=SAMPLING)


@tool
def test_input_required_result_list_roots(ctx: Context):
    return asked(ctx, client_roots=ROOTS)


@tool
def test_input_required_result_request_state(ctx: Context):
    return asked(ctx, "asked", confirm=question("ok"))


@tool
def test_input_required_result_tampered_state(ctx: Context):
    return asked(ctx, "asked", confirm=question("ok"))


@tool
def test_input_required_result_multiple_inputs(ctx: Context):
    return asked(ctx, "asked", user_name=question(), greeting=SAMPLING, client_roots=ROOTS)


@tool
def test_input_required_result_multi_round(ctx: Context):
    if ctx.request_state is None:
        return asking("1", step1=question())
    return asked(ctx, "2", step2=question("color"))


@server.tool(description="Has an output schema.")
def held_sum(a: int, b: int) -> int:
    return a + b


@server.resource("test://static-text", description="text", mime_type="text/plain")
def static_text() -> str:
    return "text"


@server.resource("test://static-binary", description="binary", mime_type="image/png")
def static_binary() -> bytes:
    return b"picture"


@server.resource("test://template/{id}/data", description="by id", mime_type="application/json")
def by_id(id: str) -> str:
    return json.dumps({"id": id})


@prompt
def test_simple_prompt():
    return "prompt"


@prompt
def test_prompt_with_arguments(arg1: str, arg2: str):
    return f"{arg1} {arg2}"


@prompt
def test_prompt_with_embedded_resource(resourceUri: str):
    return [UserMessage(embedded(resourceUri))]


@prompt
def test_prompt_with_image():
    return [UserMessage(PICTURE.to_image_content())]


@prompt
def test_input_required_result_prompt(ctx: Context):
    return asked(ctx, user_context=question("context"))


@server.completion()
async def complete(reference: Any, argument: Any, context: Any):
    return types.Completion(values=[])


async def acknowledge(context, params):
    return types.EmptyResult()


# The high-level server has no handlers for these methods of older revisions.
for method in ("logging/setLevel", "resources/subscribe", "resources/unsubscribe"):
    server._lowlevel_server.add_request_handler(method, types.RequestParams, acknowledge)


class Events(EventStore):
    """Lets clients resume streams."""

    def __init__(self):
        self.events = []

    async def store_event(self, stream_id, message):
        self.events.append((stream_id, message))
        return str(len(self.events) - 1)

    async def replay_events_after(self, last_event_id, send_callback):
        stream = self.events[int(last_event_id)][0]
        for number, (stream_id, message) in enumerate(self.events):
            if number > int(last_event_id) and stream_id == stream and message:
                await send_callback(EventMessage(message, str(number)))
        return stream


if __name__ == "__main__":
    if len(sys.argv) == 1:
        server.run()
    else:
        listener = socket.create_server(("127.0.0.1", 0))
        app = server.streamable_http_app(event_store=Events(), retry_interval=100)
        print(f"listening on http://127.0.0.1:{listener.getsockname()[1]}/mcp", flush=True)
        uvicorn.Server(uvicorn.Config(app, log_level="error")).run([listener])
