//! The approval of policies: a fold over what members say of them, each judged by what lies under it. An approval
//! holds the content that it approves, so that it can be shown and proved whatever is edited since. Of what was
//! said, what nothing later was said over stands; said at once in two parts of a divided network, both stand.

use std::collections::BTreeSet;

use crate::approvals::{FourEyes, Policy, SUPERSEDED_MAX, What};
use crate::command::{POLICIES_AT_ONCE, Policies};
use crate::error::{CommandError, Condition, Object, Who, only};
use crate::events::policy;
use crate::ledger::Ledger;
use crate::log::graph::Index;
use crate::model::{Act, EventView, PolicyState, PolicyView};
use crate::person::{PersonRole, is_author};
use crate::statement::{Role, Statement};

pub use crate::approvals::{Approval, Approve, Propose, Withdraw, content};

impl Ledger {
    pub(crate) fn propose(
        &mut self,
        time: i64,
        id: &str,
        condition: &Condition,
    ) -> Result<PolicyView, CommandError> {
        let event = self.policy_event(id, condition)?;
        self.check_public(&event.uid)?;
        let content = content(&event.event);
        let propose = Propose { uid: event.uid, content };
        self.say(time, id, Approval::Propose(propose))
    }

    pub(crate) fn approve(
        &mut self,
        time: i64,
        id: &str,
        supersedes: &[String],
        condition: &Condition,
    ) -> Result<PolicyView, CommandError> {
        self.check_approver("approve policies")?;
        let event = self.policy_event(id, condition)?;
        self.check_public(&event.uid)?;
        self.check_four_eyes(&event.uid)?;
        let mut others = BTreeSet::new();
        for other in supersedes {
            let other = self.policy_event(other, &Condition::Always)?.uid;
            if other == event.uid {
                let problem = "a policy can't take the place of itself".into();
                return Err(CommandError::Invalid { path: "supersedes".into(), problem });
            }
            others.insert(other);
        }
        if others.len() > SUPERSEDED_MAX {
            let problem = format!("an approval supersedes at most {SUPERSEDED_MAX} policies");
            return Err(CommandError::Invalid { path: "supersedes".into(), problem });
        }
        self.sign(time, &event, others)
    }

    /// What is approved is told to every office, word for word.
    fn check_public(&self, uid: &str) -> Result<(), CommandError> {
        match self.own(uid) {
            None => Ok(()),
            Some(_) => Err(CommandError::NotAllowed(format!(
                "event {uid:?} is private, and what is proposed or approved is told to all offices: make it public first"
            ))),
        }
    }

    fn sign(
        &mut self,
        time: i64,
        event: &EventView,
        supersedes: BTreeSet<String>,
    ) -> Result<PolicyView, CommandError> {
        let content = content(&event.event);
        let supersedes = supersedes.into_iter().collect();
        let approve = Approve { uid: event.uid.clone(), content, supersedes };
        self.say(time, &event.uid, Approval::Approve(approve))
    }

    pub(crate) fn withdraw(&mut self, time: i64, id: &str) -> Result<PolicyView, CommandError> {
        let uid = self.policy_event(id, &Condition::Always)?.uid;
        self.check_withdraws(&uid)?;
        self.say(time, id, Approval::Withdraw(Withdraw { uid }))
    }

    pub(crate) fn check_withdraws(&self, uid: &str) -> Result<(), CommandError> {
        let own = self.office();
        let said = self.approvals.policies.get(uid);
        // An office that is no approver ends nothing but proposals of its own.
        if !said.is_some_and(|it| it.proposals.iter().any(|at| it.said[at].by == own)) {
            self.check_approver("withdraw what others proposed or approved")?;
        }
        let is_approved = said.is_some_and(|it| it.approvals().next().is_some());
        let is_superseded = said.is_some_and(|it| {
            it.decisions.iter().any(|at| matches!(it.said[at].what, What::Superseded(_)))
        });
        if is_approved || is_superseded {
            self.check_role(PersonRole::Approver, "withdraw approvals")?;
        }
        if !is_approved && said.is_none_or(|it| it.proposals.is_empty()) {
            return Err(CommandError::NotAllowed(format!(
                "there is nothing to withdraw: policy {:?} is neither proposed nor approved",
                self.policy_id(uid).unwrap_or(uid)
            )));
        }
        Ok(())
    }

    fn say(&mut self, time: i64, id: &str, said: Approval) -> Result<PolicyView, CommandError> {
        let statement = Statement::Approval(said);
        self.write(&statement, time)?;
        self.policy(id)
    }

    pub(crate) fn check_approver(&self, what: &str) -> Result<(), CommandError> {
        let member = self.roster().member(&self.office());
        if !member.is_some_and(|member| member.roles.contains(&Role::Approver)) {
            return Err(only(Who::ApprovingOffices, what));
        }
        self.check_role(PersonRole::Approver, what)
    }

    /// What the person who asks may do, if one does: each with the role that it takes, and whether their office may.
    pub(crate) fn acts<const N: usize>(
        &self,
        all: [(Act, PersonRole, bool); N],
    ) -> Option<Vec<Act>> {
        let may = |(act, role, office): (Act, PersonRole, bool)| {
            (office && self.may_write() && self.check_role(role, "").is_ok()).then_some(act)
        };
        self.person.as_ref().map(|_| all.into_iter().filter_map(may).collect())
    }

