//! A policy's [`Course`]: its standings over time without its terms, which an overview of thousands of policies can afford.

use std::collections::BTreeMap;

use fasti_base::ids::OfficeIdentity;
use fasti_model::{Course, StandingPeriod};
use fasti_policy::timeline::Period;
use fasti_policy::{Standing, parts};
use fasti_query::views::terms;
use fasti_state::rules::record::PolicyRecord;
use jiff::civil::Date;

/// Each period has the most binding standing among the offices. A deadline is listed if it applies at any of them.
pub(super) fn among(record: &PolicyRecord<'_>, offices: &[OfficeIdentity]) -> Course {
    let timeline = record.timeline();
    let mut periods = Vec::new();
    for Period { from, until, standing } in timeline.periods_among(offices) {
        // A period without a first day cannot be shown.
        if from == Date::MIN {
            continue;
        }
        let successor = match standing {
            Standing::Superseded => {
                offices.iter().find_map(|office| timeline.successor(office, from))
            }
            _ => None,
        };
        periods.push(StandingPeriod {
            from: from.to_string(),
            until: until.map(|day| day.to_string()),
            standing,
            superseded_by: successor.map(|successor| successor.id.clone()),
        });
    }

    let mut deadlines = BTreeMap::new();
    for (name, day) in parts::deadlines(terms::stated(record)) {
        if offices.iter().any(|office| record.shown_timeline().deadline_applies(office, day)) {
            deadlines.insert(name.to_owned(), day.to_string());
        }
    }
    Course { periods, deadlines }
}

/// `None` if the office has the course of all offices, as it does for most policies.
pub(super) fn own(record: &PolicyRecord<'_>, office: OfficeIdentity) -> Option<Course> {
    let timeline = record.timeline();
    let may_differ = timeline.lists_offices() || timeline.closures.contains_key(&office);
    may_differ.then(|| among(record, &[office]))
}
