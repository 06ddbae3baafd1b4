//! Erases a person from shared events, from their history, and from each office's private events.
//!
//! The log cannot be edited, so an event that names the person is erased and then written again without them (a [`Rewrite`]). A
//! private event keeps its details outside the log, where they are edited in place. A secret one is not in the log at all. A
//! [`Search`] finds the person's names and addresses in an event, and a [`KeepReason`] says why an event is left as it is.
//!
//! | Step | Function |
//! |---|---|
//! | An admin erases the person from a list of events | [`erase`] |
//! | It asks all offices to search their private events, which they do in [`scan`] | [`request`] |
//! | The person's office removes them as the creator and owner of what is left | [`unlink`] |
//!
//! A private *appointment* is an event of that user alone, and is destroyed. A legal hold keeps an event as it is.

mod scan;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::account::Account;
use fasti_base::actor::{Actor, is_user_name};
use fasti_base::error::{CommandError, invalid};
use fasti_base::names::{HashedNames, NAMES_MAX, Names, TOKENS_MAX};
use fasti_base::person::{Tag, User};
use fasti_base::warning::{WarningKind, WarningList as _};
use fasti_events::address;
use fasti_events::event::{self, Flat};
use fasti_events::meeting::Meeting;
use fasti_events::people::{RESOURCE_UIDS, Search};
use fasti_events::place::is_calendar;
use fasti_model::command::{ErasePerson, PERSON_EVENTS_AT_ONCE};
use fasti_model::{
    ErasureAction, KeepReason, ListedPlan, PersonErasureView, PlannedEvent, UserErasurePlan,
};
use fasti_policy::marks;
use fasti_query::views;
use fasti_replication::bodies::approval::{Approval, object};
use fasti_replication::bodies::retention::Kept;
use fasti_replication::bodies::retention::cleanup::Cleanup;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_replication::replica::erasures::is_erased;
use fasti_replication::statement::Statement;
use fasti_replication::statement::annotation::Annotation;
use fasti_state::retention::Rules;
use fasti_state::rules::{history, holds, meetings, permissions, policies, privacy, record};
use serde_json::Value;

pub(super) use self::scan::PrivateScan;
pub use self::scan::repeat_completed;
use super::erase::append_erasure;
use super::plan::{add_erased, add_kept, planned};
use super::rewrite::Rewrite;
use crate::handlers::stored::unlisted;
use crate::transaction::Transaction;

/// The plan of an erasure, which is built one event at a time before anything is written.
struct Planner<'a> {
    request: &'a ErasePerson,
    names: &'a Names,
    account: Option<&'a Account>,
    /// The user of that account.
    user: Option<User>,
    /// The legal holds.
    rules: Rules,
    /// The events that change or are kept.
    listed: ListedPlan,
    /// The rest of the response.
    result: UserErasurePlan,
    writes: Writes,
}

/// The writes that carry out a plan.
#[derive(Default)]
struct Writes {
    /// The secret appointments to destroy.
    secret: Vec<String>,
    /// The private events that keep only these fields.
    reduced: Vec<(String, Flat)>,
    /// The events whose entries are erased.
    erased: BTreeSet<String>,
    /// Those of them that are written again without the person.
    rewrites: BTreeMap<String, Rewrite>,
    /// The [`label`] of each destroyed appointment.
    appointment_labels: BTreeSet<String>,
    /// The [`label`] of each event that loses the person.
    edited_labels: BTreeSet<String>,
}

