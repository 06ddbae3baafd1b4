//! Subscriptions: which external system wants which changes, and how it is reached. Local to the node: what others
//! hear of it is in its status, and never the secret.

use std::fmt;

use fasti_base::error::CommandError;
use fasti_base::ids::{OfficeId, ResourceId};
use fasti_policy::PolicyKind;
use fasti_replication::membership::roster::Roster;
use fasti_replication::notice::systems::ATTENDEES_TAG;
pub use fasti_replication::notice::systems::Filter;
use serde::{Deserialize, Serialize};

use super::kind::{Direction, TargetKind};

/// Most subscriptions of a node: as many as its status has room to tell of.
pub const SUBSCRIPTIONS_MAX: usize = 64;
/// Longest name in bytes.
const NAME_BYTES_MAX: usize = 64;
/// Most values of a filter.
const FILTER_VALUES_MAX: usize = 32;
const FILTER_BYTES_MAX: usize = 1024;

/// Names a subscription at its node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SubscriptionId(pub u64);

impl fmt::Display for SubscriptionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:012x}", self.0)
    }
}

impl fmt::Debug for SubscriptionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Bytes that both sides know: deliveries are signed with them.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Secret(#[serde(with = "serde_bytes")] pub Vec<u8>);

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

/// The body format of a webhook.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "DeliveryFormat")]
pub enum Format {
    /// A CloudEvent, sent for each change and again when the change settles.
    #[default]
    CloudEvents,
    /// `{"type", "payload"}`, sent once for each change.
    Plain,
}

/// The options that the core applies. All others belong to the target's connector.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct CommonOptions {
    private: bool,
    effective: bool,
    proposals: Option<bool>,
    two_way: bool,
    format: Format,
    direction: Option<Direction>,
    /// For an HTTP URL: `webhook`, `feed` or [`Target::UNCHECKED`].
    kind: Option<String>,
    token: Option<String>,
}

/// An external system's URL and options, as they are stored.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Target {
    /// A URL, whose scheme says what kind of system it is. It may hold a password.
    pub url: String,
    /// What else whoever delivers needs to know: JSON text.
    pub options: String,
}

impl fmt::Debug for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Target").field("url", &self.shown()).finish_non_exhaustive()
    }
}

impl Target {
    /// The `kind` option of a presumed webhook that was down when it was added.
    pub const UNCHECKED: &str = "unchecked";

    /// Whether it is a presumed webhook that may still turn out to be a feed.
    pub fn is_unchecked(&self) -> bool {
        self.common().kind.is_some_and(|kind| kind == Self::UNCHECKED)
    }

    /// `None` for an unknown scheme. Without the `kind` option, an HTTP URL is a feed if its path ends in `.ics`.
    pub fn kind(&self) -> Option<TargetKind> {
        let kind = TargetKind::from_scheme(&self.url)?;
        let path = self.url.split(['?', '#']).next().unwrap_or_default();
        let is_file = path.rsplit_once('.').is_some_and(|(_, end)| end.eq_ignore_ascii_case("ics"));
        let is_feed = || self.common().kind.map_or(is_file, |kind| kind == "feed");
        Some(if kind == TargetKind::Webhook && is_feed() { TargetKind::Feed } else { kind })
    }

    /// The `direction` option, or the direction of its kind.
    pub fn direction(&self) -> Direction {
        let default = self.kind().map_or(Direction::Send, |kind| kind.capabilities().direction);
        self.common().direction.unwrap_or(default)
    }

    /// The `token` option: the name of the API token that manages the subscription.
    pub fn token(&self) -> Option<String> {
        self.common().token
    }

    /// The `format` option.
    pub fn format(&self) -> Format {
        self.common().format
    }

    /// Whether the system gets effective versions, because of its kind or the `effective` option.
    pub fn shows_effective(&self) -> bool {
        self.is_calendar() || self.common().effective
    }

    /// Whether the `proposals` option is off, so that the system gets a policy only once it is adopted.
    pub(crate) fn omits_proposals(&self) -> bool {
        self.common().proposals == Some(false)
    }

    /// Whether the system gets users' private events in full: through the `private` option, or because it mails only
    /// their invitees.
    pub fn gets_private_details(&self) -> bool {
        self.common().private || self.mails_attendees()
    }

