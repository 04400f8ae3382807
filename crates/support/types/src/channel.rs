//! Channels: receivers of notifications about intents, compiled from a YAML document.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};

use crate::digest::Digest;
use crate::glob;
use crate::ids::AgentId;
use crate::smtp::{SmtpLogin, SmtpTls};

/// One channel.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Channel {
    /// Its name.
    #[n(0)]
    pub name: String,
    /// The format of its notifications.
    #[n(1)]
    pub kind: ChannelKind,
    /// Its URL; may hold `${secret:NAME}`. For a Slack app that of the Web API; empty for e-mail.
    #[n(2)]
    pub url: String,
    /// The key that signs notifications, or the requests of a Slack app; may hold `${secret:NAME}`.
    #[n(3)]
    pub secret: Option<String>,
    /// The events that it is notified of.
    #[n(4)]
    pub events: Vec<Notice>,
    /// Globs over resources; empty means all.
    #[n(5)]
    pub resources: Vec<String>,
    /// SHA-256 of the document as written.
    #[n(6)]
    pub digest: Digest,
    /// The document as written.
    #[cbor(n(7), with = "minicbor::bytes")]
    pub source: Vec<u8>,
    /// Only intents that need an approval of one of these groups; from feature level 7 on.
    #[n(8)]
    pub groups: Option<Vec<String>>,
    /// What its kind needs besides; `None` for the kinds from before feature level 7.
    #[n(9)]
    pub settings: Option<Box<ChannelSettings>>,
    /// Whether its messages show values of payloads, which the gate cannot erase there; from
    /// feature level 11 on.
    #[cbor(n(10), skip_if = "crate::codec::is_false")]
    pub shows_values: bool,
}

impl Channel {
    /// Whether it is notified of this event of an intent for this resource.
    #[must_use]
    pub fn wants(&self, notice: Notice, resource: &str) -> bool {
        let listed = |pattern: &String| glob::matches(pattern, resource);
        self.events.contains(&notice)
            && (self.resources.is_empty() || self.resources.iter().any(listed))
    }

    /// Whether it sends mails to the people whom an intent asks by name.
    #[must_use]
    pub fn mails_approvers(&self) -> bool {
        let settings = self.settings.as_deref();
        matches!(settings, Some(ChannelSettings::Email(email)) if email.mails_approvers)
    }

    /// Whether it can address this person: by mail, or by a mention in Slack.
    #[must_use]
    pub fn reaches(&self, person: AgentId) -> bool {
        let knows = |app: &SlackApp| app.users.iter().any(|(_, principal)| *principal == person);
        self.mails_approvers() || self.slack_app().is_some_and(knows)
    }

    /// Its settings, if it is a Slack app.
    #[must_use]
    pub fn slack_app(&self) -> Option<&SlackApp> {
        match self.settings.as_deref()? {
            ChannelSettings::SlackApp(app) => Some(app),
            ChannelSettings::Email(_) | ChannelSettings::Json(_) => None,
        }
    }

    /// Every text that may refer to a `${secret:NAME}`.
    #[must_use]
    pub fn texts(&self) -> Vec<&str> {
        let mut texts = alloc::vec![self.url.as_str()];
        texts.extend(self.secret.as_deref());
        match self.settings.as_deref() {
            None => {}
            Some(ChannelSettings::SlackApp(app)) => texts.push(&app.token),
            Some(ChannelSettings::Email(email)) => {
                let login = email.login.iter();
                texts.extend(login.flat_map(|login| [&*login.user, &*login.password]));
            }
            Some(ChannelSettings::Json(json)) => {
                texts.extend(json.headers.iter().map(|(_, value)| value.as_str()));
                texts.push(&json.body);
            }
        }
        texts
    }
}

