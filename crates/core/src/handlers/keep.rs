//! The request that sets retention periods and legal holds.

use crate::error::{CommandError, Who, only};
use crate::handlers::calendar::invalid;
use crate::ledger::Ledger;
use crate::model::KeepEdit;
use crate::retention::{HOLD_BYTES_MAX, Keep, MONTHS_MAX, Rule};
use crate::statement::{Role, Statement};

impl Ledger {
    /// Says how long something is kept; what is not said stays as it is.
    pub(crate) fn keep(&mut self, time: i64, edit: KeepEdit) -> Result<(), CommandError> {
        let keep = self.keep_statement(edit)?;
        self.write(&Statement::Keep(keep), time)?;
        Ok(())
    }

    pub(super) fn keep_statement(&self, edit: KeepEdit) -> Result<Keep, CommandError> {
        self.check_admin("say how long calendars are kept")?;
        let KeepEdit { what, months, hold } = edit;
        let Rule { months: before, holds } = self.retention.rule(&self.graph, &what);
        // Reasons that stood side by side are one from now on.
        let holds = Some(holds.join("; ")).filter(|it| !it.is_empty());
        let (months, hold) = (months.unwrap_or(before), hold.unwrap_or(holds));
        let keep = Keep { what, months, hold };
        if !keep.is_sound() {
            let problem = format!(
                "expected a calendar's id, or an event's uid without months; 1 to {MONTHS_MAX} months; and a reason of 1 to \
                 {HOLD_BYTES_MAX} bytes"
            );
            return Err(invalid("", problem));
        }
        Ok(keep)
    }

    pub(crate) fn check_admin(&self, what: &str) -> Result<(), CommandError> {
        let member = self.roster().member(&self.office());
        match member.is_some_and(|it| it.roles.contains(&Role::Admin)) {
            true => Ok(()),
            false => Err(only(Who::Admins, what)),
        }
    }
}