    /// Whether people read the system as a calendar, which keeps the past of a policy that has ended.
    pub(crate) fn is_calendar(&self) -> bool {
        TargetKind::from_scheme(&self.url).is_some_and(|kind| kind.capabilities().is_calendar)
    }

    /// Whether payloads carry their delivery's base.
    pub(crate) fn is_two_way(&self) -> bool {
        self.common().two_way
    }

    /// Whether events are only read from the system.
    pub(crate) fn is_import_only(&self) -> bool {
        self.direction() == Direction::Receive
    }

    pub(crate) fn is_mail(&self) -> bool {
        TargetKind::from_scheme(&self.url) == Some(TargetKind::Mail)
    }

    fn common(&self) -> CommonOptions {
        serde_json::from_str(&self.options).unwrap_or_default()
    }

    /// Whether it mails each event to that event's attendees, and not to the addresses in a `to` option.
    pub(crate) fn mails_attendees(&self) -> bool {
        let options = || serde_json::from_str::<serde_json::Value>(&self.options);
        self.is_mail() && options().is_ok_and(|options| options["to"].is_null())
    }

    /// The URL's scheme.
    pub fn scheme(&self) -> &str {
        self.url.split_once(':').map_or("", |it| it.0)
    }

    /// The URL for people, without the password, and without a query, which may hold a key.
    pub fn shown(&self) -> String {
        let url = self.url.split(['?', '#']).next().unwrap_or_default();
        let Some((scheme, rest)) = url.split_once("://") else { return url.to_owned() };
        let (authority, path) = match rest.find('/') {
            Some(slash) => rest.split_at(slash),
            None => (rest, ""),
        };
        match authority.rsplit_once('@') {
            Some((user, host)) => {
                let user = user.split(':').next().unwrap_or_default();
                format!("{scheme}://{user}@{host}{path}")
            }
            None => url.to_owned(),
        }
    }
}

/// What changes there are, as far as filters ask.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Facts<'a> {
    pub(crate) kind: &'a str,
    pub(crate) calendar: &'a str,
    pub(crate) office: OfficeId,
    pub(crate) roster: &'a Roster,
    /// What is approved was approved, or no longer is.
    pub(crate) approved: bool,
    /// Nobody wrote it who counts.
    pub(crate) gone: bool,
    /// What it books, or did.
    pub(crate) rooms: &'a [ResourceId],
}

/// Applies a [`Filter`] to changes.
pub(crate) trait Matches {
    fn matches(&self, facts: &Facts<'_>) -> bool;
}

impl Matches for Filter {
    fn matches(&self, facts: &Facts<'_>) -> bool {
        let Self { calendars, offices, approved, room, .. } = self;
        // Who was told of what is gone must hear that, and nobody knows any more what it was.
        let is_wanted = self.accepts(facts.kind)
            && (calendars.is_empty() || calendars.contains(facts.calendar))
            && (offices.is_empty()
                || offices.iter().any(|key| facts.roster.is_same_office(key, &facts.office)))
            && (!approved || facts.approved);
        room.is_none_or(|it| facts.rooms.contains(&it)) && (facts.gone || is_wanted)
    }
}

/// Plain callbacks expect a policy's payload, so they get other events only on request.
pub(crate) fn filter_with_defaults(mut filter: Filter, target: &Target) -> Filter {
    if filter.types.is_empty() && target.format() == Format::Plain {
        filter.types = PolicyKind::ALL.map(|kind| kind.as_str().to_owned()).into();
    }
    filter
}

fn check_filter(filter: &Filter) -> Result<(), CommandError> {
    for (name, values) in [("types", &filter.types), ("calendars", &filter.calendars)] {
        let bytes: usize = values.iter().map(String::len).sum();
        if values.len() > FILTER_VALUES_MAX || bytes > FILTER_BYTES_MAX {
            let problem = format!(
                "expected at most {FILTER_VALUES_MAX} values of {FILTER_BYTES_MAX} bytes in total"
            );
            return Err(CommandError::Invalid { path: name.into(), problem });
        }
    }
    if filter.offices.len() > FILTER_VALUES_MAX {
        let problem = format!("expected at most {FILTER_VALUES_MAX} values");
        return Err(CommandError::Invalid { path: "offices".into(), problem });
    }
    Ok(())
}

/// From where on a system wants changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Start {
    /// What comes from now on.
    #[default]
    Now,
    /// All events that there are, as they stand.
    Beginning,
    /// Those among them that were changed since then (milliseconds since 1970, by the clocks of who changed them).
    Time(i64),
}

