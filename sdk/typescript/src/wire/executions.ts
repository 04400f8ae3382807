// Requests and answers of the gate, which docs/reference/http.md describes.
// Generated from /openapi.json by scripts/wire-types.js. Do not edit.

export type ClaimedOrder = components["schemas"]["ClaimedOrder"];
export type Order = components["schemas"]["Order"];

interface components {
    schemas: {
        ClaimedOrder: {
            action: string;
            approval_evidence: components["schemas"]["Evidence"] | null;
            attempt: number;
            destination: string;
            executed_at: string | null;
            execution_id: string;
            execution_token: string | null;
            expires_at: string;
            fence: number;
            intent_id: string;
            issued_at: string;
            lease_expires_at: string | null;
            metadata: unknown;
            mode: string;
            payload: unknown;
            payload_hash: string | null;
            payload_ref: string;
            record_count: number | null;
            redacted?: components["schemas"]["Redaction"];
            resource: string;
            result: Record<string, unknown> | null;
            revision: number;
            run_by: string;
            status: string;
            target_key?: string;
            traceparent?: string;
            undo_function?: string;
        };
        Evidence: {
            approved_intent_hash: string;
            consumed_at: string | null;
            decided_at: string;
            decision: string;
            factor: string;
            interaction_id: string;
            proof: components["schemas"]["EvidenceProof"];
            protocol: string;
            request_jws: string | null;
            responds_to: string;
            response_jws: string;
        };
        EvidenceDelegation: {
            delegate_agent_id: string;
            delegation_id: string;
            principal_id: string;
        };
        EvidenceProfile: {
            fields_hash: string | null;
            id: string;
        };
        EvidenceProof: {
            actor: string;
            confirmation?: boolean;
            delegation: components["schemas"]["EvidenceDelegation"] | null;
            profile: components["schemas"]["EvidenceProfile"] | null;
            voted_by: string[] | null;
        };
        Order: {
            action: string;
            approval_evidence: components["schemas"]["Evidence"] | null;
            attempt: number;
            destination: string;
            executed_at: string | null;
            execution_id: string;
            execution_token: string | null;
            expires_at: string;
            fence: number;
            intent_id: string;
            issued_at: string;
            lease_expires_at: string | null;
            mode: string;
            payload_hash: string | null;
            payload_ref: string;
            redacted?: components["schemas"]["Redaction"];
            result: Record<string, unknown> | null;
            run_by: string;
            status: string;
            target_key?: string;
            traceparent?: string;
            undo_function?: string;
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
