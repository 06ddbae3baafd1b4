//! Calendar user addresses (RFC 6638, section 2.4.1), which users type to invite a resource or another user.
//!
//! Calendar apps accept only mail addresses there, so these have that form, in a domain that never receives mail (RFC
//! 2606).
//!
//! An *internal* address has that domain. A user's addresses are derived from all author names that they have had, or are
//! *assigned* by an operator. An earlier release could derive one address for several users. Their accounts are *ambiguous*,
//! and the address stays shared until an operator assigns it. A [`Tag`] is a hash for local indexes.

use fasti_base::account::Account;
use fasti_base::error::Object;
use fasti_base::ids::ResourceId;
use fasti_base::person::{Tag, User};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

const DOMAIN: &str = "fasti.invalid";

/// The limit on the part of an address that derives from a name. With a disambiguating suffix, it fits a DNS label's 63
/// bytes.
const LETTERS_MAX: usize = 40;

/// Letters that are typed without their accents.
const ACCENTS: [(&str, &str); 8] = [
    ("àáâãäå", "a"),
    ("ç", "c"),
    ("èéêë", "e"),
    ("ìíîï", "i"),
    ("ñ", "n"),
    ("òóôõöø", "o"),
    ("ß", "ss"),
    ("ùúûü", "u"),
];

/// A resource's address, such as `room-1@fasti.invalid`. Pass `id` if several resources would share the address.
pub fn of_resource(name: &str, id: Option<&ResourceId>) -> String {
    let id = id.map(|id| format!(".{}", hex::encode(&id.0[..4]))).unwrap_or_default();
    format!("{}{id}@{DOMAIN}", slug(name))
}

/// A user's address, such as `ann@denver.fasti.invalid`. A name that is a mail address is its own address.
pub fn of_person(name: &str, office: &str) -> String {
    let is_mail_address = name.contains('@') && !name.contains(' ');
    if is_mail_address {
        name.to_lowercase()
    } else {
        format!("{}@{}.{DOMAIN}", slug(name), slug(office))
    }
}

/// All addresses of a user, starting with the primary one. Mail addresses come before internal ones.
pub fn of_account(account: &Account, office: &str) -> Vec<String> {
    // An address is either derived from a name under which the user has written, or assigned to the account.
    let derived = account.authors.iter().rev().map(|author| of_person(author, office));
    let derived = derived.filter(|address| !account.lost_addresses.contains(address));
    let assigned = account.addresses.iter().cloned();
    let mail = assigned.clone().filter(|address| !is_of_network(address));

    let mut all = Vec::new();
    for address in mail.chain(derived).chain(assigned) {
        if !all.contains(&address) {
            all.push(address);
        }
    }

    // The stable sort moves internal and shared addresses to the end.
    let shared = shared_by(account, office);
    all.sort_by_key(|address| is_of_network(address) || Some(address) == shared.as_ref());
    all
}

/// The address that a user has shared with others since an earlier release, until an operator assigns it.
pub fn shared_by(account: &Account, office: &str) -> Option<String> {
    if !account.is_ambiguous {
        return None;
    }
    let address = of_person(account.first_author(), office);
    let is_assigned =
        account.addresses.contains(&address) || account.lost_addresses.contains(&address);
    (!is_assigned).then_some(address)
}

/// Derives the values by which events refer to a user.
pub fn user(account: &Account, office: &str) -> User {
    let addresses = of_account(account, office);
    let shared = account.is_ambiguous.then(|| of_person(account.first_author(), office));
    let derived = account.authors.iter().map(|author| of_person(author, office));
    let own = derived.filter(|address| Some(address) != shared.as_ref());
    User {
        address_tags: addresses.iter().map(|address| Tag::of(address)).collect(),
        addresses,
        shared_tag: shared_by(account, office).as_deref().map(Tag::of),
        author_tags: own.map(|address| Tag::of(&address)).collect(),
        predecessors: account.predecessors.clone(),
        name_tags: account.authors.iter().map(|author| Tag::of(author)).collect(),
    }
}

/// Whether an address has the form of a resource's.
pub fn is_of_resource(address: &str) -> bool {
    address.strip_suffix(DOMAIN).is_some_and(|rest| rest.ends_with('@'))
}

/// Whether an address is internal to the network, and so cannot receive mail.
pub fn is_of_network(address: &str) -> bool {
    address.strip_suffix(DOMAIN).is_some_and(|rest| rest.ends_with(['@', '.']))
}

/// The address in a `mailto:` URI, trimmed and in lowercase for comparison.
pub fn in_uri(uri: &str) -> String {
    let uri = uri.trim().to_lowercase();
    uri.strip_prefix("mailto:").unwrap_or(&uri).to_owned()
}

/// The participants of an event, with their addresses.
pub fn participants(event: &Object) -> impl Iterator<Item = (String, &Value)> {
    let all = event.get("participants").and_then(Value::as_object).into_iter().flatten();
    all.filter_map(|(_, participant)| {
        let uri = participant["sendTo"]["imip"].as_str()?;
        Some((in_uri(uri), participant))
    })
}

/// A name in ASCII letters, digits and hyphens. If that loses letters, part of the name's hash is appended.
fn slug(name: &str) -> String {
    let mut plain = String::new();
    let mut is_whole = true;
    for letter in name.to_lowercase().chars() {
        if plain.len() >= LETTERS_MAX {
            is_whole = false;
        } else if letter.is_ascii_alphanumeric() {
            plain.push(letter);
        } else if let Some((_, bare)) =
            ACCENTS.iter().find(|(accented, _)| accented.contains(letter))
        {
            plain.push_str(bare);
        } else {
            is_whole &= !letter.is_alphanumeric();
            plain.push(' ');
        }
    }
    if !is_whole || plain.trim().is_empty() {
        plain = format!("{plain} {}", hex::encode(&Sha256::digest(name)[..3]));
    }
    plain.split_whitespace().collect::<Vec<_>>().join("-")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_name_gives_an_address_that_can_be_typed() {
        assert_eq!(of_resource("Großes Büro (2)", None), "grosses-buro-2@fasti.invalid");
        assert_eq!(of_person("Ann", "New York"), "ann@new-york.fasti.invalid");
        assert_eq!(of_person("Ann@example.org", "Denver"), "ann@example.org");
        assert!(slug("会議室").is_ascii() && slug("会議室") != slug("応接室"));
    }

    /// Events store these addresses, so all builds must derive the same ones. See "Unicode tables" in `CONTRIBUTING.md`.
    #[test]
    fn names_keep_their_addresses_in_unicode_18() {
        // The other planes are unassigned or private.
        let characters = ('\0'..='\u{3ffff}').chain('\u{e0000}'..='\u{e0fff}');
        let mut digest = Sha256::new();
        for character in characters {
            digest.update(of_resource(&format!("a{character}"), None));
            digest.update(of_person(&format!("{character}@a"), ""));
        }

        let recorded = "caaf53fb3c79a6f8e878f2d0f47354314abdecdb7d428123774e94f322f1e337";
        assert_eq!(
            hex::encode(digest.finalize()),
            recorded,
            "this build changes the addresses of some names"
        );
    }
}
