//! The entries of a verified bundle, which answer the same reads as a node's snapshot.

use std::sync::Arc;

use fasti_base::actor::Actor;
use fasti_base::disk::{Disk, Scratch};
use fasti_model::evidence::Question;
use fasti_model::read_plan::{ReadPlan, ReadScope};
use fasti_query::viewer::Context;
use fasti_query::views::terms;
use fasti_replication::replica::Replica;
use fasti_state::rules::adoption::Scope;
use fasti_state::{CalendarState, State};

use crate::read_plan;

/// The entries of a verified bundle. Reads see them as the exporting office did, at the time of the export.
pub struct VerifiedLog {
    pub(super) question: Question,
    pub(super) log: Replica,
    pub(super) calendars: CalendarState,
    pub(super) disk: Arc<dyn Scratch>,
}

impl VerifiedLog {
    /// The name of the time zone in which policies' days begin.
    pub fn time_zone(&self) -> String {
        terms::zone_name(Scope::now(self.state()))
    }

    /// Plans a read of [`Self::disk`].
    pub fn plan(&self, scope: ReadScope) -> ReadPlan {
        let question = &self.question;
        let context = Context { state: self.state(), actor: &Actor::NODE, now: question.made };
        ReadPlan { office: question.office, caches: None, ..read_plan::of_scope(context, scope) }
    }

    /// The rows that the entries produce.
    pub fn disk(&self) -> Arc<dyn Disk> {
        self.disk.clone()
    }

    fn state(&self) -> State<'_> {
        State::new(&self.log, &self.calendars)
    }
}
