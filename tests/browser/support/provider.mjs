// A real OpenID Connect provider (oidc-provider) on loopback, at another site than the gate.
//
// Its login form is ours: the package's own pages load a font from the internet.

import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { text } from "node:stream/consumers";

import Provider from "oidc-provider";

export const AUDIENCE = "https://gate.example/api";
export const CLIENT_SECRET = "the page's secret: 100% + more";
const HOST = "127.0.0.2";
const FORM = `<!doctype html><title>Log in</title><form method="post">
    <label>User <input name="user"></label><button>Log in</button></form>`;
const KEY_KINDS = [
    ["rsa", { modulusLength: 2048 }], ["ec", { namedCurve: "P-256" }], ["ec", { namedCurve: "P-384" }], ["ed25519"],
];

/**
 * Starts a provider that ends with the test `t`, and restarts the gate's nodes with it. `people` has
 * the claims of each user; `programs` names clients; `roles` is the gate's `oidc.roles`.
 */
export async function startProvider(t, gate, { people, programs, roles }) {
    const provider = new IdentityProvider(gate, people, programs);
    t.after(() => provider.stop());
    await provider.listen();
    const file = path.join(gate.home, "client.secret");
    fs.writeFileSync(file, CLIENT_SECRET);
    const oidc = {
        issuer: provider.issuer, name: "Example ID", client_id: "page", client_secret: "${secret:oidc}",
        redirect_urls: provider.pages, audiences: [AUDIENCE], roles,
    };
    await gate.reconfigure((config) => config.replace('filter: "info', 'filter: "info,http_api=debug,oidc=debug')
        + `secrets: ${JSON.stringify({ oidc: { file, hosts: [HOST] } })}\noidc: ${JSON.stringify(oidc)}\n`);
    return provider;
}

class IdentityProvider {
    /** Every code and token that was issued. */
    issued = [];
    /** The algorithm of access tokens. */
    algorithm = "RS256";
    /** Their lifetime. */
    seconds = 600;
    #server = http.createServer((request, response) => this.#answer(request, response));
    #oidc;
    #port = 0;

    constructor(gate, people, programs) {
        Object.assign(this, { people, programs, pages: gate.nodes.map((node) => `${node.http}/`) });
    }

    async listen() {
        await once(this.#server.listen(this.#port, HOST), "listening");
        this.#port = this.#server.address().port;
        this.issuer = `http://${HOST}:${this.#port}`;
        if (!this.#oidc) this.rotateKeys();
    }

    stop() {
        this.#server.close();
        this.#server.closeAllConnections();
    }

    /** Replaces all signing keys. */
    rotateKeys() {
        const keys = KEY_KINDS.map((kind) => generateKeyPairSync(...kind).privateKey.export({ format: "jwk" }));
        this.#oidc = new Provider(this.issuer, { ...this.#settings(), jwks: { keys } });
        this.#oidc.on("authorization.success", (_, { code }) => this.issued.push(code));
        this.#oidc.on("grant.success", ({ body }) => {
            this.issued.push(body.access_token, ...body.id_token ? [body.id_token] : []);
            this.idToken = body.id_token ?? this.idToken;
        });
    }

    /** A new access token of a program, by the client credentials grant. */
    async token(program, resource = AUDIENCE) {
        const answer = await fetch(`${this.issuer}/token`, {
            method: "POST",
            headers: { Authorization: `Basic ${btoa(`${program}:secret`)}`, Connection: "close" },
            body: new URLSearchParams({ grant_type: "client_credentials", resource }),
        });
        if (!answer.ok) throw new Error(await answer.text());
        return (await answer.json()).access_token;
    }

    /** Sends the gate a logout token for a user. */
    async logOut(user) {
        await (await this.#oidc.Client.find("page")).backchannelLogout(user);
    }

    /** Sends the gate a logout token that names a session of the provider, and no user. */
    async logOutSession(sid) {
        const token = new this.#oidc.IdToken({}, { client: await this.#oidc.Client.find("page") });
        const events = { "http://schemas.openid.net/event/backchannel-logout": {} };
        for (const claim of Object.entries({ sid, events, jti: randomUUID() })) token.set(...claim);
        const body = new URLSearchParams({ logout_token: await token.issue({ use: "logout" }) });
        return (await fetch(`${this.pages[0]}v1/sessions/backchannel-logout`, { method: "POST", body })).status;
    }

    #settings() {
        const program = (client_id) => ({
            client_id, client_secret: "secret", grant_types: ["client_credentials"], response_types: [],
        });
        const page = {
            client_id: "page", client_secret: CLIENT_SECRET, redirect_uris: this.pages,
            backchannel_logout_uri: `${this.pages[0]}v1/sessions/backchannel-logout`,
            backchannel_logout_session_required: true,
        };
        const kinds = ["AccessToken", "Grant", "IdToken", "Interaction", "Session"];
        return {
            clients: [page, ...this.programs.map(program)],
            claims: { email: ["email", "email_verified"], profile: ["name", "groups", "realm_access"] },
            cookies: { keys: [randomUUID()] },
            ttl: { ...Object.fromEntries(kinds.map((kind) => [kind, 600])), ClientCredentials: () => this.seconds },
            pkce: { required: () => true },
            findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, ...this.people[sub] }) }),
            renderError: (context, error) => { context.body = error; },
            features: {
                devInteractions: { enabled: false },
                backchannelLogout: { enabled: true },
                clientCredentials: { enabled: true },
                resourceIndicators: {
                    getResourceServerInfo: (_, audience) => ({
                        audience, scope: "", accessTokenFormat: "jwt", jwt: { sign: { alg: this.algorithm } },
                    }),
                },
            },
        };
    }

    async #answer(request, response) {
        if (!request.url.startsWith("/interaction/")) return this.#oidc.callback()(request, response);
        if (request.method !== "POST") return response.setHeader("Content-Type", "text/html").end(FORM);
        const accountId = new URLSearchParams(await text(request)).get("user");
        const { params } = await this.#oidc.interactionDetails(request, response);
        const grant = new this.#oidc.Grant({ accountId, clientId: params.client_id });
        grant.addOIDCScope(params.scope);
        const result = accountId in this.people
            ? { login: { accountId }, consent: { grantId: await grant.save() } }
            : { error: "access_denied", error_description: "no such user" };
        return this.#oidc.interactionFinished(request, response, result);
    }
}
