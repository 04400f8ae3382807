//! The bank's records, and the requests that agents make to change them.

use super::{Field, Name, Names, Reviewer};

/// The `recordCount` of a request with [`Extra::ManyRecords`].
pub(crate) const MANY_RECORDS: usize = 50;

/// The three resources differ in who makes the write.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Resource {
    /// The agent or a worker takes the amount from the account's balance. It is a guarded call,
    /// so only a worker with its function can roll it back.
    Payout,
    /// The executor does the same, for one intent of an account at a time (`order_by`).
    Debit,
    /// The executor overwrites the mandate, also one at a time, with previews and rollbacks.
    Mandate,
}

/// An amount in the right or in the wrong type.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Amount {
    Number(u32),
    Text(u32),
}

impl Amount {
    pub(crate) fn value(self) -> u32 {
        let (Self::Number(value) | Self::Text(value)) = self;
        value
    }
}

/// Free text. Each kind except the first breaks one rule on content.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Note {
    Plain,
    Empty,
    Placeholder,
    BlockedTerm,
    CardNumber,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Recipient {
    Colleague,
    Outsider,
}

/// The fields of a payload's first record, or of a mandate. Any of them can be missing.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Fields {
    pub(crate) amount: Option<Amount>,
    pub(crate) note: Option<Note>,
    pub(crate) to: Option<Recipient>,
}

impl Fields {
    pub(crate) const PLAIN: Self = Self {
        amount: Some(Amount::Number(60)),
        note: Some(Note::Plain),
        to: Some(Recipient::Colleague),
    };

    /// The values that a write would replace.
    pub(crate) fn replaced_by(self, write: Self) -> Self {
        Self {
            amount: write.amount.and(self.amount),
            note: write.note.and(self.note),
            to: write.to.and(self.to),
        }
    }

    /// The values after a write.
    pub(crate) fn after(self, write: Self) -> Self {
        Self {
            amount: write.amount.or(self.amount),
            note: write.note.or(self.note),
            to: write.to.or(self.to),
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Request {
    pub(crate) agent: usize,
    pub(crate) resource: Resource,
    pub(crate) account: usize,
    pub(crate) fields: Fields,
    pub(crate) extra: Option<Extra>,
    /// The amount of a second, plain record for the same account. A mandate has none.
    pub(crate) second: Option<u32>,
    /// The run that its agent names.
    pub(crate) run: Option<u8>,
}

/// What a request says besides its new values.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Extra {
    /// Its `recordCount` is above the limits on records.
    ManyRecords,
    /// Its `metadata.scope` is `org_wide`.
    OrgWide,
    /// It has an `idempotency_key`, which is always the same one.
    Key,
    /// Its trigger is not `write`.
    OtherTrigger,
    /// Its record has a `before` with an account that does not exist.
    FalseBefore,
    /// It rolls back a write of these values.
    Undoes(Fields),
    /// It rolls back this payout, and has the same values, count and scope.
    Restores { call: Name, has_many_records: bool, is_org_wide: bool },
}

impl Request {
    /// The rollback of this request, which is the payout with the given name.
    pub(crate) fn rollback_of(self, call: Name) -> Self {
        let (has_many_records, is_org_wide) = (self.has_many_records(), self.is_org_wide());
        Self { extra: Some(Extra::Restores { call, has_many_records, is_org_wide }), ..self }
    }

    /// The same request for another resource.
    pub(crate) fn sent_to(self, resource: Resource) -> Self {
        Self { resource, second: self.second.filter(|_| resource != Resource::Mandate), ..self }
    }

    /// Whether one repeats the other, which it may do in another run.
    pub(crate) fn is_same_call(self, other: Self) -> bool {
        Self { run: other.run, ..self } == other
    }

    /// The larger of its `recordCount` and the number of its records.
    pub(crate) fn records(&self) -> usize {
        if self.has_many_records() { MANY_RECORDS } else { self.amounts().count() }
    }

    /// The amount of each record.
    pub(crate) fn amounts(&self) -> impl Iterator<Item = Option<Amount>> + use<> {
        [self.fields.amount].into_iter().chain(self.second.map(|value| Some(Amount::Number(value))))
    }

    pub(crate) fn has_other_trigger(&self) -> bool {
        self.extra == Some(Extra::OtherTrigger)
    }

    pub(crate) fn has_many_records(&self) -> bool {
        matches!(
            self.extra,
            Some(Extra::ManyRecords | Extra::Restores { has_many_records: true, .. })
        )
    }

    pub(crate) fn is_org_wide(&self) -> bool {
        matches!(self.extra, Some(Extra::OrgWide | Extra::Restores { is_org_wide: true, .. }))
    }

    pub(crate) fn is_rollback(&self) -> bool {
        matches!(self.extra, Some(Extra::Undoes(_) | Extra::Restores { .. }))
    }

    pub(crate) fn restores(&self) -> Option<Name> {
        match self.extra {
            Some(Extra::Restores { call, .. }) => Some(call),
            _ => None,
        }
    }

    pub(crate) fn undoes(&self) -> Option<Fields> {
        match self.extra {
            Some(Extra::Undoes(written)) => Some(written),
            _ => None,
        }
    }
}

/// What a look-up finds out about an account.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Account {
    pub(crate) balance: Amount,
    pub(crate) payee: usize,
    pub(crate) manager: Names,
    /// No rule reads this timestamp.
    pub(crate) updated_at: u32,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Lookup {
    Found(Account),
    NotFound,
    Failed,
}

impl Lookup {
    pub(crate) fn differs_in(self, other: Self, field: Field) -> bool {
        match (self.account().zip(other.account()), field) {
            (Some((own, other)), Field::Balance) => own.balance != other.balance,
            (Some((own, other)), Field::Payee) => own.payee != other.payee,
            (Some((own, other)), Field::Manager) => own.manager != other.manager,
            _ => self != other,
        }
    }

    pub(crate) fn account(self) -> Option<Account> {
        match self {
            Self::Found(account) => Some(account),
            Self::NotFound | Self::Failed => None,
        }
    }
}

/// The target of all look-ups, previews and writes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Bank {
    pub(crate) accounts: [Account; 2],
    pub(crate) mandates: [Fields; 2],
    pub(crate) is_closed: [bool; 2],
    pub(crate) is_down: bool,
    /// A restored cluster makes no look-ups until it takes over.
    pub(crate) is_cut_off: bool,
}

/// A change at the bank that does not go through the gate.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum BankChange {
    Balance(Amount),
    Payee,
    Manager(Names),
    Timestamp,
    Mandate(Fields),
    CloseOrReopen,
    FailOrRecover,
}

