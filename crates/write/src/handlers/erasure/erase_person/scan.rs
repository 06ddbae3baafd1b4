//! Carries out an admin's request to erase a person in this office's private events.
//!
//! The request is a log entry with the person's names as hashes, and each office answers it with a [`Completion`]. A private event
//! of that user alone is destroyed. Other private events only lose the person. Users are matched by [`Tag`]s, the hashes of their
//! names and addresses.
//!
//! The background sweep calls [`PrivateScan::advance`] for one batch at a time. A request *selects* one user by an [`account_term`],
//! which is derived from their address. A name alone is not enough: erasing one "Ana Ruiz" must not destroy another's appointments.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::account::{Account, stem};
use fasti_base::error::{CommandError, Condition};
use fasti_base::names::{Names, account_term};
use fasti_base::person::{Tag, User};
use fasti_events::address;
use fasti_events::people::Search;
use fasti_events::place::{CALENDAR, is_calendar};
use fasti_model::command::PERSON_EVENTS_AT_ONCE;
use fasti_replication::bodies::retention::cleanup::{Cleanup, Completion};
use fasti_replication::log::graph::Index;
use fasti_state::retention::Rules;
use fasti_state::rules::{history, holds};

use super::{is_held_for, is_in_log, is_private_appointment, json, label, unlink_user};
use crate::handlers::events;
use crate::handlers::stored::unlisted;
use crate::interpret::Change;
use crate::transaction::Transaction;

/// Repeats the erasures that this office had completed before it was restored from an older backup.
/// They must precede the replay of deliveries, so they cannot wait for the background scan.
pub fn repeat_completed(tx: &mut Transaction<'_>) {
    let log = tx.log();
    let is_completed = |scan: &PrivateScan| {
        let mut results =
            tx.calendars().retention().completions(&log.graph().node(scan.request).hash);
        results.any(|(result, _)| log.origin_of(result) == log.origin())
    };
    let scans: Vec<_> = PrivateScan::open(tx).filter(is_completed).collect();
    for mut scan in scans {
        while scan.batch(tx) {}
    }
}

/// This office's pass over its private events for one request.
pub(crate) struct PrivateScan {
    /// The request's log entry.
    request: Index,
    names: Names,
    /// This office's users with one of these names or addresses. The first batch finds them.
    users: Vec<User>,
    /// The user whose appointments the request destroys. Those of other `users` are only reported.
    selected: Option<Selected>,
    /// The author names of all accounts.
    account_names: BTreeSet<Tag>,
    /// Private appointments of which only the shared times are left.
    to_cancel: Vec<String>,
    /// The last UID that was examined. Empty before the first batch.
    after: String,
    /// The number of events so far that still name the person, for the [`Completion`].
    remaining: u64,
}

/// The user whom a request selects.
struct Selected {
    /// `None` if an earlier release deleted the account when the user was removed.
    account: Option<Account>,
    user: User,
}

/// The results of one batch for the audit log, each as an event's [`label`].
#[derive(Default)]
struct Findings {
    destroyed: BTreeSet<String>,
    changed: BTreeSet<String>,
    /// The events that still mention the person.
    remaining: BTreeSet<String>,
    /// The destroyed appointments whose shared history still names the person.
    in_log: BTreeSet<String>,
}

impl PrivateScan {
    /// A scan for each request that this node has not finished.
    pub(crate) fn open(tx: &Transaction<'_>) -> impl Iterator<Item = Self> {
        let log = tx.log();
        let calendars = tx.calendars();
        let is_open = |(at, _): &(Index, _)| {
            log.may_write()
                && log.is_accepted(*at)
                && !calendars.cleanup().is_person_erased(&log.graph().node(*at).hash)
        };
        calendars.retention().person_requests().filter(is_open).map(|(request, hashed)| Self {
            request,
            names: Names::from_hashes(hashed),
            users: Vec::new(),
            selected: None,
            account_names: BTreeSet::new(),
            to_cancel: Vec::new(),
            after: String::new(),
            remaining: 0,
        })
    }

