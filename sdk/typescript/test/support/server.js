// A server on this machine that stands in for a node, a proxy or a target.

import { once } from "node:events";
import { createServer, request } from "node:http";
import { text } from "node:stream/consumers";

/**
 * Answers with what `answer` returns for a request: `{ status, body, headers }`, raw bytes as a
 * string, or undefined to hang up.
 */
export async function serve(test, answer) {
  const requests = [];
  const server = createServer(async (incoming, response) => {
    const { method, url, headers } = incoming;
    const seen = { method, url, headers, body: await text(incoming) };
    requests.push(seen);
    const result = await answer(seen);
    if (typeof result !== "object") return incoming.socket.end(result);
    const { status = 200, body } = result;
    response.writeHead(status, result.headers);
    response.end(typeof body === "string" ? body : JSON.stringify(body));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  test.after(() => server.close().closeAllConnections());
  return {
    url: `http://127.0.0.1:${server.address().port}`,
    requests,
    sent: (part) => requests.filter(({ url }) => url.includes(part)),
  };
}

/** The real gate's answer. Without `claims`, a claim takes a request of its own. */
export async function forward(dev, { method, url, headers, body }, { claims = true } = {}) {
  const kept = Object.entries(headers).filter(([name]) => claims || !/^(gate-|prefer$)/.test(name));
  const outgoing = request(dev.endpoints[0] + url, { method, headers: Object.fromEntries(kept) });
  try {
    const [answer] = await once(outgoing.end(body), "response");
    const isPassed = ([name]) => name === "idempotency-replayed" || name === "gate-index";
    const passed = Object.fromEntries(Object.entries(answer.headers).filter(isPassed));
    return { status: answer.statusCode, headers: passed, body: JSON.parse(await text(answer)) };
  } catch {
    // The gate stops while long polls are still open.
    return undefined;
  }
}

export function silence() {
  return new Promise(() => {});
}