/// With an account, this also covers its entries, and erases its private appointments entirely.
pub fn erase(
    tx: &mut Transaction<'_>,
    request: &ErasePerson,
    account: Option<&Account>,
) -> Result<UserErasurePlan, CommandError> {
    let (names, actor) = prepare(tx, &request.names)?;
    let tx = &mut tx.acting_as(actor);
    if request.uids.len() > PERSON_EVENTS_AT_ONCE {
        return Err(invalid("events", format!("expected at most {PERSON_EVENTS_AT_ONCE} events")));
    }
    tx.refresh_bookings();

    let mut planner = Planner {
        request,
        names: &names,
        account,
        user: account.map(|account| user_of(tx, account)),
        rules: holds::rules(tx.state()),
        listed: ListedPlan::default(),
        result: UserErasurePlan::default(),
        writes: Writes::default(),
    };
    for uid in &request.uids {
        planner.add(tx, uid);
    }

    let Planner { mut listed, result, writes, .. } = planner;
    // Report lost approvals only for the events whose history is erased.
    listed.summary.approvals.retain(|uid| writes.rewrites.contains_key(uid));
    if !request.dry_run {
        writes.carry_out(tx)?;
    }
    Ok(UserErasurePlan { plan: listed.summary, events: listed.events, ..result })
}

impl Planner<'_> {
    fn add(&mut self, tx: &Transaction<'_>, uid: &str) {
        // A resource, such as "Ana's office", is only reported. Its name is not an event's field, so it is not rewritten.
        if let Some(title) = resource_name(tx, uid) {
            if Search::without_event(self.names).is_in(&title) {
                let kept = planned(tx, uid, ErasureAction::Keep);
                self.listed.add(PlannedEvent { title, reason: Some(KeepReason::Text), ..kept });
            }
            return;
        }

        let whole = tx.calendars().local_fields(tx.log().graph(), uid);
        let search = Search::new(self.names, &json(&whole));
        if tx.calendars().people().of(uid).is_restricted() {
            self.result.private.insert(uid.to_owned(), label(tx, uid, &search));
        }

        let is_appointment =
            self.user.as_ref().is_some_and(|user| is_private_appointment(tx, uid, user));
        let outcome = if is_appointment {
            self.destroy_appointment(tx, uid, &search)
        } else {
            self.remove_person(tx, uid, &whole, &search)
        };
        if let Err(reason) = outcome {
            add_kept(&mut self.listed, tx, uid, reason);
        }
    }

    fn destroy_appointment(
        &mut self,
        tx: &Transaction<'_>,
        uid: &str,
        search: &Search<'_>,
    ) -> Result<(), KeepReason> {
        self.check_holds(tx, uid)?;

        let event = planned(tx, uid, ErasureAction::Erase);
        self.result.destroyed.add(&event);
        add_erased(&mut self.listed, tx, event);

        self.writes.appointment_labels.insert(label(tx, uid, search));
        if tx.calendars().private().is_secret(uid) {
            self.writes.secret.push(uid.to_owned());
        }
        if !tx.calendars().shared_fields(tx.log().graph(), uid).is_empty() {
            self.writes.erased.insert(uid.to_owned());
        }
        Ok(())
    }

    /// Plans to take the person out of an event's history and private details. `whole` is the event with those details.
    fn remove_person(
        &mut self,
        tx: &Transaction<'_>,
        uid: &str,
        whole: &Flat,
        search: &Search<'_>,
    ) -> Result<(), KeepReason> {
        let state = tx.state();
        let in_log = is_in_log(tx, uid, self.names, self.account, search);
        let is_readable = tx.event(uid).is_ok()
            && state.calendars.documents().problem(state.log.graph(), uid).is_none();

        // Remove the person from the versions that would be written again, and from the event with its private details.
        let mut rewrite = Rewrite::before_erasure(state, tx.actor(), uid);
        let versions: Result<Vec<Flat>, _> =
            rewrite.versions.iter().map(|fields| search.remove(fields)).collect();
        let (new_whole, versions) = match (search.remove(whole), versions) {
            (Ok(new_whole), Ok(versions)) if is_readable => (new_whole, versions),
            _ if in_log => return Err(KeepReason::Unavailable),
            _ => return Ok(()),
        };

        // Erasing the history is pointless if the same mention would be written again.
        let is_still_named = versions.iter().any(|fields| search.mentions(&json(fields)));
        let is_pointless = is_still_named && versions == rewrite.versions;
        let rewrites = in_log && !is_pointless;
        let edits_private = state.calendars.private().contains(uid) && new_whole != *whole;
        let changes_event = rewrites || edits_private;
        // A removed amendment is history: no user can edit it, and the rewrite drops it.
        let remaining = json(&marks::visible(new_whole.clone()));

        // Find any reason to leave the event as it is.
        if changes_event {
            self.check_holds(tx, uid)?;
            if rewrites {
                self.check_approvals(tx, uid, &rewrite)?;
            }
            if search.would_lose(&remaining) {
                return Err(KeepReason::Text);
            }
        } else if self.user.as_ref().is_some_and(|user| is_held_for(tx, &self.rules, uid, user)) {
            return Err(KeepReason::Held);
        }

        // An event can be listed twice: it loses an attendee, but its title still names them.
        if search.is_in(uid) || is_still_named || search.mentions(&remaining) {
            add_kept(&mut self.listed, tx, uid, KeepReason::Text);
        }
        if changes_event {
            let event = planned(tx, uid, ErasureAction::ErasePerson);
            self.result.edited.add(&event);
            add_erased(&mut self.listed, tx, event);
            self.writes.edited_labels.insert(label(tx, uid, search));
        }

        if edits_private {
            self.writes.reduced.push((uid.to_owned(), new_whole));
        }
        if rewrites {
            rewrite.versions = versions;
            if self.request.dry_run {
                self.result.warnings.append(&mut rewrite.warnings);
            }
            self.writes.erased.insert(uid.to_owned());
            self.writes.rewrites.insert(uid.to_owned(), rewrite);
        }
        Ok(())
    }

    fn check_holds(&self, tx: &Transaction<'_>, uid: &str) -> Result<(), KeepReason> {
        holds::check_erasure(tx.state(), &self.rules, uid)
            .map_err(|_| hold_reason(tx, &self.rules, uid))
    }

    /// A successor keeps its history, or its predecessor would take effect again. Another policy loses its
    /// signatures or its authors' names, or goes out of force, only if the request names it.
    fn check_approvals(
        &self,
        tx: &Transaction<'_>,
        uid: &str,
        rewrite: &Rewrite,
    ) -> Result<(), KeepReason> {
        if record::superseded_by(tx.state(), uid).is_some() {
            return Err(KeepReason::Supersedes);
        }
        let goes_out_of_force = rewrite.warnings.has_kind(WarningKind::OutOfForce);
        let frees_authors = rewrite.warnings.has_kind(WarningKind::AuthorsErased);
        let needs_consent =
            goes_out_of_force || frees_authors || policies::has_signatures(tx.state(), uid);
        if needs_consent && !self.request.void_approvals.contains(uid) {
            return Err(KeepReason::Approved);
        }
        Ok(())
    }
}

