//! From verified claims to a principal: role, namespace, name, owner and groups.
//!
//! Invariant: nobody gets a role that no rule gives, and an e-mail address that does not count
//! matches no rule. A workload gets no owner and no group from its token.

use std::collections::BTreeSet;

use serde_json::{Map, Value};
use types::limits::{CLAIM_BYTES_MAX, CLAIM_GROUPS_MAX};
use types::{Role, glob, name_fault};

use crate::error::{RefusedCaller, SignInError};
use crate::settings::{EmailRule, RoleRule, Settings};

/// The standard claim, and that of Microsoft Entra ID.
const VERIFIED: [&str; 2] = ["email_verified", "xms_edov"];
const GOOGLE: &str = "https://accounts.google.com";
/// How the addresses end that Google itself gives out. Their accounts have no `hd`.
const GOOGLE_ADDRESSES: [&str; 3] = ["@gmail.com", "@googlemail.com", ".gserviceaccount.com"];

/// Somebody whom the provider vouches for and a rule admits.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Principal {
    /// The provider's id for it.
    pub subject: String,
    /// For people to read.
    pub name: String,
    /// Its e-mail address or its rule's `owner_claim` in lower case, or its rule's `owner`.
    pub owner: Option<String>,
    /// The owner comes from its claims.
    pub has_address: bool,
    /// When the provider said all this, in Unix seconds.
    pub issued_at: Option<u64>,
    /// The provider's id for its own session (`sid`), which a logout token may name.
    pub provider_session: Option<String>,
    /// The name of its namespace.
    pub namespace: String,
    /// Its role.
    pub role: Role,
    /// The values of the groups claim, sorted.
    pub groups: Vec<String>,
    /// Why userinfo could not be read. The name and the groups may then be incomplete, and must
    /// not replace those of an earlier sign-in.
    pub userinfo_error: Option<SignInError>,
}

/// How the claims of one issuer become principals.
pub(crate) struct Mapping {
    /// The issuer's key in the configuration, for messages.
    pub(crate) section: String,
    pub(crate) issuer: String,
    pub(crate) roles: Vec<RoleRule>,
    pub(crate) email: EmailRule,
    pub(crate) subjects: Subjects,
}

/// Whom the tokens of an issuer stand for.
pub(crate) enum Subjects {
    /// Their claims give them names, owners and groups.
    People { groups_claim: String },
    /// Names, owners and groups are compared across issuers, so these get none from their claims.
    /// The prefix keeps their names apart.
    Workloads { prefix: String },
}

impl Mapping {
    pub(crate) fn for_people(settings: &Settings) -> Self {
        Self {
            section: "oidc".into(),
            issuer: settings.issuer.clone(),
            roles: settings.roles.clone(),
            email: settings.email,
            subjects: Subjects::People { groups_claim: settings.groups_claim.clone() },
        }
    }

    /// The claims that give roles, owners and groups.
    fn claims(&self) -> impl Iterator<Item = &str> {
        let of_rules = self.roles.iter().flat_map(|rule| rule.when.keys().chain(&rule.owner_claim));
        of_rules.map(String::as_str).chain(self.groups_claim())
    }

    fn groups_claim(&self) -> Option<&str> {
        match &self.subjects {
            Subjects::People { groups_claim } => Some(groups_claim),
            Subjects::Workloads { .. } => None,
        }
    }
}

/// The payload of a token, or a userinfo response.
#[derive(Debug, Clone)]
pub(crate) struct Claims(pub(crate) Map<String, Value>);

impl Claims {
    pub(crate) fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    pub(crate) fn text(&self, name: &str) -> Option<&str> {
        self.0.get(name)?.as_str()
    }

    /// The values of a claim that is one value or a list.
    pub(crate) fn values(&self, path: &str) -> Vec<String> {
        let text = |value: &Value| match value {
            Value::String(text) => Some(text.clone()),
            Value::Bool(_) | Value::Number(_) => Some(value.to_string()),
            _ => None,
        };
        match find(&self.0, path) {
            Some(Value::Array(values)) => values.iter().filter_map(text).collect(),
            // RFC 8693, 4.2.
            Some(Value::String(scopes)) if matches!(path, "scope" | "scp") => {
                scopes.split_whitespace().map(str::to_owned).collect()
            }
            value => value.and_then(text).into_iter().collect(),
        }
    }

