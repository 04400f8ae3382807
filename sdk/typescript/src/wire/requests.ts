// Requests and answers of the gate, which docs/reference/http.md describes.
// Generated from /openapi.json by scripts/wire-types.js. Do not edit.

export type ClaimRequest = components["schemas"]["ClaimRequest"];
export type DecideRequest = components["schemas"]["DecideRequest"];
export type ExecuteRequest = components["schemas"]["ExecuteRequest"];
export type ReportRequest = components["schemas"]["ReportRequest"];
export type ResolveRequest = components["schemas"]["ResolveRequest"];
export type ReviseRequest = components["schemas"]["ReviseRequest"];
export type SubmitRequest = components["schemas"]["SubmitRequest"];

interface components {
    schemas: {
        ClaimRequest: {
            destinations?: string[] | null;
            lease?: string | null;
            restores?: string[] | null;
            wait?: string | null;
        };
        DecideRequest: {
            decided_at?: string | null;
            digest?: string | null;
            nonce?: string | null;
            on_behalf_of_principal?: string | null;
            reason?: string | null;
            repeat?: boolean | null;
            request_changes?: boolean | null;
        };
        ExecuteRequest: {
            lease?: string | null;
            mode?: string | null;
        };
        KeptStates: {
            after: unknown;
            before: unknown;
            function: string;
        };
        ReportRequest: {
            effect?: string | null;
            executed_at?: string | null;
            result?: Record<string, unknown>;
            status: string;
            undo?: components["schemas"]["KeptStates"] | null;
        };
        ResolveRequest: {
            effect?: string | null;
            outcome: string;
            reason: string;
        };
        ReviseRequest: {
            digest?: string | null;
            dry_run?: boolean | null;
            payload: unknown;
            reason?: string | null;
            record_count?: number | null;
        };
        SubmitRequest: {
            action?: string | null;
            context?: Record<string, unknown>;
            estimated_value_usd?: number;
            expires_in?: string | null;
            idempotency_key?: string | null;
            join?: boolean | null;
            metadata?: Record<string, unknown>;
            on_behalf_of?: string | null;
            on_behalf_of_verified?: boolean | null;
            payload?: unknown;
            policy?: string | null;
            profile?: string | null;
            record_count?: number | null;
            request_key?: string | null;
            resource?: string | null;
            run?: string | null;
            sensitivity_tags?: string[] | null;
            trigger?: string | null;
        };
    };
    responses: never;
    parameters: never;
    requestBodies: never;
    headers: never;
    pathItems: never;
}
