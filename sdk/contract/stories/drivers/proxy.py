"""`qgate proxy`. Each client has a proxy of its own, and a place is a path or a query.

The scripts share one further proxy, which they use as an HTTP proxy and not as a base URL.
"""

from __future__ import annotations

import json
import uuid

from .. import wire
from ..history import Answer, Told
from ..story import Abilities, Destination
from .base import Driver, Request, find, receipt_in, told_in, tool_of

_TOKEN = "the-token-of-the-stories"
_PATHS = {"path": "/write/{}", "query": "/write?place={}"}
_RANDOM_KEYS = "script with random keys"
_SCRIPTS = "scripts"
_CODES = {
    "held": Answer.HELD,
    "running": Answer.UNKNOWN,
    "in_doubt": Answer.UNKNOWN,
    "undone": Answer.UNDONE,
}


class HttpProxy(Driver):
    variants = (
        *(Abilities(variant, has_keys=True, joins_retries=True) for variant in _PATHS),
        *(Abilities(variant, resumes=True) for variant in (_RANDOM_KEYS, "script without keys")),
    )

    async def call(self, request: Request) -> Told:
        send = self._send_in_script if request.call.is_in_script else self._send
        answer = await send(request)
        intent = answer.headers.get("qgate-intent")
        if answer.status in (200, 204):
            is_earlier = "qgate-replayed" in answer.headers
            return Told(Answer.SUCCESS, intent, receipt_in(answer.body), is_earlier)
        code = answer.headers["qgate-code"]
        if request.tool and code == "duplicate" and not request.key:
            # A retry without a key learns only that an equal request has run.
            return told_in(answer.json()["message"], Answer.UNKNOWN, intent)
        if request.tool:
            return told_in(answer.json()["message"], _CODES.get(code, Answer.REFUSED), intent)
        detail = "" if code == "held" else f"{code}: {answer.json()['message']}"
        return Told(_CODES.get(code, Answer.REFUSED), intent, detail=detail)

    async def _send(self, request: Request) -> wire.Message:
        client = request.call.client
        port = await self.once(client, lambda: self._start(client, listener="shop"))
        headers = wire.bearer(_TOKEN) | ({"Idempotency-Key": request.key} if request.key else {})
        path = _PATHS[request.variant].format(request.call.place)
        path = f"/{request.tool}/{request.record}" if request.tool else path
        return await wire.post(port, path, request.values, headers)

    async def _send_in_script(self, request: Request) -> wire.Message:
        port = await self.once(_SCRIPTS, lambda: self._start(_SCRIPTS, listener="proxy"))
        start = (request.story.name, request.starts)
        token = await self.once(start, lambda: self._begin_run(request, port))
        headers = {"Proxy-Authorization": f"Bearer {token}"}
        if request.variant == _RANDOM_KEYS:
            headers["Idempotency-Key"] = uuid.uuid4().hex
        url = f"http://{wire.HOST}:{self.world.target_port}/write/{request.call.place}"
        return await wire.post(port, url, request.payload, headers)

    async def _begin_run(self, request: Request, port: int) -> str:
        """Returns the token for one start of a script."""
        command = [self.world.qgate, "proxy", "env", "--config", f"proxy-{_SCRIPTS}.yaml"]
        command += ["--resume" if request.starts > 1 else "--run", request.story.name]
        process = await self.start([*command, f"--address={wire.HOST}:{port}"], {"TOKEN": _TOKEN})
        variables, errors = await process.communicate()
        if not (token := find(r"(?<=QGATE_PROXY_TOKEN=')[^']+", variables.decode())):
            raise RuntimeError(f"qgate proxy env failed:\n{errors.decode()}")
        return token

    async def _start(self, client: str, listener: str) -> int:
        routes = [
            {"match": "POST /write/*", "resource": "shop.write"},
            {"match": "POST /write", "resource": "shop.write", "query": ["place"]},
            *(
                {"match": f"POST /{tool}/{{id}}", "resource": f"shop.{tool}", "record": "id"}
                for tool in map(tool_of, Destination)
            ),
        ]
        origin, free = f"http://{wire.HOST}:{self.world.target_port}", f"{wire.HOST}:0"
        config = {
            "listen": free,
            "ca_dir": f"ca-{client}",
            "outbound": {"allow": [f"{wire.HOST}/32"]},
            "clients": {client: {"token": {"env": "TOKEN"}, "api_key": {"env": "QGATE_API_KEY"}}},
            "services": {
                "shop": {"origin": origin, "listen": free, "wait": "0s", "routes": routes}
            },
        }
        file = self.world.directory / f"proxy-{client}.yaml"
        file.write_text(json.dumps(config))
        says = f"{listener} listening on"
        return await self.start_server("proxy", "--config", str(file), says=says, TOKEN=_TOKEN)
