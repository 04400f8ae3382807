//! The API's enums know the ledger's names, which the service converts as text.

#[test]
fn every_phase_and_role_has_a_variant() {
    for phase in types::Phase::ALL {
        assert!(!matches!(api::Phase::from(phase.name()), api::Phase::Other(_)), "{phase:?}");
        assert!(!matches!(api::Status::from(phase.status()), api::Status::Other(_)), "{phase:?}");
    }
    for role in types::Role::ALL {
        assert!(!matches!(api::Role::from(role.name()), api::Role::Other(_)), "{role:?}");
    }
}
