//! Takes each item of the list of policies from the cache, or makes and caches it.
//!
//! An item's text is the same for every user. The actions that a user may take are worked out for each read, from facts that
//! are cached beside the text.

use fasti_base::actor::Actor;
use fasti_model::DatedPolicy;
use fasti_model::read_cache::{Basis, CachedText, Facts, Stamp, TextCache};
use fasti_model::read_plan::PolicyRange;
use fasti_query::views;
use fasti_state::present::Access;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::meetings;

use super::{ListedPolicy, keep};
use crate::planned::stored::StoredPolicies;

/// One user's read of a batch of the list.
pub(super) struct List<'a> {
    pub(super) scope: Scope<'a>,
    pub(super) stored: StoredPolicies<'a>,
    pub(super) actor: &'a Actor,
    pub(super) range: &'a PolicyRange,
    pub(super) cache: &'a dyn TextCache,
    pub(super) render: &'a dyn Fn(&DatedPolicy) -> String,
}

impl List<'_> {
    /// `None` if the list leaves the policy out.
    pub(super) fn item(&self, uid: &str) -> Option<ListedPolicy> {
        let state = self.scope.state;
        let stamp = match meetings::access(state, self.actor, uid) {
            Access::Full => state
                .calendars
                .stamp(state.log, uid, state.log.graph().len(), |uid| self.stored.extent(uid)),
            _ => None,
        };

        let cached = stamp.and_then(|stamp| self.cached(uid, stamp));
        let CachedPolicy { listed, is_proposed } = cached.or_else(|| self.fresh(uid, stamp))?;

        // The statements alone do not show that a proposed change was discarded.
        (is_proposed || !self.range.proposed).then_some(listed)
    }

    fn cached(&self, uid: &str, stamp: Stamp) -> Option<CachedPolicy> {
        let CachedText { basis, text } = self.cache.get(uid)?;
        let Facts::Item { is_proposed, openings } = &basis.facts else { return None };
        if basis.stamp != stamp || !views::policies::suffice(self.scope, openings, self.actor) {
            return None;
        }

        let may = views::policies::actions(self.scope, uid, openings, self.actor);
        Some(CachedPolicy { listed: ListedPolicy { text, may }, is_proposed: *is_proposed })
    }

    fn fresh(&self, uid: &str, stamp: Option<Stamp>) -> Option<CachedPolicy> {
        let state = self.scope.state;
        let copy = state.event(uid)?;
        let record = views::policies::visible(state, self.actor, copy)?;
        let is_proposed = !record.view().proposed.is_empty();
        let openings = views::policies::openings(&record, self.actor);
        let may = views::policies::actions(self.scope, uid, &openings, self.actor);

        let dated =
            views::terms::dated(record, &Actor::NODE, &state.log.origin(), state.calendars.today());
        let mut text = (self.render)(&dated);
        if let Some(stamp) = stamp {
            let basis = Basis { stamp, facts: Facts::Item { is_proposed, openings } };
            text = keep(self.scope, self.cache, uid, basis, text);
        }
        Some(CachedPolicy { listed: ListedPolicy { text, may }, is_proposed })
    }
}

struct CachedPolicy {
    listed: ListedPolicy,
    is_proposed: bool,
}
