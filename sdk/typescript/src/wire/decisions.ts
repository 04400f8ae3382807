// Requests and answers of the gate, which docs/reference/http.md describes.
// Generated from /openapi.json by scripts/wire-types.js. Do not edit.

export type Simulation = components["schemas"]["Simulation"];
export type SubmitAnswer = components["schemas"]["SubmitAnswer"];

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
        Diagnostic: {
            column: number;
            file: string;
            line: number;
            message: string;
            nearest: string | null;
        };
        EqualIntent: {
            id: string;
            phase: string;
            status: string;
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
        FieldWarning: {
            field: string;
            message: string;
        };
        Hit: {
            excerpt: string;
            path: string;
        };
        InclusionProof: {
            checkpoint?: string;
            leaf: number;
            leaf_hash: string;
            proof: string[];
            root: string;
            size: number;
        };
        NamedApproval: {
            count: number;
            fallback: boolean;
            groups: string[];
            label: string;
            people: components["schemas"]["PersonRef"][];
        };
        PersonRef: {
            agent_id: string;
            name: string | null;
        };
        Reason: {
            evaluation_failed?: boolean;
            file: string | null;
            gate?: string;
            hits: components["schemas"]["Hit"][];
            hits_total: number;
            line: number | null;
            message: string;
            outcome: string;
            policy?: string;
            rule: string;
        };
        Redaction: {
            at: string;
            by: string | null;
            index: number;
        };
        RejectedBefore: {
            at: string;
            by: string | null;
            by_name: string;
            changes_requested: boolean;
            intent: string;
            reason: string | null;
        };
        SimulatedExecution: {
            execute: string | null;
            kind: string;
        };
        Simulation: {
            block_reason: string | null;
            carried_out: components["schemas"]["SimulatedExecution"] | null;
            counted: string | null;
            covered: boolean;
            named_approvals?: components["schemas"]["NamedApproval"][];
            not_consulted: string[];
            note: string;
            outcome: string;
            owner_may_confirm?: boolean;
            phase: string;
            policy_digest: string;
            policy_version: number | null;
            reason_detail: string | null;
            reasons: components["schemas"]["Reason"][];
            record_count: number | null;
            required_approvals: number;
            risk_level: string;
            risk_score: number;
            status: string;
            stored: boolean;
            warnings: components["schemas"]["Diagnostic"][];
            windows_it_would_open: number;
        };
        SubmitAnswer: {
            approval_digest: string;
            audit_leaf?: number;
            audit_proof?: components["schemas"]["InclusionProof"] | null;
            block_reason?: string | null;
            created_at?: string;
            equal_intents?: components["schemas"]["EqualIntent"][];
            expires_at: string;
            frozen_by?: string;
            held_back: string | null;
            intent_id: string;
            joined?: boolean;
            message?: string;
            message_id?: string;
            order?: components["schemas"]["ClaimedOrder"];
            owner_may_confirm?: boolean;
            phase: string;
            policy_version?: number;
            profile?: string | null;
            profileSummary?: string | null;
            rate_limit_ends_at?: string;
            reason_code?: string;
            reason_detail?: string | null;
            reasons?: components["schemas"]["Reason"][];
            record_count?: number | null;
            redacted?: components["schemas"]["Redaction"];
            rejected_before?: components["schemas"]["RejectedBefore"];
            required_approvals: number;
            resource?: string;
            revision: number;
            risk_factors?: string[];
            risk_level?: string;
            risk_score?: number;
            runs_on_approval?: boolean;
            standingApprovalId?: string | null;
            status: string;
            too_few_approvers?: components["schemas"]["TooFewApprovers"];
            trigger?: string | null;
            undone_by?: string;
            waiting_for?: components["schemas"]["WaitingFor"];
            warnings?: components["schemas"]["FieldWarning"][];
        };
        TooFewApprovers: {
            needed: number;
            possible: number;
        };
        WaitingFor: {
            approvers?: string[];
            cause?: string;
            kind: string;
            message: string;
        };
    };
    responses: never;
    parameters: never;
    requestBodies: never;
    headers: never;
    pathItems: never;
}