/// A part of the calendar that a system is still to be told of: events that were there before.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backlog {
    /// All events until this uid are owed already.
    pub after: String,
    /// Only those that were changed since then.
    pub since: i64,
}

/// Why nothing is delivered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Pause {
    /// Somebody asked for it.
    Asked,
    /// The system says that it is gone for good.
    Gone(String),
}

/// An external system and what it wants.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subscription {
    /// Its name here.
    pub id: SubscriptionId,
    /// Its name for people; one of a kind at this node.
    pub name: String,
    /// Where to.
    pub target: Target,
    /// What it wants.
    pub filter: Filter,
    /// Deliveries are signed with these: a new one, and while receivers get to know it also the one before.
    pub secrets: Vec<Secret>,
    /// Until when the one before is good (milliseconds since 1970).
    pub rotation_ends: i64,
    /// When it was made.
    pub created: i64,
    /// From which time on it concerns itself with changes, by the clocks of who made them.
    pub since: i64,
    /// What was there before and is not owed yet.
    pub backlog: Option<Backlog>,
    /// Set while nothing is delivered.
    pub pause: Option<Pause>,
}

impl Subscription {
    /// The value of [`System::kind`](super::System::kind) for it.
    pub(crate) fn announced_kind(&self) -> String {
        let Self { target, created, .. } = self;
        match target.mails_attendees() {
            true => format!("{}{ATTENDEES_TAG}{created}", target.scheme()),
            false => target.scheme().to_owned(),
        }
    }

    /// The secrets that are good now, the newest first.
    pub fn secrets(&self, wall: i64) -> &[Secret] {
        let good = if wall < self.rotation_ends { 2 } else { 1 };
        &self.secrets[..self.secrets.len().min(good)]
    }

    /// As the store keeps it.
    pub fn encode(&self) -> Vec<u8> {
        postcard::to_stdvec(self).unwrap_or_default()
    }

    /// From the store.
    ///
    /// # Errors
    /// Bytes that [`Subscription::encode`] didn't make.
    pub fn decode(bytes: &[u8]) -> Result<Self, postcard::Error> {
        fasti_base::codec::exactly(bytes)
    }
}

/// What is asked for.
#[derive(Clone, Debug)]
pub struct NewSubscription {
    /// See [`Subscription::name`].
    pub name: String,
    /// See [`Subscription::target`]; whoever asks has seen to it that it can be delivered to.
    pub target: Target,
    /// See [`Filter`].
    pub filter: Filter,
    /// From where on.
    pub start: Start,
    /// The first secret.
    pub secret: Secret,
}

impl NewSubscription {
    pub(crate) fn into_subscription(self, id: SubscriptionId, now: i64) -> Subscription {
        let since = match self.start {
            Start::Now => None,
            Start::Beginning => Some(i64::MIN),
            Start::Time(since) => Some(since),
        };
        Subscription {
            id,
            name: self.name,
            filter: filter_with_defaults(self.filter, &self.target),
            target: self.target,
            secrets: vec![self.secret],
            rotation_ends: 0,
            created: now,
            since: since.unwrap_or(now),
            backlog: since.map(|since| Backlog { after: String::new(), since }),
            pause: None,
        }
    }
}

/// What is to be different.
#[derive(Clone, Debug, Default)]
pub struct SubscriptionEdit {
    /// Another name.
    pub name: Option<String>,
    /// Another place or way.
    pub target: Option<Target>,
    /// Another filter.
    pub filter: Option<Filter>,
    /// Whether nothing is to be delivered.
    pub paused: Option<bool>,
    /// A new secret; the one before stays good until this moment (milliseconds since 1970).
    pub secret: Option<(Secret, i64)>,
}

pub(crate) fn check(name: &str, filter: &Filter) -> Result<(), CommandError> {
    let is_name = (1..=NAME_BYTES_MAX).contains(&name.len())
        && name.trim() == name
        && !name.chars().any(char::is_control);
    if !is_name {
        let problem = format!(
            "a subscription name must be 1 to {NAME_BYTES_MAX} bytes without control characters or surrounding spaces"
        );
        return Err(CommandError::Invalid { path: "name".into(), problem });
    }
    check_filter(filter)
}