    /// Whether a claim that the settings read is missing.
    pub(crate) fn lack_some(&self, mapping: &Mapping) -> bool {
        let mut read = mapping.claims().chain(["name", "email", VERIFIED[0]]);
        read.any(|path| find(&self.0, path).is_none())
    }

    /// Whether no further claim could change which rule applies, or who the owner is.
    pub(crate) fn settle_role_and_owner(&self, mapping: &Mapping) -> bool {
        let is_known = |path: &str| match path {
            "email" if self.has("email") => {
                mapping.email == EmailRule::Trusted || VERIFIED.iter().any(|name| self.has(name))
            }
            _ => find(&self.0, path).is_some(),
        };
        let may_apply = |rule: &&RoleRule| {
            let mut known = rule.when.iter().filter(|(path, _)| is_known(path));
            known.all(|(path, pattern)| self.matches(mapping, path, pattern))
        };
        mapping.roles.iter().find(may_apply).is_none_or(|rule| {
            let knows_owner = match &rule.owner_claim {
                Some(path) => find(&self.0, path).is_some(),
                None => is_known("email"),
            };
            knows_owner && rule.when.keys().all(|path| is_known(path))
        })
    }

    /// Whether an access token without a role shows that its person has none. It does not if the
    /// token lacks a claim that could give one, or if roles depend on the scopes that it was
    /// requested with.
    pub(crate) fn speak_for_the_person(&self, mapping: &Mapping) -> bool {
        let reads_scopes = mapping.claims().any(|path| matches!(path, "scope" | "scp"));
        !reads_scopes && self.settle_role_and_owner(mapping)
    }

    /// Adds the claims of a userinfo response that are missing here.
    pub(crate) fn complete(&mut self, mut more: Self) {
        // That an address is verified says nothing about another one.
        if self.0.get("email") != more.0.get("email") {
            let other = if self.has("email") { &mut more.0 } else { &mut self.0 };
            other.retain(|name, _| !VERIFIED.contains(&name.as_str()));
        }
        for (name, value) in more.0 {
            self.0.entry(name).or_insert(value);
        }
    }

    /// Who this is under the settings.
    pub(crate) fn principal(&self, mapping: &Mapping) -> Result<Principal, SignInError> {
        let subject = self.text("sub").filter(|sub| (1..CLAIM_BYTES_MAX).contains(&sub.len()));
        let subject = subject.map(str::to_owned).ok_or_else(|| {
            SignInError::Invalid("the token's `sub` is empty or longer than 255 bytes".into())
        })?;
        let name = self.name(mapping);
        let issued_at = self.0.get("iat").and_then(Value::as_u64);
        let refusal = |why, has_no_role| {
            let (subject, name) = (subject.clone(), name.clone());
            let caller = RefusedCaller { subject, name, issued_at, has_no_role };
            SignInError::Refused(why, Box::new(caller))
        };
        let unusable = |why| refusal(why, false);
        self.check_overage(mapping, &name).map_err(unusable)?;
        let applies = |rule: &&RoleRule| {
            rule.when.iter().all(|(path, pattern)| self.matches(mapping, path, pattern))
        };
        let rule = mapping.roles.iter().find(applies);
        let rule = rule.ok_or_else(|| refusal(self.unmapped(mapping, &name), true))?;
        let claimed = self.claimed_owner(mapping, rule, &name).map_err(unusable)?;
        let has_address = claimed.is_some();
        let owner = claimed.or_else(|| rule.owner.clone());
        if owner.is_none() && rule.role.may_decide() && mapping.email != EmailRule::Optional {
            return Err(unusable(format!(
                "the identity provider sent no verified e-mail address for {name}, and role {} \
                 needs one, so that nobody approves their own agent or counts twice. Have the \
                 provider verify it, or ask an operator to set the rule's `owner_claim` to a \
                 claim that people cannot change themselves. Other settings have a cost: the \
                 rule's `owner` makes all its people count as one, and `email: optional` lets \
                 them approve their own agents",
                rule.role
            )));
        }
        let groups = mapping.groups_claim().map(|claim| self.groups(claim, &name));
        let groups = groups.transpose().map_err(unusable)?;
        Ok(Principal {
            subject,
            name: rule.name.clone().unwrap_or(name),
            owner,
            has_address,
            issued_at,
            provider_session: self.text("sid").map(str::to_owned),
            namespace: rule.namespace.clone(),
            role: rule.role,
            groups: groups.unwrap_or_default(),
            userinfo_error: None,
        })
    }

