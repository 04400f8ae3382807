// Where the gate is and how to reach it, from options or the environment.

import { readFileSync } from "node:fs";
import type { Agent } from "node:http";
import { Misconfigured } from "../errors.js";

const DEFAULT_ENDPOINT = "http://127.0.0.1:4000";
const PEM_CERTIFICATE = /-----BEGIN [A-Z0-9 ]*CERTIFICATE-----/;

export interface Logger {
  warn(message: string): void;
}

export interface ClientOptions {
  /**
   * The nodes, as a list or separated by commas. Earlier ones are preferred. The default is
   * `QGATE_ENDPOINT`, or else `http://127.0.0.1:4000`.
   */
  endpoint?: string | readonly string[];
  /** The default is `QGATE_API_KEY`. The environment is read at the first request. */
  apiKey?: string;
  /** The time for one request with all its retries. The default is 15 s, or 45 s in an election. */
  timeoutMs?: number;
  /** How long calls keep waiting while no node answers. The default is five minutes. */
  maxOutageMs?: number;
  /** The PEM text of the CAs to trust. The default is `QGATE_CA_FILE`, or else Node.js's own. */
  ca?: string | Buffer;
  /** Opens the connections instead of the SDK, for example through a proxy. */
  httpAgent?: Agent;
  /** Gets warnings, such as the link at which a held call is decided. The default is `console`. */
  logger?: Logger;
}

/** What may come from the environment. */
export interface Access {
  /** URLs without a final slash. */
  endpoints: readonly string[];
  apiKey: string;
  ca: string | Buffer | undefined;
}

export function readAccess(options: ClientOptions): Access {
  const { QGATE_ENDPOINT, QGATE_API_KEY, QGATE_CA_FILE } = process.env;
  const given = options.endpoint ?? (QGATE_ENDPOINT || DEFAULT_ENDPOINT);
  const endpoints = (typeof given === "string" ? given.split(",") : given).map(readEndpoint);
  if (endpoints.length === 0) throw new Misconfigured("name at least one endpoint");
  const apiKey = (options.apiKey ?? QGATE_API_KEY ?? "").trim();
  if (!apiKey) {
    throw new Misconfigured(
      "there is no API key. Set QGATE_API_KEY or pass apiKey; for a local gate, run " +
        "`. .qgate/dev/env`",
    );
  }
  if (!/^[!-~]+$/.test(apiKey)) {
    throw new Misconfigured("the API key contains blanks or characters other than ASCII");
  }
  const needsCa = endpoints.some((endpoint) => endpoint.startsWith("https:"));
  const ca = options.ca ?? (needsCa && QGATE_CA_FILE ? readCaFile(QGATE_CA_FILE) : undefined);
  return { endpoints, apiKey, ca };
}

export function checkCa(ca: ClientOptions["ca"]): void {
  if (ca === undefined || PEM_CERTIFICATE.test(String(ca))) return;
  throw new Misconfigured(
    "ca must be the PEM text of a certificate, not a path. Pass readFileSync(path), or set " +
      "QGATE_CA_FILE",
  );
}

export function checkMs(name: string, ms: number, least = 0, most = Infinity): number {
  if (!Number.isFinite(ms) || ms < least || ms > most) {
    const range = most === Infinity ? `at least ${least}` : `from ${least} to ${most}`;
    throw new Misconfigured(`${name} must be a number of milliseconds, ${range}`);
  }
  return ms;
}

/** A duration as the gate reads it. */
export function duration(ms: number): string {
  return `${Math.ceil(checkMs("a duration", ms))}ms`;
}

function readEndpoint(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const isHttp = url?.protocol === "http:" || url?.protocol === "https:";
  if (!url || !isHttp || url.username || url.password || url.search || url.hash) {
    // The text is not quoted, because it may contain a password.
    throw new Misconfigured(
      `an endpoint must be a URL such as ${DEFAULT_ENDPOINT}, without a user or a query`,
    );
  }
  return url.origin + url.pathname.replace(/\/+$/, "");
}

function readCaFile(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (cause) {
    throw new Misconfigured(`QGATE_CA_FILE names ${path}, which cannot be read`, { cause });
  }
}
