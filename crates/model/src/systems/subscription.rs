//! Subscriptions: an external system's target and filter. They are local to the node. Peers see only a summary in its
//! status, which never includes secrets.

use std::fmt;

use fasti_base::error::{CommandError, MalformedBytes};
use fasti_base::ids::{OfficeId, ResourceId};
use fasti_policy::PolicyKind;
use fasti_replication::membership::roster::Roster;
use fasti_replication::notice::systems::{ATTENDEES_TAG, Filter};
use serde::{Deserialize, Serialize};

use super::kind::{Direction, TargetKind};
use super::options::{DeclaredKind, Format, Options};

/// The maximum number of subscriptions per node, which is as many as fit in its status.
pub const SUBSCRIPTIONS_MAX: usize = 64;
/// The maximum length of a subscription's name.
const NAME_BYTES_MAX: usize = 64;
/// The maximum number of values in each list of a filter.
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

/// A shared secret for signing deliveries.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Secret(#[serde(with = "serde_bytes")] pub Vec<u8>);

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

/// An external system's URL and options, as they are stored.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Target {
    /// The URL, whose scheme selects the connector. It may contain a password.
    pub url: String,
    /// The options, which may contain secrets.
    pub options: Options,
}

impl fmt::Debug for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Target").field("url", &self.shown()).finish_non_exhaustive()
    }
}

impl Target {
    /// Whether it may be a webhook or a feed: see [`DeclaredKind::Unchecked`].
    pub fn is_unchecked(&self) -> bool {
        self.options.kind() == Some(DeclaredKind::Unchecked)
    }

    /// `None` for an unknown scheme. The `kind` option decides for an HTTP URL, if it is set.
    pub fn kind(&self) -> Option<TargetKind> {
        let is_http = TargetKind::from_scheme(&self.url) == Some(TargetKind::Webhook);
        match self.options.kind() {
            Some(DeclaredKind::Feed) if is_http => Some(TargetKind::Feed),
            Some(DeclaredKind::Webhook | DeclaredKind::Unchecked) if is_http => {
                Some(TargetKind::Webhook)
            }
            _ => TargetKind::from_url(&self.url),
        }
    }

    /// The `direction` option, or the direction of its kind.
    pub fn direction(&self) -> Direction {
        let default = self.kind().map_or(Direction::Send, |kind| kind.capabilities().direction);
        self.options.direction().unwrap_or(default)
    }

    /// Whether the system gets effective versions. Only `effective=false` asks for working copies.
    pub fn shows_effective(&self) -> bool {
        self.is_calendar() || self.options.effective().unwrap_or(true)
    }

    /// Whether it got effective versions up to store format 11, when working copies were the default.
    pub fn showed_effective_in_format_11(&self) -> bool {
        self.is_calendar() || self.options.effective() == Some(true)
    }

    /// Whether the system gets a policy only once it is adopted.
    ///
    /// Calendars label a first proposal, so they get it. Other systems need `proposals=true`, which `effective=false` implies.
    pub fn omits_proposals(&self) -> bool {
        let wants_working_copy = self.options.effective() == Some(false);
        !self.is_calendar() && !self.options.proposals().unwrap_or(wants_working_copy)
    }

    /// Whether the system gets private events in full: through the `private` option, or because it mails only
    /// their invitees.
    pub fn gets_private_details(&self) -> bool {
        self.options.private() || self.mails_attendees()
    }

    /// Whether people read the system as a calendar, which keeps the past of a policy that has ended.
    pub fn is_calendar(&self) -> bool {
        TargetKind::from_scheme(&self.url).is_some_and(|kind| kind.capabilities().is_calendar)
    }

    /// Whether events are only read from the system.
    pub fn is_import_only(&self) -> bool {
        self.direction() == Direction::Receive
    }

    /// Whether it is a synced calendar that is only read. It keeps any copies that it got under another direction.
    pub fn is_receive_only_calendar(&self) -> bool {
        self.is_calendar() && self.is_import_only()
    }