impl Default for Bank {
    fn default() -> Self {
        let account = |manager| Account {
            balance: Amount::Number(100),
            payee: 0,
            manager: Names::One(manager),
            updated_at: 0,
        };
        Self {
            accounts: [Reviewer::Cat, Reviewer::Ann].map(account),
            mandates: [Fields { amount: Some(Amount::Number(40)), ..Fields::PLAIN }; 2],
            is_closed: [false; 2],
            is_down: false,
            is_cut_off: false,
        }
    }
}

impl Bank {
    /// The faults of one account pass, and the others last.
    pub(crate) fn has_passing_faults(account: usize) -> bool {
        account == 0
    }

    pub(crate) fn look_up(&self, account: usize) -> Lookup {
        match (self.is_down || self.is_cut_off, self.is_closed[account]) {
            (true, _) => Lookup::Failed,
            (false, true) => Lookup::NotFound,
            (false, false) => Lookup::Found(self.accounts[account]),
        }
    }

    pub(crate) fn change(&mut self, account: usize, change: BankChange) {
        match change {
            BankChange::Balance(balance) => self.accounts[account].balance = balance,
            BankChange::Payee => self.accounts[account].payee ^= 1,
            BankChange::Manager(manager) => self.accounts[account].manager = manager,
            BankChange::Timestamp => self.accounts[account].updated_at += 1,
            BankChange::Mandate(new) => self.mandates[account] = self.mandates[account].after(new),
            BankChange::CloseOrReopen => self.is_closed[account] ^= true,
            BankChange::FailOrRecover => self.is_down ^= true,
        }
    }

    pub(crate) fn write(&mut self, request: &Request) {
        let balance = self.accounts[request.account].balance.value();
        let amount = request.amounts().flatten().map(Amount::value).sum::<u32>();
        let rest =
            if request.is_rollback() { balance + amount } else { balance.saturating_sub(amount) };
        let change = match request.resource {
            Resource::Payout | Resource::Debit => BankChange::Balance(Amount::Number(rest)),
            Resource::Mandate => BankChange::Mandate(request.fields),
        };
        self.change(request.account, change);
    }
}
