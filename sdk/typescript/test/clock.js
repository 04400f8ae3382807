// A simulated clock for a client and its stand-ins, which talk over real sockets.
//
// Invariant: time passes only while a stand-in keeps every open request waiting, and the client has
// read all that was sent to it. So the speed of the machine cannot use up a timeout.

import http from "node:http";
import https from "node:https";
import net from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";

export class Clock {
  #now = 0;
  #timers = new Set();
  #requests = new Set();
  #kept = new Set();

  /** Replaces the real clock until the test ends. */
  constructor(t) {
    t.mock.method(performance, "now", () => this.#now);
    t.mock.method(globalThis, "setTimeout", (callback, ms, ...args) => {
      const fire = () => callback(...args);
      const timer = { at: this.#now + Math.max(ms, 1), fire, unref: () => timer };
      this.#timers.add(timer);
      return timer;
    });
    t.mock.method(globalThis, "clearTimeout", (timer) => this.#timers.delete(timer));
    // The idle timeout of a socket always runs on the real clock.
    t.mock.method(net.Socket.prototype, "setTimeout", function () {
      return this;
    });
    for (const protocol of [http, https]) {
      const { request: open } = protocol;
      t.mock.method(protocol, "request", (...args) => {
        const request = open(...args);
        this.#requests.add(request);
        return request.on("close", () => this.#requests.delete(request));
      });
    }
  }

  /** Keeps the request on a stand-in's socket waiting, by default for ever. */
  keep(socket, ms) {
    this.#kept.add(socket);
    return new Promise((resolve) => {
      if (ms !== undefined) setTimeout(() => resolve(this.#kept.delete(socket)), ms);
    });
  }

  /** Lets time pass until the call has ended, and returns its result. */
  async run(call) {
    let hasEnded = false;
    const end = () => (hasEnded = true);
    call.then(end, end);
    for (await nextTurn(); !hasEnded; await nextTurn()) {
      if ([...this.#requests].every((request) => this.#isKept(request))) this.#fireNext();
    }
    return call;
  }

  #isKept({ destroyed, socket: client }) {
    const isCaughtUp = (server) =>
      server.remotePort === client.localPort &&
      server.localPort === client.remotePort &&
      server.bytesWritten === client.bytesRead;
    return !destroyed && client?.remotePort !== undefined && [...this.#kept].some(isCaughtUp);
  }

  #fireNext() {
    const [timer] = [...this.#timers].sort((one, other) => one.at - other.at);
    if (!this.#timers.delete(timer)) return;
    this.#now = timer.at;
    timer.fire();
  }
}