    /// Whether the URL has the scheme of a mail server.
    pub fn is_mail(&self) -> bool {
        TargetKind::from_scheme(&self.url) == Some(TargetKind::Mail)
    }

    /// The mail address of a synced calendar's owner, in lowercase.
    pub fn owner_address(&self) -> Option<String> {
        if !self.options.is_json() {
            return None;
        }
        let is_mailbox = matches!(self.kind()?, TargetKind::Microsoft | TargetKind::Google);
        // The mailbox is the URL's host part.
        let mailbox = if is_mailbox { self.url.split('/').nth(2) } else { None };
        Some(self.options.address().or(mailbox)?.replace("%40", "@").to_lowercase())
    }

    /// Whether it mails each event to that event's attendees, and not to the addresses in a `to` option.
    pub fn mails_attendees(&self) -> bool {
        self.is_mail() && self.options.is_json() && self.options.non_null("to").is_none()
    }

    /// The URL's scheme.
    pub fn scheme(&self) -> &str {
        self.url.split_once(':').map_or("", |(scheme, _)| scheme)
    }

    /// The URL for display, without the password or the query, which may contain a key.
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

/// The facts about a change that a [`Filter`] tests.
#[derive(Clone, Copy, Debug)]
pub struct Facts<'a> {
    /// The change type, such as `policy_start`.
    pub kind: &'a str,
    /// The ID of the event's calendar.
    pub calendar: &'a str,
    /// The office that made the change.
    pub office: OfficeId,
    /// Relates the keys of one office.
    pub roster: &'a Roster,
    /// Whether the event was ever approved, even if that approval has ended.
    pub approved: bool,
    /// Whether the event has no accepted edit: it was erased, or its author was removed.
    pub gone: bool,
    /// The resources that the event has booked, even if it released them since.
    pub rooms: &'a [ResourceId],
}

/// Applies a [`Filter`] to changes.
pub trait Matches {
    /// Whether the filter selects this change.
    fn matches(&self, facts: &Facts<'_>) -> bool;
}

impl Matches for Filter {
    fn matches(&self, facts: &Facts<'_>) -> bool {
        let Self { calendars, offices, approved, room, .. } = self;
        if room.is_some_and(|room| !facts.rooms.contains(&room)) {
            return false;
        }
        // A system that has the event must learn that it is gone, but its type, calendar and office are no longer known.
        if facts.gone {
            return true;
        }

        let has_calendar = calendars.is_empty() || calendars.contains(facts.calendar);
        let has_office = offices.is_empty()
            || offices.iter().any(|key| facts.roster.is_same_office(key, &facts.office));
        let has_approval = !approved || facts.approved;
        self.accepts(facts.kind) && has_calendar && has_office && has_approval
    }
}

/// Plain callbacks expect a policy's payload, so they get other events only on request.
pub fn filter_with_defaults(mut filter: Filter, target: &Target) -> Filter {
    if filter.types.is_empty() && target.options.format() == Format::Plain {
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

/// The existing events that a new system, recipient or filter receives.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Start {
    /// All events that have not ended. For mail, it means [`Start::Now`], because people would get each as a new message.
    #[default]
    Unended,
    /// None: it receives only later changes.
    Now,
    /// All events, in their current state.
    Beginning,
    /// The events that changed since this time (Unix milliseconds, by their authors' clocks).
    Time(i64),
}

impl Start {
    /// Whether a target gets the unended events that predate this start.
    pub fn includes_unended(self, target: &Target) -> bool {
        let takes_existing = !target.is_mail() && !target.is_import_only();
        takes_existing && matches!(self, Self::Unended | Self::Beginning)
    }

    /// The time since which the target gets all changes, even of ended events. `None` if that is the present.
    pub fn since(self) -> Option<i64> {
        match self {
            Self::Unended | Self::Now => None,
            Self::Beginning => Some(i64::MIN),
            Self::Time(since) => Some(since),
        }
    }
}

/// The existing events that have not yet been queued for a subscription.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backlog {
    /// Events up to this UID are already queued.
    pub after: String,
    /// Those that were changed since then are sent, whatever the system holds.
    pub since: i64,
}

/// The reason that a subscription is paused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Pause {
    /// It was paused on request.
    Asked,
    /// The system reported that it is permanently gone.
    Gone(String),
    /// Its URL may be a feed's: see [`Target::is_unchecked`].
    UnknownKind,
    /// The API token in its option `token` has expired. A new token of that name ends the pause.
    TokenExpired,
    /// The user who set it up was disabled or removed. They chose its URL and may know its secret, so an operator must check it.
    UserLeft,
}

