// Requests and answers of the gate, which docs/reference/http.md describes.
// Generated from /openapi.json by scripts/wire-types.js. Do not edit.

export type AuditEntry = components["schemas"]["AuditEntry"];
export type Change = components["schemas"]["Change"];

interface components {
    schemas: {
        AuditEntry: {
            actor: string | null;
            actor_id: string | null;
            agent?: string;
            agent_id?: string;
            approver_ids?: string[];
            created_at: string;
            event_type: string;
            index: number;
            intent_id: string | null;
            leaf: string;
            metadata: Record<string, unknown>;
            names?: {
                [key: string]: string;
            };
            namespace: number;
            node_id?: number;
            preview_number?: number;
            previous?: Record<string, unknown>;
            reason: string | null;
            record_count?: number;
            redacted?: components["schemas"]["Redaction"];
            resource?: string;
            revision?: number;
            sequence: number;
            submitted_at?: string;
            submitted_from?: string;
            submitted_with?: string;
            title?: string;
            trace_id?: string;
        };
        Change: {
            at: string;
            event: string;
            index: number;
            intent_id: string;
            phase: string;
            sequence: number;
            status: string;
        };
        Redaction: {
            at: string;
            by: string | null;
            index: number;
        };
    };
    responses: never;
    parameters: never;
    requestBodies: never;
    headers: never;
    pathItems: never;
}
