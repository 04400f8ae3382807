// A real PostgreSQL on loopback, which ends with its test.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";

import { freePorts, until } from "./gate.mjs";

/** Where Debian installs each version. */
const VERSIONS = "/usr/lib/postgresql";

/** Starts a server. `connect` is that key of a destination, and `sql(text)` returns what psql prints. */
export async function startPostgres(t) {
    const home = fs.mkdtempSync(path.join(os.tmpdir(), "qgate-postgres-"));
    const options = { cwd: home, ...serverUser() };
    if (options.uid !== undefined) fs.chownSync(home, options.uid, options.gid);
    const run = (name, ...words) =>
        execFileSync(program(name), words, { ...options, encoding: "utf8", stdio: "pipe" });
    run("initdb", "--pgdata=data", "--username=gate", "--auth=trust", "--encoding=UTF8", "--no-locale", "--no-sync");
    const port = await freePorts(1);
    const server = spawn(program("postgres"), ["-D", "data", "-h", "127.0.0.1", "-p", String(port), "-k", "", "-F"],
        { ...options, stdio: "ignore" });
    const ended = once(server, "exit"), stop = () => server.kill("SIGQUIT");
    process.on("exit", stop);
    t.after(async () => {
        process.off("exit", stop);
        stop();
        await ended;
        fs.rmSync(home, { recursive: true, force: true });
    });
    const sql = (text) => run("psql", `postgresql://gate@127.0.0.1:${port}/postgres`,
        "--no-psqlrc", "--no-align", "--tuples-only", "--command", text).trim();
    await until("PostgreSQL", () => {
        try {
            return sql("SELECT 1");
        } catch (error) {
            if (server.exitCode !== null) throw error;
            return false;
        }
    });
    return { sql, connect: `{host: 127.0.0.1, port: ${port}, database: postgres, user: gate, tls: off}` };
}

/** A program of the newest installed version, or else the one on the PATH. */
function program(name) {
    const versions = fs.existsSync(VERSIONS) ? fs.readdirSync(VERSIONS).sort((one, other) => other - one) : [];
    return versions.map((version) => path.join(VERSIONS, version, "bin", name)).find(fs.existsSync) ?? name;
}

/** The server refuses to run as root. */
function serverUser() {
    if (process.getuid() !== 0) return {};
    const id = (flag) => Number(execFileSync("id", [flag, "postgres"], { encoding: "utf8" }));
    return { uid: id("-u"), gid: id("-g") };
}