/// The settings for delivering to one external system.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subscription {
    /// The ID at this node.
    pub id: SubscriptionId,
    /// The display name, which is unique at this node.
    pub name: String,
    /// The system's URL and options.
    pub target: Target,
    /// Selects the changes to deliver.
    pub filter: Filter,
    /// The signing secrets: the current one and, during a rotation, the previous one.
    pub secrets: Vec<Secret>,
    /// When the previous secret expires (Unix milliseconds).
    pub rotation_ends: i64,
    /// The creation time (Unix milliseconds).
    pub created: i64,
    /// The time from which it covers changes, by their authors' clocks.
    pub since: i64,
    /// The existing events that are not yet queued.
    pub backlog: Option<Backlog>,
    /// Set while nothing is delivered.
    pub pause: Option<Pause>,
}

impl Subscription {
    /// The value of [`System::kind`](fasti_replication::notice::systems::System::kind) for it.
    pub fn announced_kind(&self) -> String {
        let Self { target, created, .. } = self;
        match target.mails_attendees() {
            true => format!("{}{ATTENDEES_TAG}{created}", target.scheme()),
            false => target.scheme().to_owned(),
        }
    }

    /// The secrets that are valid at `wall`, newest first.
    pub fn secrets(&self, wall: i64) -> &[Secret] {
        let valid = if wall < self.rotation_ends { 2 } else { 1 };
        &self.secrets[..self.secrets.len().min(valid)]
    }

    /// The bytes to store.
    pub fn encode(&self) -> Vec<u8> {
        postcard::to_vec(self).unwrap_or_default()
    }

    /// Decodes a stored subscription.
    ///
    /// # Errors
    /// If the bytes are not the result of [`Subscription::encode`].
    pub fn decode(bytes: &[u8]) -> Result<Self, MalformedBytes> {
        postcard::from_bytes_exact(bytes)
    }
}

/// Creates a subscription.
#[derive(Clone, Debug)]
pub struct NewSubscription {
    /// See [`Subscription::name`].
    pub name: String,
    /// See [`Subscription::target`]. The caller must validate it.
    pub target: Target,
    /// See [`Filter`].
    pub filter: Filter,
    /// The existing events to deliver.
    pub start: Start,
    /// The first secret.
    pub secret: Secret,
}

impl NewSubscription {
    /// Fills in the filter's defaults, and the backlog that its start needs. `now` is in Unix milliseconds.
    pub fn into_subscription(self, id: SubscriptionId, now: i64) -> Subscription {
        let since = self.start.since();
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

/// Changes to a subscription. Fields that are `None` stay unchanged.
#[derive(Clone, Debug, Default)]
pub struct SubscriptionEdit {
    /// The new name.
    pub name: Option<String>,
    /// The new URL and options.
    pub target: Option<Target>,
    /// The new filter.
    pub filter: Option<Filter>,
    /// The existing events to deliver, if the edit selects another recipient, filter or version.
    pub start: Start,
    /// Whether to pause deliveries.
    pub paused: Option<bool>,
    /// Whether to pause deliveries with [`Pause::UserLeft`].
    pub has_user_left: bool,
    /// A new secret, and the time at which the previous one expires (Unix milliseconds).
    pub secret: Option<(Secret, i64)>,
}

/// Validates a subscription's name and the size of its filter.
pub fn check(name: &str, filter: &Filter) -> Result<(), CommandError> {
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