    /// As [`Self::principal`], for claims that may be incomplete. A refusal then does not say that
    /// the person has no role.
    pub(crate) fn principal_from_partial(
        &self,
        mapping: &Mapping,
    ) -> Result<Principal, SignInError> {
        self.principal(mapping).map_err(|mut error| {
            if let SignInError::Refused(_, caller) = &mut error {
                caller.has_no_role = false;
            }
            error
        })
    }

    fn name(&self, mapping: &Mapping) -> String {
        let plain = |claim| self.text(claim).map(str::trim).filter(|name| is_plain(name));
        let subject = plain("sub").unwrap_or("unnamed");
        match &mapping.subjects {
            Subjects::Workloads { prefix } => format!("{prefix}/{subject}"),
            Subjects::People { .. } => {
                let name = plain("name").or_else(|| plain("preferred_username")).map(str::to_owned);
                name.or_else(|| self.email(mapping.email)).unwrap_or_else(|| subject.to_owned())
            }
        }
    }

    /// The owner that the claims give.
    fn claimed_owner(
        &self,
        mapping: &Mapping,
        rule: &RoleRule,
        name: &str,
    ) -> Result<Option<String>, String> {
        match (&mapping.subjects, &rule.owner_claim) {
            (Subjects::Workloads { .. }, _) => Ok(None),
            (Subjects::People { .. }, None) => Ok(self.email(mapping.email)),
            (Subjects::People { .. }, Some(path)) => match self.values(path).as_slice() {
                [owner] if is_plain(owner) => Ok(Some(owner.to_ascii_lowercase())),
                _ => Err(format!(
                    "the claim `{path}` of {name} is missing or not one plain value, and the rule \
                     names it as `owner_claim`; ask the identity provider's administrator to set it"
                )),
            },
        }
    }

    /// The e-mail address, if it counts.
    pub(crate) fn email(&self, rule: EmailRule) -> Option<String> {
        let counts = match VERIFIED.iter().find_map(|name| self.0.get(*name)) {
            // Amazon Cognito and Entra ID may send a text.
            Some(verified) => *verified == true || *verified == "true" || *verified == "1",
            None => rule == EmailRule::Trusted,
        };
        let email = self.text("email").filter(|email| counts && is_plain(email))?;
        email.contains('@').then(|| email.to_ascii_lowercase())
    }

    fn matches(&self, mapping: &Mapping, path: &str, pattern: &str) -> bool {
        if path != "email" {
            return self.values(path).iter().any(|value| glob::matches(pattern, value));
        }
        self.email(mapping.email).is_some_and(|email| glob::matches(pattern, &email))
            && !(pattern.contains('*') && self.is_outside_its_domain(mapping))
    }

    /// Anybody who once received mail at an address can keep a private Google account with it.
    /// Only `hd` shows that the domain's organisation manages the account.
    fn is_outside_its_domain(&self, mapping: &Mapping) -> bool {
        let is_foreign = |email: String| !GOOGLE_ADDRESSES.iter().any(|end| email.ends_with(end));
        mapping.issuer == GOOGLE
            && self.text("hd").is_none_or(str::is_empty)
            && self.email(mapping.email).is_some_and(is_foreign)
    }

    /// Refuses claims that were sent as a reference (OpenID Connect Core, 5.6.2), as Microsoft
    /// Entra ID sends more than 200 groups: the caller would lose rights unnoticed.
    fn check_overage(&self, mapping: &Mapping, name: &str) -> Result<(), String> {
        let is_elsewhere = |claim: &str| {
            self.0.get("_claim_names").is_some_and(|names| names.get(claim).is_some())
                || (claim == "groups" && self.has("hasgroups"))
        };
        match mapping.claims().find(|claim| !self.has(claim) && is_elsewhere(claim)) {
            None => Ok(()),
            Some(claim) => Err(format!(
                "the identity provider left the claim `{claim}` of {name} out of the token \
                 (groups overage); have it send only the groups assigned to this application"
            )),
        }
    }