impl Writes {
    fn carry_out(self, tx: &mut Transaction<'_>) -> Result<(), CommandError> {
        let destroys_private_data = !self.reduced.is_empty() || !self.secret.is_empty();
        holds::check_caught_up(tx.is_catching_up() && destroys_private_data)?;

        for uid in &self.secret {
            tx.expire_private(uid);
        }
        for (uid, fields) in &self.reduced {
            tx.reduce_private(uid, fields)?;
        }
        if !self.erased.is_empty() {
            append_erasure(tx, &self.erased)?;
        }
        tx.audit("destroyed a person's private appointments", &self.appointment_labels);
        tx.audit("erased a person from events", &self.edited_labels);

        for (uid, rewrite) in self.rewrites {
            rewrite.write(tx, &uid)?;
        }
        Ok(())
    }
}

/// Asks every office to remove the person from its private events.
pub fn request(
    tx: &mut Transaction<'_>,
    names: &BTreeSet<String>,
) -> Result<PersonErasureView, CommandError> {
    let (_, actor) = prepare(tx, names)?;
    let hashed = HashedNames::new(tx.salt(), names);
    let entry = tx.acting_as(actor).append(Cleanup::ErasePerson(hashed))?;
    let at = tx.log().graph().index(&entry).unwrap_or_default();
    Ok(views::erasures::of_person(tx.context(), at))
}

