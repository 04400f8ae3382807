// Requests and answers of the gate, which docs/reference/http.md describes.
// Generated from /openapi.json by scripts/wire-types.js. Do not edit.

export type Intent = components["schemas"]["Intent"];
export type Reason = components["schemas"]["Reason"];

interface components {
    schemas: {
        ApprovalProgress: {
            approved: number;
            may_approve: boolean;
            may_confirm?: boolean;
            needs: components["schemas"]["GroupProgress"][];
            on_behalf_of: components["schemas"]["PersonRef"][];
            required: number;
            reviser_may_approve: boolean;
            you_approved: boolean;
        };
        AuditEvent: {
            actor: string;
            created_at: string;
            event_type: string;
            id: string;
            index: number;
            metadata: components["schemas"]["EventDetails"];
            proposal_id: string;
            sequence: number;
        };
        Budget: {
            asked: string | null;
            budget: string;
            exceeded: boolean;
            file: string;
            gate: string;
            key: string | null;
            line: number;
            max: string | null;
            outcome: string;
            room_at: string | null;
            sum?: string | null;
            unit: string | null;
            used: string;
            window: string;
        };
        CarriedOutBy: {
            execute: string | null;
            from?: string;
            kind: string;
            method: string | null;
            name: string;
            partial_failure: string | null;
            promise: string;
            url: string | null;
        };
        Decided: {
            agent_name: string | null;
            at: string;
            by: string | null;
            changes_requested?: boolean;
            channel?: string | null;
            factor: string | null;
            key_id?: string | null;
            name: string;
            named_digest?: boolean | null;
            reason: string | null;
        };
        DeclaredAmount: {
            currency: string;
            fields: string[];
            value: string;
        };
        EqualIntent: {
            id: string;
            phase: string;
            status: string;
        };
        EventDetails: {
            approval_digest?: string | null;
            approver?: string;
            attempt?: number;
            attempts?: number;
            auto?: boolean;
            channel?: string | null;
            deliveryId?: string;
            destination?: string;
            earlier_attempts?: string;
            effect?: string | null;
            error?: string | null;
            event?: string;
            executionId?: string;
            expires_at?: string;
            fence?: number;
            gate?: string | null;
            issued_to?: string | null;
            mode?: string;
            next?: string;
            on_behalf_of?: string | null;
            on_no_response?: string;
            outcome?: string | null;
            policy?: string | null;
            policy_version?: number;
            previous?: string;
            reason?: string | null;
            redacted?: components["schemas"]["Redaction"];
            rejector?: string;
            required?: number;
            result?: unknown;
            rollback?: string;
            rule?: string;
            said?: string;
            trigger?: string | null;
            votedBy?: string[];
            votes?: number;
            webhookId?: string;
        } & {
            [key: string]: unknown;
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
        GroupProgress: {
            approved: number;
            count: number;
            escalates_at: string | null;
            escalates_to: string | null;
            group: string;
            named?: components["schemas"]["NamedApprovers"];
        };
        Hit: {
            excerpt: string;
            path: string;
        };
        Intent: {
            action: string;
            approval?: components["schemas"]["ApprovalProgress"];
            approval_digest: string;
            approval_evidence: components["schemas"]["Evidence"] | null;
            approval_link_expires_at: components["schemas"]["LinkTime"] | null;
            approval_link_used_at: components["schemas"]["LinkTime"] | null;
            approved_at: string | null;
            attempts: number;
            audit_next: number | null;
            auditTrail: components["schemas"]["AuditEvent"][];
            block_reason: string | null;
            budgets?: components["schemas"]["Budget"][];
            carried_out_by: components["schemas"]["CarriedOutBy"] | null;
            changed_at: string;
            changes_requested?: boolean;
            context: unknown;
            counted?: string;
            created_at: string;
            decided: components["schemas"]["Decided"] | null;
            effect: string | null;
            equal_intents: components["schemas"]["EqualIntent"][];
            estimated_records: number | null;
            estimated_value_usd: number | null;
            execution_id: string | null;
            expires_at: string;
            frozen_by: string | null;
            has_approval_link: boolean;
            held_back: string | null;
            id: string;
            idempotency_key: string | null;
            is_coverable: boolean;
            is_destructive: boolean;
            is_run_coverable?: boolean | null;
            judged_at?: string | null;
            key_fields: components["schemas"]["KeyField"][];
            lookups?: components["schemas"]["Lookups"] | null;
            lookups_before_run?: components["schemas"]["Lookups"] | null;
            may_request_changes: boolean;
            message_id: string;
            metadata: unknown;
            more_fields: number | null;
            on_behalf_of: string | null;
            on_behalf_of_verified?: boolean;
            owner_may_confirm?: boolean;
            pause_reason?: string;
            paused_halfway?: boolean;
            payload: unknown;
            payload_hash: string | null;
            payload_path: string | null;
            payload_type: string | null;
            phase: string;
            policy_id: string | null;
            policy_version: number;
            preview: components["schemas"]["Preview"] | null;
            profile: string | null;
            profile_fields_hash: string | null;
            profile_id: string | null;
            profileSummary: string | null;
            reason_code: string;
            reason_detail: string | null;
            reason_sentences?: string[];
            reasons: components["schemas"]["Reason"][];
            record_count: number | null;
            redacted?: components["schemas"]["Redaction"];
            rejected_before?: components["schemas"]["RejectedBefore"];
            required_approvals: number;
            resource: string;
            revised: components["schemas"]["PayloadChanges"] | null;
            revision: number;
            risk_level: string;
            risk_score: number;
            rollback_result?: components["schemas"]["RollbackResult"];
            rolled_back_by: string | null;
            run?: string;
            runs_on_approval?: boolean;
            runs_on_request?: boolean;
            sender_agent_id: string;
            sensitivity_tags: string;
            shadow?: components["schemas"]["ShadowDecision"];
            standing_approval_id: string | null;
            status: string;
            title: string;
            too_few_approvers?: components["schemas"]["TooFewApprovers"];
            traceparent?: string;
            trigger: string | null;
            undoes: string | null;
            undone_by?: string;
            view: components["schemas"]["PayloadView"];
            void_votes: components["schemas"]["Vote"][];
            votes: components["schemas"]["Vote"][];
            waiting_for?: components["schemas"]["WaitingFor"];
            why_not: string | null;
            you_may_approve: boolean;
        };
        KeyField: {
            name: string;
            omitted_characters?: number;
            value: string;
        };
        LinkTime: string | number;
        Lookup: {
            bound?: string[];
            destination: string;
            error: string | null;
            keys: string[];
            name: string;
            status: string;
            value: unknown;
        };
        Lookups: {
            answers: components["schemas"]["Lookup"][];
            digest: string;
            leaf: number;
            now: string | null;
            previous?: components["schemas"]["Lookup"][];
            read_at: string;
        };
        Mark: {
            end: number;
            kind: string;
            start: number;
        };
        NamedApprovers: {
            fallback: boolean;
            groups: string[];
            people: components["schemas"]["PersonRef"][];
        };
        PayloadChange: {
            after: string | null;
            before: string | null;
            path: string;
        };
        PayloadChanges: {
            changes: components["schemas"]["PayloadChange"][];
            changes_total: number;
        };
        PayloadView: {
            amount?: components["schemas"]["DeclaredAmount"];
            kind: string;
            marks: components["schemas"]["Mark"][];
            parts: {
                [key: string]: string;
            };
            subjects?: {
                [key: string]: string;
            };
        };
        PersonRef: {
            agent_id: string;
            name: string | null;
        };
        Preview: {
            counts: components["schemas"]["PreviewCounts"] | null;
            error: string | null;
            read_at: string | null;
            state: string;
        };
        PreviewCounts: {
            changed_fields: number;
            changed_records: number;
            cleared_fields: number;
            incomplete?: boolean;
            records: number;
            unknown_records: number;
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
        RollbackResult: {
            left: components["schemas"]["UnrestoredRecord"][];
            records: number;
            restored: number;
            side_effects?: components["schemas"]["SideEffect"][];
        };
        ShadowDecision: {
            outcome: string;
            reasons: components["schemas"]["Reason"][];
        };
        SideEffect: {
            deleted: number;
            inserted: number;
            table: string;
            updated: number;
        };
        TooFewApprovers: {
            needed: number;
            possible: number;
        };
        UnrestoredRecord: {
            fields: string[];
            reason: string;
            record: string;
            state: string;
        };
        Vote: {
            agent_id: string;
            agent_name: string;
            at: string;
            channel: string | null;
            confirmation?: boolean;
            factor: string;
            key_id: string | null;
            name: string;
            named_digest: boolean | null;
            on_behalf_of: components["schemas"]["PersonRef"] | null;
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