    /// Does one batch. Returns `None` when the scan is over.
    pub(crate) fn advance(mut self, tx: &mut Transaction<'_>) -> Option<Self> {
        if !tx.log().is_accepted(self.request) || !tx.log().may_write() {
            return None;
        }
        if self.batch(tx) {
            for uid in std::mem::take(&mut self.to_cancel) {
                if let Err(error) = cancel(tx, &uid) {
                    tx.alarm(format!("an erased appointment could not be canceled: {error}"));
                }
            }
            return Some(self);
        }

        self.release_account(tx);
        tx.forget_addresses(|address| self.names.contains(&account_term(address)));
        let request = tx.log().graph().node(self.request).hash;
        tx.mark_person_erased(&request);
        if let Err(error) =
            tx.append(Cleanup::PersonErased(Completion { request, remaining: self.remaining }))
        {
            tx.alarm(format!("the result of person erasure {request:?} was not recorded: {error}"));
        }
        None
    }

    /// Fills `users`, `selected` and `account_names`.
    fn find_users(&mut self, tx: &Transaction<'_>) {
        let office = tx.log().address_name_of(&tx.log().office());
        let mut selected = BTreeMap::new();
        for account in tx.calendars().people().accounts() {
            let user = address::user(&account, &office);
            self.account_names.extend(&user.name_tags);

            let is_named = user.addresses.iter().any(|address| self.names.contains(address))
                || account.authors.iter().any(|author| self.names.contains(&stem(author)));
            if is_named {
                self.users.push(user.clone());
            }

            // An address that several users share selects none of them.
            let selects = |tag: &Tag| {
                user.shared_tag != Some(*tag) && self.names.contains(&account_term(*tag))
            };
            if user.address_tags.iter().any(selects) {
                selected.insert(account.id(), Selected { account: Some(account), user });
            }
        }

        self.selected = match selected.len() {
            0 => {
                let user = unlisted::find(tx, |tag| self.names.contains(&account_term(tag)));
                self.users.extend(user.clone());
                user.map(|user| Selected { account: None, user })
            }
            1 => selected.into_values().next(),
            // An ambiguous request destroys no user's appointments.
            _ => None,
        };
    }

    /// Edits the next private events, and writes nothing to the log. Returns false if there were none.
    fn batch(&mut self, tx: &mut Transaction<'_>) -> bool {
        if self.after.is_empty() {
            self.find_users(tx);
        }
        let mut uids = tx.calendars().private().uids_after(&self.after, PERSON_EVENTS_AT_ONCE);
        let rules = holds::rules(tx.state());
        let request = history::signature(tx.log(), self.request);

        let mut findings = Findings::default();
        for uid in &uids {
            self.erase_in(tx, uid, &rules, request.time, &mut findings);
        }

        let Findings { destroyed, changed, remaining, in_log } = findings;
        let person = format!("the person of request {:?}", request.entry);
        tx.audit(&format!("destroyed the private appointments of {person}"), &destroyed);
        tx.audit(&format!("erased {person} from private events"), &changed);
        tx.audit(&format!("kept private events that mention {person}"), &remaining);
        tx.audit(
            &format!("left an admin to erase the shared history that names {person}"),
            &in_log,
        );
        self.remaining += (remaining.len() + in_log.len()) as u64;

        let Some(last) = uids.pop() else { return false };
        self.after = last;
        true
    }

    /// Destroys or edits one private event. One that is held, or was created after the request, is only reported.
    fn erase_in(
        &mut self,
        tx: &mut Transaction<'_>,
        uid: &str,
        rules: &Rules,
        requested_at: i64,
        findings: &mut Findings,
    ) {
        let mut fields = tx.calendars().local_fields(tx.log().graph(), uid);
        let search = Search::new(&self.names, &json(&fields));

        // Destroy the selected user's appointment.
        if let Some(Selected { account, user }) = &self.selected
            && is_private_appointment(tx, uid, user)
            && may_change(tx, uid, rules, requested_at)
            && destroy(tx, uid).is_ok()
        {
            findings.destroyed.insert(label(tx, uid, &search));
            if tx.calendars().private().contains(uid) {
                self.to_cancel.push(uid.to_owned());
            }
            // Only an admin can erase the entries that name the user as their author.
            let account = account.clone().or_else(|| account_in_history(tx, uid, user));
            if is_in_log(tx, uid, &self.names, account.as_ref(), &search) {
                findings.in_log.insert(label(tx, uid, &search));
            }
            return;
        }

        // Remove the person from any other event.
        if let Ok(reduced) = search.remove(&fields)
            && reduced != fields
            && !search.would_lose(&json(&reduced))
            && may_change(tx, uid, rules, requested_at)
            && tx.reduce_private(uid, &reduced).is_ok()
        {
            findings.changed.insert(label(tx, uid, &search));
            fields = tx.calendars().local_fields(tx.log().graph(), uid);
        }

        // Report the event if it still names the person, or belongs to a user with their name.
        let belongs_to =
            |user| is_private_appointment(tx, uid, user) || is_held_for(tx, rules, uid, user);
        let is_theirs =
            self.users.iter().any(belongs_to) || self.is_appointment_without_account(tx, uid);
        if search.is_in(uid) || search.mentions(&json(&fields)) || is_theirs {
            findings.remaining.insert(label(tx, uid, &search));
        }
    }

