"""`qgate proxy`. Each client has a proxy of its own, and a place is a path or a query."""

from __future__ import annotations

import json

from .. import wire
from ..history import Answer, Told
from ..story import Abilities
from .base import Driver, Request, receipt_in

_TOKEN = "the-token-of-the-stories"
_PATHS = {"path": "/write/{}", "query": "/write?place={}"}
_CODES = {
    "held": Answer.HELD,
    "running": Answer.UNKNOWN,
    "in_doubt": Answer.UNKNOWN,
    "undone": Answer.UNDONE,
}


class HttpProxy(Driver):
    variants = tuple(Abilities(variant, has_keys=True) for variant in _PATHS)

    async def call(self, request: Request) -> Told:
        client = request.call.client
        port = await self.once(client, lambda: self._start(client))
        headers = wire.bearer(_TOKEN) | ({"Idempotency-Key": request.key} if request.key else {})
        path = _PATHS[request.variant].format(request.call.place)
        answer = await wire.post(port, path, request.payload, headers)
        intent = answer.headers.get("qgate-intent")
        if answer.status == 200:
            is_earlier = "qgate-replayed" in answer.headers
            return Told(Answer.SUCCESS, intent, receipt_in(answer.body), is_earlier)
        code = answer.headers["qgate-code"]
        detail = "" if code == "held" else f"{code}: {answer.json()['message']}"
        return Told(_CODES.get(code, Answer.REFUSED), intent, detail=detail)

    async def _start(self, client: str) -> int:
        routes = [
            {"match": "POST /write/*", "resource": "shop.write"},
            {"match": "POST /write", "resource": "shop.write", "query": ["place"]},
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
        return await self.start_server("proxy", "--config", str(file), says="shop", TOKEN=_TOKEN)