/// Removes an erased user as the creator and owner of private events and calendars, except held ones. Destroys any secret
/// appointments that they still have.
pub fn unlink(tx: &mut Transaction<'_>, account: &Account) -> Result<(), CommandError> {
    let user = user_of(tx, account);
    unlink_user(tx, &user)?;
    tx.forget_addresses(|address| user.author_tags.contains(&address));
    Ok(())
}

/// An account that is named by an internal address stands for a user whose name is lost.
fn user_of(tx: &Transaction<'_>, account: &Account) -> User {
    let author = account.author();
    if address::is_of_network(author) {
        let address = Tag::of(author);
        if let Some(user) = unlisted::find(tx, |tag| tag == address) {
            return user;
        }
    }
    address::user(account, &tx.log().address_name_of(&tx.log().office()))
}

fn unlink_user(tx: &mut Transaction<'_>, user: &User) -> Result<(), CommandError> {
    let office = tx.log().address_name_of(&tx.log().office());
    let rules = holds::rules(tx.state());

    // An *heir* is a user who was given an earlier user's address.
    let accounts = tx.calendars().people().accounts();
    let heirs = accounts.iter().filter(|other| !other.predecessors.is_empty());
    let heirs: Vec<User> = heirs.map(|heir| address::user(heir, &office)).collect();

    let mut next = Some(String::new());
    while let Some(after) = next {
        let mut uids = tx.calendars().private().uids_after(&after, PERSON_EVENTS_AT_ONCE);
        for uid in &uids {
            // A restore brings back the secret appointments, whose destruction is not in the log.
            let is_secret_appointment =
                tx.calendars().private().is_secret(uid) && is_private_appointment(tx, uid, user);
            if is_secret_appointment && !is_held_for(tx, &rules, uid, user) {
                holds::check_caught_up(tx.is_catching_up())?;
                tx.expire_private(uid);
                continue;
            }

            let people = tx.calendars().people().of(uid);
            // An appointment can list its creator's address. Only the link to that creator then hides it from the address's heir.
            let hides_from_heir =
                !people.invited.is_empty() && heirs.iter().any(|heir| people.is_predecessors(heir));
            if people.belongs_to(user) && !hides_from_heir && !is_held_for(tx, &rules, uid, user) {
                holds::check_caught_up(tx.is_catching_up())?;
                tx.unlink_user(uid, user);
            }
        }
        next = uids.pop();
    }
    Ok(())
}

/// Whether a hold covers a private event that the user created or owns.
fn is_held_for(tx: &Transaction<'_>, rules: &Rules, uid: &str, user: &User) -> bool {
    let calendars = tx.calendars();
    calendars.private().contains(uid)
        && !is_calendar(uid)
        && calendars.people().of(uid).belongs_to(user)
        && !holds::on_event(tx.state(), rules, uid).is_empty()
}

/// Validates a request. If operators erase themselves, the returned actor omits their name.
fn prepare(tx: &Transaction<'_>, names: &BTreeSet<String>) -> Result<(Names, Actor), CommandError> {
    permissions::check_admin(tx.log(), "erase a person")?;
    if !HashedNames::new([0; 16], names).is_sound() {
        return Err(invalid(
            "person",
            format!("expected 1 to {NAMES_MAX} names or addresses of 1 to {TOKENS_MAX} words"),
        ));
    }

    let names = Names::new(names);
    let actor = tx.actor();
    let is_self = actor.name().is_some_and(|name| names.contains(name))
        || meetings::user(tx.log(), actor).is_some_and(|user| names.contains(user.address()));
    Ok((names, if is_self { actor.anonymous() } else { actor.clone() }))
}

/// The current name of the resource that stands behind a UID from a search.
fn resource_name(tx: &Transaction<'_>, uid: &str) -> Option<String> {
    let id = uid.strip_prefix(RESOURCE_UIDS)?.parse().ok()?;
    Some(tx.calendars().bookings().register(&id)?.description().name.clone())
}