    /// Whether it is the appointment of a user with this name or address but no account. Earlier releases kept none after a removal.
    fn is_appointment_without_account(&self, tx: &Transaction<'_>, uid: &str) -> bool {
        let people = tx.calendars().people().of(uid);
        let mut tags = people.author.iter().chain(&people.owner);
        let is_named = tags.any(|tag| self.names.contains(&account_term(*tag)));
        let has_no_account = people.owner.is_some_and(|owner| !self.account_names.contains(&owner));
        let is_alone = people.invited.len() <= 1 && people.former.is_empty();
        is_named
            && has_no_account
            && is_alone
            && !is_calendar(uid)
            && tx.event(uid).is_ok_and(|copy| !copy.event.is_canceled())
    }

    /// Lets the node delete the user's account, unless a further request needs its addresses.
    fn release_account(&self, tx: &mut Transaction<'_>) {
        let Some(Selected { account, user }) = &self.selected else { return };
        // The requesting office decides by its plan, which also covers shared events.
        if tx.log().origin_of(self.request) == tx.log().origin() {
            return;
        }

        // Without an account, only the links from private events are left to delete.
        let Some(account) = account else {
            if self.remaining == 0
                && let Err(error) = unlink_user(tx, user)
            {
                tx.alarm(format!("private events stay linked to an erased user: {error}"));
            }
            return;
        };

        let was_searched = |address: &String| {
            let mut requests = tx.calendars().retention().person_requests();
            requests.any(|(at, hashed)| {
                tx.log().is_accepted(at) && Names::from_hashes(hashed).contains(address)
            })
        };
        if !user.addresses.iter().all(was_searched) {
            let id = BTreeSet::from([account.id().to_string()]);
            tx.audit("kept a user whose other addresses no erasure has searched for", &id);
        } else if self.remaining == 0 {
            tx.mark_account_erased(account.id());
        }
    }
}

/// Whether a private event existed at the time of the request, and no legal hold covers it.
fn may_change(tx: &Transaction<'_>, uid: &str, rules: &Rules, requested_at: i64) -> bool {
    let details = tx.calendars().private().get(uid);
    details.is_some_and(|details| details.created() <= requested_at)
        && holds::on_event(tx.state(), rules, uid).is_empty()
}

/// Recovers the name of a user without an account from their entries about an event.
fn account_in_history(tx: &Transaction<'_>, uid: &str, user: &User) -> Option<Account> {
    let entries = history::entries(tx.calendars(), uid).into_iter();
    let mut authors = entries.filter_map(|at| tx.log().person_of(at));
    authors.find(|name| user.name_tags.contains(&Tag::of(name))).map(|name| Account::new(&name))
}

/// Destroys all that only this office has of an event, except a private event's calendar, which retention needs.
fn destroy(tx: &mut Transaction<'_>, uid: &str) -> Result<(), CommandError> {
    tx.purge_personal(uid);
    if tx.calendars().private().is_secret(uid) {
        tx.expire_private(uid);
        return Ok(());
    }
    let mut left = tx.calendars().shared_fields(tx.log().graph(), uid);
    left.extend(tx.calendars().local_fields(tx.log().graph(), uid).remove_entry(CALENDAR));
    tx.reduce_private(uid, &left)
}

fn cancel(tx: &mut Transaction<'_>, uid: &str) -> Result<(), CommandError> {
    let interpretation = tx.interpret(uid, Change::Cancel, &Condition::Exists)?;
    events::apply(tx, uid, interpretation).map(drop)
}
