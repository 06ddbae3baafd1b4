//! Loads and stores the values that a sender last published for a policy.

use fasti_base::actor::Actor;
use fasti_base::person::Person;
use fasti_calendar::three_way::normalized;
use fasti_events::event::Flat;
use fasti_policy::fields::{AMENDMENTS, MEETING};
use fasti_policy::last_sent::{SenderValues, SentBy};
use fasti_policy::write_back::Salt;
use fasti_policy::{PolicyEvent, PolicyKind, paths};
use serde_json::{Value, json};

use crate::handlers::adoption::repeats::{SentField, sent_fields};
use crate::handlers::publications::sender::first_salt;
use crate::transaction::Transaction;

/// The credential of a program that embeds the node. No user name has a colon.
const EMBEDDED: &str = "fasti:embedded";

/// The actor's last values. `None` if the policy does not exist.
pub(super) fn load(tx: &Transaction<'_>, uid: &str) -> Option<SenderValues> {
    let salt = Salt(first_salt(tx, uid)?);
    Some(tx.calendars().sent().values(uid).of(salt, &credential(tx.actor())))
}

/// Records the fields of a publication that has succeeded, whether or not they were applied.
pub(in crate::handlers::publications) fn store(
    tx: &mut Transaction<'_>,
    request: &PolicyEvent,
    kind: PolicyKind,
    fields: &Flat,
) {
    if request.sent_by == SentBy::User {
        return;
    }
    let uid = request.uid();
    let Some(salt) = first_salt(tx, &uid) else { return };

    let mut all_senders = tx.calendars().sent().values(&uid);
    let mut own = all_senders.of(Salt(salt), &credential(tx.actor()));
    for field in values_in(tx, kind, fields) {
        own.record(&field.target, recorded_value(&field, fields).as_ref());
    }
    if all_senders.put(own) {
        tx.sent_mut().set_values(&uid, &all_senders);
    }
}

/// The values in a publication. An empty patch, such as `"limits": {}`, is none, because it leaves an object's members as they are.
pub(super) fn values_in(tx: &Transaction<'_>, kind: PolicyKind, fields: &Flat) -> Vec<SentField> {
    let mut sent = sent_fields(tx, kind, fields);
    sent.retain(|field| field.value != Some(json!({})) && field.path != AMENDMENTS.name);
    sent
}

/// The form in which the record has the value of one of a publication's `fields`.
///
/// A meeting is recorded as it was sent, because its stored form changes with the rooms' names. For example, the Hall becomes the
/// Aula, and a new room is called Hall. A platform that still sends "Hall" has not asked to move its meeting.
pub(super) fn recorded_value(field: &SentField, fields: &Flat) -> Option<Value> {
    let (_, name) = paths::split(&field.target);
    if name == MEETING.name && field.value.is_some() {
        return fields.get(&field.path).map(|sent| normalized(&sent.to_json()));
    }
    field.value.clone()
}

/// A name for the actor's credential that outlasts a user's renaming, and a token's replacement or change of scope.
fn credential(actor: &Actor) -> String {
    let Some(name) = actor.name() else { return EMBEDDED.to_owned() };
    let first_user_name = actor.account().and_then(|account| account.authors.first()).cloned();
    let token = || Person::token_authors(name).into_iter().next();
    first_user_name.or_else(token).unwrap_or_else(|| name.to_owned())
}