/// The reason to give when a hold stops an erasure. Only a private event's own office knows whether its calendar is held.
fn hold_reason(tx: &Transaction<'_>, rules: &Rules, uid: &str) -> KeepReason {
    let is_certain = rules.holds.contains_key(&Kept::Event(uid.to_owned()))
        || privacy::other_owners(tx.state(), uid).is_empty();
    if is_certain { KeepReason::Held } else { KeepReason::Private }
}

/// Whether a user owns a private event in which no other person takes part.
fn is_private_appointment(tx: &Transaction<'_>, uid: &str, user: &User) -> bool {
    let calendars = tx.calendars();
    calendars.private().contains(uid)
        && !is_calendar(uid)
        && calendars.people().of(uid).is_owned_by(user)
        && !policies::has_signatures(tx.state(), uid)
        && tx.event(uid).is_ok_and(|copy| {
            copy.event.policy().is_none()
                && Meeting::of(copy.event.object())
                    .attendees()
                    .all(|address| user.address_tags.contains(&Tag::of(address)))
        })
}

/// Whether the person wrote, or is mentioned in, an entry that no erasure covers yet.
fn is_in_log(
    tx: &Transaction<'_>,
    uid: &str,
    names: &Names,
    account: Option<&Account>,
    current: &Search<'_>,
) -> bool {
    let log = tx.log();
    let calendars = tx.calendars();
    let subject = calendars.documents().about(uid);
    let entries = history::entries(calendars, uid).into_iter();
    entries.filter(|at| !is_erased(log.graph(), calendars, &subject, &[*at])).any(|at| {
        if is_author(log, at, names, account) {
            return true;
        }
        let content = searchable_content(log, at);
        current.mentions(&content) && Search::new(names, &content).mentions(&content)
    })
}

/// This office knows its user by their account. Another office's user is recognized by their address there.
fn is_author(log: &Replica, at: Index, names: &Names, account: Option<&Account>) -> bool {
    let Some(author) = log.person_of(at) else { return false };
    let is_user = if log.origin_of(at) == log.origin() {
        account.is_some_and(|account| account.has_author(&author))
    } else {
        let office = log.address_name_of(&log.graph().author(at));
        is_user_name(&author) && names.contains(&address::of_person(&author, &office))
    };
    is_user || names.contains(&author)
}

/// Everything in an entry that can mention a person, in the form of an event.
fn searchable_content(log: &Replica, at: Index) -> Value {
    let mut content = Value::Object(match log.statement(at) {
        Some(Statement::Edit(edit)) => event::unflatten(
            edit.fields.iter().filter_map(|(path, leaf)| Some((path, leaf.as_ref()?))),
        ),
        Some(Statement::Approval(Approval::Propose(proposal))) => object(&proposal.content),
        Some(Statement::Approval(Approval::Approve(approval))) => object(&approval.content),
        Some(Statement::Approval(Approval::Reject(rejection))) => {
            let mut content = object(&rejection.content);
            content.insert("fasti:reason".into(), rejection.reason.into());
            content
        }
        Some(
            Statement::SignOff(sign_off)
            | Statement::SignOffRequests(sign_off, _)
            | Statement::RetractSignOff(sign_off),
        ) => [("description".to_owned(), sign_off.note.into())].into_iter().collect(),
        _ => Default::default(),
    });
    content["fasti:annotation"] = Annotation::read(log.graph(), at).content().into();
    content
}

/// Identifies an event in the audit log: by its UID, or by its hash if the UID names the person.
fn label(tx: &Transaction<'_>, uid: &str, search: &Search<'_>) -> String {
    if search.is_in(uid) || search.is_in(&uid.replace(['-', '_', '.'], " ")) {
        hex::encode(tx.calendars().documents().about(uid).0)
    } else {
        uid.to_owned()
    }
}

fn json(fields: &Flat) -> Value {
    Value::Object(event::unflatten(fields))
}