/// The settings of one kind of channel.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum ChannelSettings {
    /// Of [`ChannelKind::SlackApp`].
    #[n(0)]
    SlackApp(#[n(0)] SlackApp),
    /// Of [`ChannelKind::Email`].
    #[n(1)]
    Email(#[n(0)] EmailChannel),
    /// Of [`ChannelKind::Json`].
    #[n(2)]
    Json(#[n(0)] JsonChannel),
}

/// A Slack app, whose messages have buttons.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SlackApp {
    /// The bot token: one reference to a secret.
    #[n(0)]
    pub token: String,
    /// The id of the Slack channel that it posts to.
    #[n(1)]
    pub conversation: String,
    /// Ids of Slack users, each with the principal that they decide as.
    #[n(2)]
    pub users: Vec<(String, AgentId)>,
}

/// Mails to fixed recipients, or to the approvers of each intent.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct EmailChannel {
    /// A host name or an IP address; an IPv6 address without brackets.
    #[n(0)]
    pub host: String,
    /// From 1.
    #[n(1)]
    pub port: u16,
    /// How the connection is secured.
    #[n(2)]
    pub tls: SmtpTls,
    /// `None` sends without a login.
    #[n(3)]
    pub login: Option<SmtpLogin>,
    /// The sender: an address, with or without a name.
    #[n(4)]
    pub from: String,
    /// The recipients, in the same form.
    #[n(5)]
    pub to: Vec<String>,
    /// Whether the recipients are the people whom an intent asks by name, so that `to` is empty;
    /// from feature level 17 on.
    #[cbor(n(6), skip_if = "crate::codec::is_false")]
    pub mails_approvers: bool,
}

impl EmailChannel {
    /// The word in a document's `to` that sets [`EmailChannel::mails_approvers`].
    pub const APPROVERS: &'static str = "approvers";
}

/// JSON in the format of its receiver.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct JsonChannel {
    /// Names and values; values may hold `${secret:NAME}`.
    #[n(0)]
    pub headers: Vec<(String, String)>,
    /// The template of the body; may hold `${secret:NAME}`.
    #[n(1)]
    pub body: String,
    /// Whether many waiting events of one kind become one request.
    #[n(2)]
    pub merges: bool,
}

/// The format of a channel's notifications.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum ChannelKind {
    /// The signed JSON that existing receivers know.
    #[n(0)]
    Webhook,
    /// Slack's incoming-webhook format.
    #[n(1)]
    Slack,
    /// Messages with buttons, by Slack's Web API; from feature level 7 on.
    #[n(2)]
    SlackApp,
    /// Mails; from feature level 7 on.
    #[n(3)]
    Email,
    /// JSON by a template; from feature level 7 on.
    #[n(4)]
    Json,
}

impl ChannelKind {
    /// In the order of the documentation.
    pub const ALL: [Self; 5] =
        [Self::Webhook, Self::Slack, Self::SlackApp, Self::Email, Self::Json];

    /// The name used in the document.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Webhook => "webhook",
            Self::Slack => "slack",
            Self::SlackApp => "slack_app",
            Self::Email => "email",
            Self::Json => "json",
        }
    }
}

/// Events that people can be notified of.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum Notice {
    /// Held: waits for approval.
    #[n(0)]
    Held,
    /// Approved by a person.
    #[n(1)]
    Approved,
    /// Rejected by a person.
    #[n(2)]
    Rejected,
    /// Cancelled.
    #[n(3)]
    Cancelled,
    /// Expired.
    #[n(4)]
    Expired,
    /// Carried out.
    #[n(5)]
    Executed,
    /// Not carried out, or only partially.
    #[n(6)]
    Failed,
    /// Its outcome is unknown.
    #[n(7)]
    InDoubt,
    /// Held and about to expire; from feature level 3 on.
    #[n(8)]
    Expiring,
    /// Held, and more people may approve it from now on; from feature level 7 on.
    #[n(9)]
    Escalated,
    /// An admin has arranged a delegation; from feature level 18 on. It is about no intent, and
    /// goes to the delegator whatever events a channel lists.
    #[n(10)]
    Delegated,
}

impl Notice {
    /// Every notice about an intent, in the order of the documentation.
    pub const ALL: [Self; 10] = [
        Self::Held,
        Self::Approved,
        Self::Rejected,
        Self::Cancelled,
        Self::Escalated,
        Self::Expiring,
        Self::Expired,
        Self::Executed,
        Self::Failed,
        Self::InDoubt,
    ];

    /// Whether it asks people for a decision.
    #[must_use]
    pub fn asks_for_approval(self) -> bool {
        matches!(self, Self::Held | Self::Escalated | Self::Expiring)
    }

    /// The name used in a channel's document.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Held => "held",
            Self::Approved => "approved",
            Self::Rejected => "rejected",
            Self::Cancelled => "cancelled",
            Self::Expiring => "expiring",
            Self::Escalated => "escalated",
            Self::Expired => "expired",
            Self::Executed => "executed",
            Self::Failed => "failed",
            Self::InDoubt => "in_doubt",
            Self::Delegated => "delegated",
        }
    }
}
