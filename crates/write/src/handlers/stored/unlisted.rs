//! Identifies a user whose account an earlier release deleted, given their address.
//!
//! Only hashes ([`Tag`]s) remain of such a user: a private event has its creator's address and its owner's name. An address or a
//! name counts as listed if an existing account has it.

use std::collections::BTreeSet;

use fasti_base::person::{Tag, User};
use fasti_events::address;
use fasti_model::command::PERSON_EVENTS_AT_ONCE;

use crate::transaction::Transaction;

/// The user without an account whose address is selected. Returns `None` unless the address and
/// the name occur only with each other, because earlier releases gave similar names one address.
pub(crate) fn find(tx: &Transaction<'_>, selects: impl Fn(Tag) -> bool) -> Option<User> {
    let calendars = tx.calendars();
    let office = tx.log().address_name_of(&tx.log().office());
    let mut listed = BTreeSet::new();
    for account in calendars.people().accounts() {
        let user = address::user(&account, &office);
        listed.extend(user.name_tags.into_iter().chain(user.address_tags));
    }

    // The creator's address and the owner's name of each private event whose owner has no account.
    let mut pairs = BTreeSet::new();
    let mut next = Some(String::new());
    while let Some(after) = next {
        let mut uids = calendars.private().uids_after(&after, PERSON_EVENTS_AT_ONCE);
        for uid in &uids {
            let people = calendars.people().of(uid);
            let owner = people.owner_if_never_public().filter(|owner| !listed.contains(owner));
            pairs.extend(owner.map(|owner| (people.author, owner)));
        }
        next = uids.pop();
    }

    let is_selected = |address: Option<Tag>| address.is_some_and(&selects);
    let (author, name) = pairs.iter().copied().find(|(author, _)| is_selected(*author))?;
    let author = author.filter(|author| !listed.contains(author))?;

    // Any other pair with a selected address or with this name could be a different user's.
    let related = pairs.iter().filter(|(address, owner)| is_selected(*address) || *owner == name);
    (related.count() == 1).then(|| User {
        address_tags: vec![author],
        author_tags: vec![author],
        name_tags: vec![name],
        ..User::default()
    })
}