    fn unmapped(&self, mapping: &Mapping, name: &str) -> String {
        let read = mapping.roles.iter().flat_map(|rule| rule.when.keys());
        let state = |path: &String| match find(&self.0, path) {
            _ if path == "email" && self.email(mapping.email).is_none() => {
                "`email` is missing or not verified".into()
            }
            _ if path == "email" && self.is_outside_its_domain(mapping) => {
                "`email` is that of a private Google account, without `hd`, which no pattern with \
                 `*` admits"
                    .into()
            }
            Some(_) => format!("`{path}` does not match"),
            None => format!("`{path}` is missing"),
        };
        let states: Vec<String> = read.collect::<BTreeSet<_>>().into_iter().map(state).collect();
        format!(
            "{name} has no role at this gate; ask the identity provider's administrator for access \
             (no rule of `{}.roles` matches: {})",
            mapping.section,
            states.join(", ")
        )
    }

    fn groups(&self, claim: &str, name: &str) -> Result<Vec<String>, String> {
        let groups: BTreeSet<String> = self.values(claim).into_iter().collect();
        if groups.len() > CLAIM_GROUPS_MAX || groups.iter().any(|one| one.len() > CLAIM_BYTES_MAX) {
            return Err(format!(
                "the claim `{claim}` of {name} has more than {CLAIM_GROUPS_MAX} values, or one of \
                 more than {CLAIM_BYTES_MAX} bytes; have the identity provider filter it"
            ));
        }
        Ok(groups.into_iter().filter(|group| !group.is_empty()).collect())
    }
}

/// A claim by its path. A dot is part of a name, as in a URL, or leads into an object.
fn find<'c>(claims: &'c Map<String, Value>, path: &str) -> Option<&'c Value> {
    claims.get(path).or_else(|| {
        path.rmatch_indices('.')
            .find_map(|(at, _)| find(claims.get(&path[..at])?.as_object()?, &path[at + 1..]))
    })
}

pub(crate) fn is_plain(text: &str) -> bool {
    (1..=CLAIM_BYTES_MAX).contains(&text.len()) && name_fault(text).is_none()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// A unit test, because no mock can have Google's issuer.
    #[test]
    #[rustfmt::skip]
    fn a_pattern_admits_a_google_account_only_if_its_domain_manages_it() {
        let (ann, domain, other) = ("ann@acme.example", "acme.example", "https://id.example");
        let (project, bot) = ("*@p.iam.gserviceaccount.com", "bot@p.iam.gserviceaccount.com");
        let cases = [
            (GOOGLE, json!({"email": "*@acme.example"}), ann,           Some(domain), true),
            (GOOGLE, json!({"email": "*@acme.example"}), ann,           None,         false),
            (GOOGLE, json!({"email": "*@acme.example"}), ann,           Some(""),     false),
            (GOOGLE, json!({"email": ann}),              ann,           None,         true),
            (GOOGLE, json!({"sub": "s1"}),               ann,           None,         true),
            (GOOGLE, json!({"email": "a*@gmail.com"}),   "a@gmail.com", None,         true),
            (GOOGLE, json!({"email": project}),          bot,           None,         true),
            (other,  json!({"email": "*@acme.example"}), ann,           None,         true),
        ];
        for (issuer, when, email, hd, is_admitted) in cases {
            let roles = json!([{"when": when, "role": "reviewer"}]);
            let settings = json!({"issuer": issuer, "client_id": "page", "roles": roles});
            let mapping = Mapping::for_people(&serde_json::from_value(settings).unwrap());
            let mut claims = json!({"sub": "s1", "email": email, "email_verified": true});
            hd.into_iter().for_each(|hd| claims["hd"] = hd.into());
            match Claims(serde_json::from_value(claims).unwrap()).principal(&mapping) {
                Ok(found) => {
                    assert!(is_admitted, "{when} {hd:?}");
                    assert_eq!(found.owner.as_deref(), Some(email));
                }
                Err(why) => {
                    assert!(!is_admitted && why.to_string().contains("`hd`"), "{when}: {why}");
                }
            }
        }
    }
}