    /// Whether the person who asks, if one does, has this role at least.
    pub(crate) fn check_role(&self, role: PersonRole, what: &str) -> Result<(), CommandError> {
        match &self.person {
            Some(person) if person.role < role => Err(only(Who::People(role), what)),
            _ => Ok(()),
        }
    }

    /// Whether others than the person who asks wrote and proposed what isn't approved yet. An office alone knows who its people
    /// are, so that each sees to this for itself.
    pub(crate) fn check_four_eyes(&self, uid: &str) -> Result<(), CommandError> {
        let Some(person) = &self.person else { return Ok(()) };
        let nothing = Policy::default();
        let policy = self.approvals.policies.get(uid).unwrap_or(&nothing);
        let approved: Vec<Index> = policy.approvals().collect();
        let keys = self.roster().keys(&self.origin());
        let is_theirs = |at: &Index| {
            !self.graph.is_ancestor(*at, &approved)
                && keys.contains(&self.graph.author(*at))
                && is_author(&self.person_of(*at).unwrap_or_default(), &person.name)
        };
        let has_a_hand_in_it = policy.proposals.iter().chain(&self.history_of(uid)).any(is_theirs);
        match has_a_hand_in_it && self.approvals.take_four_eyes(&self.graph) {
            true => Err(only(Who::Others, "approve what you wrote or proposed")),
            false => Ok(()),
        }
    }

    pub(crate) fn set_four_eyes(&mut self, time: i64, it: FourEyes) -> Result<(), CommandError> {
        self.check_admin("say whether policies take four eyes")?;
        if self.approvals.take_four_eyes(&self.graph) != it.on {
            self.write(&Statement::FourEyes(it), time)?;
        }
        Ok(())
    }

    /// The event of a policy: by the publisher's number, or any other event by its uid.
    pub(crate) fn policy_event(
        &mut self,
        id: &str,
        condition: &Condition,
    ) -> Result<EventView, CommandError> {
        let view = match (self.event(&policy::uid(id)), self.event(id)) {
            // Whoever made the second one may want it to be taken for the first.
            (Some(policy), Some(_)) => {
                return Err(CommandError::NotAllowed(format!(
                    "{id:?} names a policy and an event: say {:?} for the policy",
                    policy.uid
                )));
            }
            (one, other) => one.or(other),
        };
        let view = view.ok_or_else(|| CommandError::UnknownPolicy(id.to_owned()))?;
        crate::handlers::calendar::check_condition(condition, Some(&view))?;
        Ok(view)
    }

    // ---- Answers ----

    pub(crate) fn policy(&mut self, id: &str) -> Result<PolicyView, CommandError> {
        let event = self.policy_event(id, &Condition::Always)?;
        Ok(self.policy_for(&event))
    }

    /// A policy, and what the person who asks may do with it.
    fn policy_for(&self, event: &EventView) -> PolicyView {
        let view = self.policy_view(event);
        let is_settled = view.state == PolicyState::Approved && !view.changed && !view.disputed;
        let proposes = !is_settled && self.may_write() && self.check_public(&event.uid).is_ok();
        let may = [
            (Act::Propose, proposes && self.check_role(PersonRole::Editor, "").is_ok()),
            (
                Act::Approve,
                !is_settled
                    && self.check_approver("").is_ok()
                    && self.check_public(&event.uid).is_ok()
                    && self.check_four_eyes(&event.uid).is_ok(),
            ),
            (Act::Withdraw, self.check_withdraws(&event.uid).is_ok()),
        ];
        let may = may.into_iter().filter(|it| it.1).map(|it| it.0);
        let may = self.person.as_ref().map(|_| may.collect());
        PolicyView { may, ..view }
    }

    /// Some of the events that anything was said of, and of the policies that were published.
    pub(crate) fn policies(
        &self,
        Policies { after, proposed, approved }: &Policies,
    ) -> Vec<PolicyView> {
        let uids = self.policy_uids(&|_| true);
        let said = |uid: &String| self.approvals.policies.get(uid);
        let is_proposed = |uid| said(uid).is_some_and(|it| !it.proposals.is_empty());
        let is_approved = |uid| said(uid).is_some_and(|it| it.approvals().next().is_some());
        let uids = uids.iter().skip_while(|uid| *uid <= after);
        let uids =
            uids.filter(|uid| (!proposed || is_proposed(*uid)) && (!approved || is_approved(*uid)));
        let events = uids.filter_map(|uid| self.event(uid)).take(POLICIES_AT_ONCE);
        events.map(|event| self.policy_for(&event)).collect()
    }

    /// Lets a version show again that was approved, and approves that alone.
    pub(crate) fn approve_again(
        &mut self,
        time: i64,
        uid: &str,
        content: Object,
    ) -> Result<(), CommandError> {
        self.check_approver("approve policies")?;
        self.check_public(uid)?;
        self.restore(time, uid, content)?;
        let event = self.policy_event(uid, &Condition::Always)?;
        self.sign(time, &event, BTreeSet::new()).map(|_| ())
    }
}
