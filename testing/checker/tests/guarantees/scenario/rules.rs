//! Policies as data. The model interprets them directly, and the gate gets them as YAML.

use super::{Amount, Demand, Request, Resource, Source};

/// The intents that [`Rule::RateLimit`] allows an agent in an hour.
pub(crate) const RATE_LIMIT: usize = 3;

#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Policy {
    pub(crate) gates: Vec<Gate>,
    /// What the look-up of the account pins.
    pub(crate) pin: Option<Field>,
    /// Whether that look-up has `retry_for`.
    pub(crate) retries: bool,
    /// Whether expressions use `record`, and so read every record instead of only the first.
    pub(crate) is_per_record: bool,
    pub(crate) declarations: Declarations,
    /// Whether declared payloads have a schema, by which an amount must be a number.
    pub(crate) has_schema: bool,
    /// Whether the declared amount is twice that of the first record.
    pub(crate) doubles_amounts: bool,
    /// Whether every gate has `trigger: write`.
    pub(crate) lists_triggers: bool,
    /// Whether conditions read the account from a mandate's `before`, and not from a look-up.
    pub(crate) reads_before: bool,
}

/// What a policy declares about its resources.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) enum Declarations {
    #[default]
    Nothing,
    /// All have an amount and a subject, which the rules use instead of fields.
    Meanings,
    /// The list claims to be complete, and lacks this resource.
    AllBut(Resource),
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Gate {
    pub(crate) id: usize,
    /// `None` matches every resource.
    pub(crate) resource: Option<Resource>,
    pub(crate) when: Option<Condition>,
    pub(crate) is_shadow: bool,
    /// It has a new name and states the former one, which must make no difference.
    pub(crate) is_renamed: bool,
    /// Whether it has `visible_to: [finance]`.
    pub(crate) is_restricted: bool,
    /// At most one rule for each [key](Rule::key), so that a reason identifies its rule.
    pub(crate) rules: Vec<Rule>,
    pub(crate) own_approvers: Option<OwnApprovers>,
}

/// The `approvers` of one rule of a gate. They are left out while that rule cannot have any.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct OwnApprovers {
    pub(crate) key: &'static str,
    pub(crate) who: Approvers,
}

