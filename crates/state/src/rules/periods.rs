//! The periods of a policy for which an office signs receipts, and the digests that name them.
//!
//! One version can require several deliveries. A version with an amendment from July 1 reaches systems when it is adopted, again on
//! July 1, and once more if it is revoked. A receipt that names only the version's entry cannot tell these apart. So a receipt for
//! a period has that entry in `stored`, and a [digest](Period::digest) in `confirmed`.

use fasti_base::ids::{EntryHash, OfficeIdentity};
use fasti_model::PeriodSubject;
use fasti_policy::Standing;
use fasti_policy::timeline::Timeline;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_replication::statement::Statement;
use jiff::civil::Date;
use sha2::{Digest as _, Sha256};

const DOMAIN: &[u8] = b"fasti/period/1\0";

/// Consecutive days on which an office's systems must hold the same terms, or the same ending.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Period {
    /// The terms or the kind of ending that the systems must hold.
    pub subject: PeriodSubject,
    /// `None` if it begins with the policy.
    pub from: Option<Date>,
    /// `None` if it has not ended.
    pub until: Option<Date>,
}

/// This office's statement that its systems hold a period of a version.
#[derive(Clone, Copy)]
pub struct PeriodClaim {
    /// One of the version's entries.
    pub entry: Index,
    /// The hash by which a receipt names the period.
    pub digest: EntryHash,
}

impl Period {
    /// The hash by which a receipt confirms this period of the version with an entry.
    pub fn digest(&self, entry: &EntryHash) -> EntryHash {
        let (number, from) = match self.subject {
            PeriodSubject::Terms => (0, self.from),
            PeriodSubject::Stay => (1, self.from),
            PeriodSubject::Supersession => (2, self.from),
            // A version ends this way only once, and offices that revoke it concurrently may disagree on the day.
            PeriodSubject::Cancellation => (3, None),
        };
        let day = from.map(|day| day.to_string()).unwrap_or_default();

        let digest = Sha256::new().chain_update(DOMAIN).chain_update(entry.0);
        EntryHash(digest.chain_update([number]).chain_update(day).finalize().into())
    }
}

/// An office's periods up to today, without the days on which it is outside the audience.
///
/// Systems get a policy before its first day, so an upcoming policy has its first period already.
pub fn up_to(timeline: &Timeline, office: &OfficeIdentity, today: Date) -> Vec<Period> {
    let first_days = timeline.periods(office).into_iter().map(|period| period.from);
    let begun = first_days.take_while(|day| *day <= today.max(timeline.first));

    let mut periods: Vec<Period> = Vec::new();
    for day in begun {
        let subject = subject_on(timeline, office, day);
        let is_amended =
            subject == Some(PeriodSubject::Terms) && timeline.amendments.contains(&day);

        if let Some(open) = periods.last_mut().filter(|last| last.until.is_none()) {
            if Some(open.subject) == subject && !is_amended {
                continue;
            }
            open.until = day.yesterday().ok();
        }
        if let Some(subject) = subject {
            let from = (day > timeline.first).then_some(day);
            periods.push(Period { subject, from, until: None });
        }
    }
    periods
}

/// The hash in `confirmed` that shows that a receipt's author signs for periods. Every receipt that confirms anything has it.
pub fn marker() -> EntryHash {
    EntryHash(Sha256::digest(DOMAIN).into())
}

/// A receipt's `confirmed`, which is sorted.
pub fn confirmed_in(log: &Replica, receipt: Index) -> Vec<EntryHash> {
    match log.statement(receipt) {
        Some(Statement::Receipt(receipt)) => receipt.confirmed,
        _ => Vec::new(),
    }
}

fn subject_on(timeline: &Timeline, office: &OfficeIdentity, day: Date) -> Option<PeriodSubject> {
    match timeline.nearest_standing(office, day) {
        Standing::InForce | Standing::Upcoming | Standing::Ended => Some(PeriodSubject::Terms),
        Standing::Suspended => Some(PeriodSubject::Stay),
        Standing::Superseded => Some(PeriodSubject::Supersession),
        Standing::Cancelled => Some(PeriodSubject::Cancellation),
        Standing::Draft | Standing::NotApplicable => None,
    }
}

#[cfg(test)]
mod tests {
    use jiff::civil::date;

    use super::*;

    /// The expected values come from `sha256sum`, for the bytes that `docs/protocol.md` specifies.
    #[test]
    fn digests_follow_the_protocol() {
        let digest = |subject, from| {
            Period { subject, from, until: None }.digest(&EntryHash([b'e'; 32])).to_string()
        };
        let day = Some(date(2027, 7, 1));

        assert_eq!(
            marker().to_string(),
            "6628cfce433ad8a72fac6eb0a24a9098e997bd11b7845c436c061e0f24ca7632"
        );
        assert_eq!(
            digest(PeriodSubject::Terms, day),
            "0bcea91c25a6ca393359300d6ad4eec30507de62bb1083d8953158992989eec2"
        );
        assert_eq!(
            digest(PeriodSubject::Cancellation, day),
            "97642a8dc7c78f47ebb4545105e04f7b9b780074a4117c4c7aceca94e7b74a2e"
        );
    }
}
