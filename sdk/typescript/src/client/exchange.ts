// One HTTP request to one node. It follows no redirects and makes no retries.

import http, { type IncomingMessage } from "node:http";
import https from "node:https";
import { TLSSocket } from "node:tls";
import { onAbort } from "../waiting.js";
import { Malformed } from "./answers.js";

export const ANSWER_BYTES_MAX = 64 * 1024 * 1024;
const IDLE_MS = 5_000;

export interface Exchange {
  url: string;
  method: string;
  headers: Record<string, string>;
  body: Buffer | undefined;
  ca: string | Buffer | undefined;
  /** Destroys the connection, also while the answer is being read. */
  signal: AbortSignal;
  /** The time for a new connection, with its TLS handshake. */
  connectMs: number;
  onConnect?: () => void;
  /** Whether the process may exit during the request. */
  isBackground: boolean;
}

/** The connections of one client. Idle ones do not keep the process alive. */
export class Connections {
  readonly #plain = new http.Agent({ keepAlive: true, timeout: IDLE_MS });
  readonly #secure = new https.Agent({ keepAlive: true, timeout: IDLE_MS });
  readonly #custom: http.Agent | undefined;

  constructor(custom: http.Agent | undefined) {
    this.#custom = custom;
  }

  /** Resolves when the head of the answer has arrived. */
  open({ url, method, headers, body, ca, signal, connectMs, onConnect, isBackground }: Exchange) {
    const isSecure = url.startsWith("https:");
    const agent = this.#custom ?? (isSecure ? this.#secure : this.#plain);
    return new Promise<IncomingMessage>((resolve, reject) => {
      const request = (isSecure ? https : http).request(url, { method, headers, agent, ca });
      const giveUp = (why: string) => request.destroy(new Error(why));
      request.on("response", resolve).on("error", reject);
      request.on("close", () => reject(new Error("the connection closed without an answer")));
      request.on("socket", (socket) => {
        if (isBackground) socket.unref();
        if (!socket.connecting) return onConnect?.();
        const timer = setTimeout(giveUp, connectMs, "no connection in time").unref();
        socket.once("close", () => clearTimeout(timer));
        socket.once(socket instanceof TLSSocket ? "secureConnect" : "connect", () => {
          clearTimeout(timer);
          onConnect?.();
        });
      });
      request.end(body);
      const forget = onAbort(signal, () => giveUp("no answer in time"));
      request.on("close", forget);
    });
  }

  closeIdle(): void {
    for (const agent of [this.#plain, this.#secure]) {
      for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
    }
  }
}

export async function readText(answer: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of answer as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > ANSWER_BYTES_MAX) throw new Malformed("the answer is too large");
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}