/// A part of the looked-up account.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Field {
    Balance,
    Payee,
    Manager,
    All,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Condition {
    AmountOver(u32),
    /// The same with `decimal()`, which also reads text.
    DecimalOver(u32),
    AmountOverBalance,
    BalanceOver(u32),
    PayeeIs(usize),
    /// `AmountOver` with an exemption for rollbacks.
    UnlessRollback(u32),
    /// The amount is higher than the one that it replaces in a mandate.
    AmountRises,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Rule {
    HoldAlways,
    HoldAllWeek,
    HoldWhen(Condition),
    /// The same with `owner_may_confirm`.
    ConfirmWhen(Condition),
    HoldManyRecords,
    AllowFewRecords,
    HoldOrgWide,
    HoldPlaceholders,
    HoldClearing,
    HoldDoubling,
    BlockWhen(Condition),
    BlockAmountOver(u32),
    BlockTerms,
    BlockCardNumbers,
    BlockOutsiders,
    OnlyResource(Resource),
    RateLimit,
    /// One intent for each account and window.
    Dedup,
    Budget(Budget),
    RequireEarlier(Order),
    HoldAfter(Order),
    Approvers(Approvers),
    ExcludeRevisers,
    RequireDigest,
    ExpiresSoon,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Budget {
    pub(crate) measure: Measure,
    pub(crate) per: Per,
    /// `None` stands for the looked-up balance.
    pub(crate) max: Option<u32>,
    pub(crate) blocks: bool,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Measure {
    Intents,
    Sum,
    DistinctAccounts,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Per {
    Everybody,
    Account,
    Payee,
}

/// An order rule, which looks for earlier intents on the same account.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Order {
    pub(crate) resource: Resource,
    pub(crate) blocks: bool,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Approvers {
    AnyTwo,
    Finance,
    FinanceOrLaterSecurity,
    FinanceAndSecurity,
    From(Source, Demand),
}

/// A change to one gate.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Edit {
    /// Adds the rule, or replaces the one with the same key.
    Put(Rule),
    Remove(Rule),
    SetWhen(Option<Condition>),
    SetApprovers(Option<OwnApprovers>),
    ToggleShadow,
    ToggleRestriction,
    Rename,
    /// This and the following change the whole policy.
    ToggleSchema,
    ToggleDoubling,
    /// Leaves another resource out of a list that claims to be complete.
    Undeclare(Resource),
}

impl Policy {
    pub(crate) fn declares(&self, resource: Resource) -> bool {
        ![Declarations::Nothing, Declarations::AllBut(resource)].contains(&self.declarations)
    }

    /// Whether both have the same declarations.
    pub(crate) fn declares_like(&self, other: &Self) -> bool {
        let declared = |of: &Self| {
            let has_any = of.declarations != Declarations::Nothing;
            (of.declarations, has_any && of.has_schema, of.has_meanings() && of.doubles_amounts)
        };
        declared(self) == declared(other)
    }

    /// The gates that match a resource, including those in shadow mode.
    pub(crate) fn matching(&self, resource: Resource) -> impl Iterator<Item = &Gate> {
        self.gates.iter().filter(move |gate| gate.resource.is_none_or(|own| own == resource))
    }

    pub(crate) fn enforced(&self, resource: Resource) -> impl Iterator<Item = &Gate> {
        self.matching(resource).filter(|gate| !gate.is_shadow)
    }

    pub(crate) fn edited(&self, id: usize, edit: Edit) -> Self {
        let mut policy = self.clone();
        policy.has_schema ^= edit == Edit::ToggleSchema;
        policy.doubles_amounts ^= edit == Edit::ToggleDoubling;
        if let (Edit::Undeclare(new), Declarations::AllBut(old)) = (edit, &mut policy.declarations)
        {
            *old = new;
        }
        policy.gates.iter_mut().filter(|gate| gate.id == id).for_each(|gate| gate.edit(edit));
        policy.gates.retain(|gate| !gate.rules.is_empty());
        policy.for_before()
    }

    /// Only mandates have a `before`. A policy that reads it declares no look-up for them.
    pub(crate) fn for_before(mut self) -> Self {
        if !self.reads_before {
            return self;
        }
        (self.pin, self.retries, self.has_schema) = (None, false, false);
        for gate in &mut self.gates {
            gate.resource = Some(Resource::Mandate);
            for rule in &mut gate.rules {
                if let Rule::Budget(Budget { per, max, .. }) = rule {
                    *per = if *per == Per::Payee { Per::Account } else { *per };
                    max.get_or_insert(120);
                }
                if let Rule::Approvers(Approvers::From(source, _)) = rule {
                    *source = Source::Table;
                }
            }
        }
        self
    }

    pub(crate) fn has_meanings(&self) -> bool {
        self.declarations == Declarations::Meanings
    }

    /// The amounts that an expression on the fields of records reads.
    pub(crate) fn amounts(
        &self,
        request: &Request,
    ) -> impl Iterator<Item = Option<Amount>> + use<> {
        request.amounts().take(if self.is_per_record { 2 } else { 1 })
    }

    /// The amounts as numbers. With meanings there is only the declared one.
    pub(crate) fn decimals(&self, request: &Request) -> Vec<Option<u32>> {
        let values = self.amounts(request).map(|amount| amount.map(Amount::value));
        if !self.has_meanings() {
            return values.collect();
        }
        let factor = if self.doubles_amounts { 2 } else { 1 };
        values.take(1).map(|value| Some(value? * factor)).collect()
    }
}

impl Gate {
    pub(crate) fn approvers_of(&self, rule: Rule) -> Option<Approvers> {
        let own = self.own_approvers.filter(|own| own.key == rule.key());
        own.filter(|_| rule.can_have_approvers()).map(|own| own.who)
    }

    pub(crate) fn edit(&mut self, edit: Edit) {
        match edit {
            Edit::Put(rule) => match self.rules.iter_mut().find(|old| old.key() == rule.key()) {
                Some(old) => *old = rule,
                None => self.rules.push(rule),
            },
            Edit::Remove(rule) => self.rules.retain(|old| *old != rule),
            Edit::SetWhen(when) => self.when = when,
            Edit::SetApprovers(own) => self.own_approvers = own,
            Edit::ToggleShadow => self.is_shadow ^= true,
            Edit::ToggleRestriction => self.is_restricted ^= true,
            Edit::ToggleSchema | Edit::ToggleDoubling | Edit::Undeclare(_) => {}
            Edit::Rename => self.is_renamed ^= true,
        }
    }
}

impl Condition {
    pub(crate) fn looks_up(self) -> Option<Field> {
        match self {
            Self::AmountOver(_)
            | Self::DecimalOver(_)
            | Self::UnlessRollback(_)
            | Self::AmountRises => None,
            Self::AmountOverBalance | Self::BalanceOver(_) => Some(Field::Balance),
            Self::PayeeIs(_) => Some(Field::Payee),
        }
    }
}

impl Rule {
    /// The rule's name in a policy file and in a reason.
    pub(crate) fn key(self) -> &'static str {
        match self {
            Self::HoldAlways => "require_approval",
            Self::HoldAllWeek => "hold_during",
            Self::HoldWhen(_) | Self::ConfirmWhen(_) => "require_approval_when",
            Self::HoldManyRecords => "require_approval_over",
            Self::AllowFewRecords => "auto_approve_under",
            Self::HoldOrgWide => "require_approval_for",
            Self::HoldPlaceholders => "require_approval_if_template_error",
            Self::HoldClearing => "require_approval_if_clears",
            Self::HoldDoubling => "require_approval_if_changes_over",
            Self::BlockWhen(_) => "block_when",
            Self::BlockAmountOver(_) => "field_checks",
            Self::BlockTerms => "block_if_terms",
            Self::BlockCardNumbers => "block_if_pii",
            Self::BlockOutsiders => "allowed_recipients",
            Self::OnlyResource(_) => "destinations",
            Self::RateLimit => "rate_limits",
            Self::Dedup => "idempotency_key",
            Self::Budget(_) => "budgets",
            Self::RequireEarlier(_) => "require_earlier",
            Self::HoldAfter(_) => "hold_after",
            Self::Approvers(_) => "require_approvals",
            Self::ExcludeRevisers => "reviser_may_approve",
            Self::RequireDigest => "require_digest",
            Self::ExpiresSoon => "expires_after",
        }
    }

    pub(crate) fn blocks(self) -> bool {
        match self {
            Self::BlockWhen(_)
            | Self::BlockAmountOver(_)
            | Self::BlockTerms
            | Self::BlockCardNumbers
            | Self::BlockOutsiders
            | Self::OnlyResource(_)
            | Self::RateLimit => true,
            Self::Budget(budget) => budget.blocks,
            Self::RequireEarlier(order) | Self::HoldAfter(order) => order.blocks,
            _ => false,
        }
    }

    pub(crate) fn can_have_approvers(self) -> bool {
        !self.blocks()
            && !matches!(
                self,
                Self::ConfirmWhen(_)
                    | Self::Dedup
                    | Self::Approvers(_)
                    | Self::ExcludeRevisers
                    | Self::RequireDigest
                    | Self::ExpiresSoon
            )
    }

    pub(crate) fn looks_up(self) -> Vec<Field> {
        match self {
            Self::HoldWhen(test) | Self::ConfirmWhen(test) | Self::BlockWhen(test) => {
                Vec::from_iter(test.looks_up())
            }
            Self::Approvers(Approvers::From(Source::Lookup, _)) => vec![Field::Manager],
            Self::Budget(Budget { per, max, .. }) => {
                let payee = (per == Per::Payee).then_some(Field::Payee);
                payee.into_iter().chain(max.is_none().then_some(Field::Balance)).collect()
            }
            _ => Vec::new(),
        }
    }
}
