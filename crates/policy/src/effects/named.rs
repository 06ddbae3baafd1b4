//! What a request explicitly changes in a policy. An effect beyond that is a surprise.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_events::status::Status;
use jiff::civil::Date;
use serde_json::Value;

use crate::fields::{AMENDMENTS, FROM, SUSPENDED};
use crate::{PolicyEvent, PolicyKind, parse_day};

/// The days and values that a request explicitly changes. It also names the days between an old and a new first or last
/// day.
#[derive(Clone, Debug, Default)]
pub struct Named {
    /// The day in `fasti:from`.
    pub(super) from: Option<Date>,
    /// The days of the amendments that it writes or removes.
    pub(super) amendments: BTreeSet<Date>,
    /// Whether it says that the policy is canceled.
    pub(super) cancels: bool,
    /// Whether its author has seen the values that it replaces.
    has_base: bool,
    /// Whether it is a decision, an undo or a resolution, which names the changes that it covers.
    covers_all: bool,
}

impl Named {
    /// For a decision, an undo or a resolution, which names all of its changes.
    pub const ALL: Self = Self {
        from: None,
        amendments: BTreeSet::new(),
        cancels: false,
        has_base: true,
        covers_all: true,
    };

    /// For a publication. `has_base` tells whether its author has seen the values that it replaces.
    pub fn by_publication(publication: &PolicyEvent, today: Date, has_base: bool) -> Self {
        let terms = &publication.terms;
        let from = terms.get(FROM.member).and_then(Value::as_str).and_then(parse_day);
        let mut amendments = days_in(terms.get(AMENDMENTS.member));
        let has_stay = terms.contains_key(SUSPENDED.member);
        match from {
            Some(from) => amendments.extend([from]),
            // An undated stay begins today.
            None if has_stay => amendments.extend([today]),
            None => {}
        }
        let cancels = publication.kind == PolicyKind::Cancel;
        Self { from, amendments, cancels, has_base, covers_all: false }
    }

    /// For a whole event, or a merge patch for one.
    pub fn by_event(event: &Object, has_base: bool) -> Self {
        let cancels = Status::has_cancellation(event);
        Self { amendments: days_in(AMENDMENTS.value(event)), cancels, has_base, ..Self::default() }
    }

    /// Whether the request names all of its changes, like [`Self::ALL`].
    pub fn covers_all(&self) -> bool {
        self.covers_all
    }

    /// Whether the request's author has seen the values that it replaces.
    pub fn has_base(&self) -> bool {
        self.has_base
    }
}

fn days_in(amendments: Option<&Value>) -> BTreeSet<Date> {
    let days = amendments.and_then(Value::as_object).into_iter().flat_map(Object::keys);
    days.filter_map(|day| parse_day(day)).collect()
}
