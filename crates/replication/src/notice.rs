//! Notices: each office's signed reports of its current state. They are outside the log, and only the latest per topic
//! is kept. An acknowledgment of the whole log takes a few hundred bytes, regardless of the number of entries and
//! offices.

pub mod systems;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::codec::exactly;
use fasti_base::ids::{Digest, EntryHash, Incarnation, OfficeId};
use fasti_base::level::Level;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::log::entry::{Signature, Signer, Verifier};

/// The maximum number of heads in an acknowledgment. A truncated list is incomplete but true, and a node with the same
/// frontier learns the rest from the digest.
pub const ACK_HEADS_MAX: usize = 64;

/// The largest body, in bytes. Reports on external systems are the longest.
pub const NOTICE_BYTES_MAX: usize = 16 * 1024;

/// A notice's topic. Each office has one latest notice per topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Topic {
    /// [`Acknowledgement`].
    Acknowledgement,
    /// [`Presence`].
    Presence,
    /// [`Systems`](systems::Systems).
    Systems,
    /// [`Users`]. Only in networks whose members all support feature level 2.
    Users,
    /// An author's request for acknowledgments. It has its own message, and is never stored.
    Poll,
    /// The reply to a poll. It has its own message, and is never stored.
    Reply,
}

impl Topic {
    /// The topics that every office stores.
    pub(crate) const STORED: [Self; 4] =
        [Self::Acknowledgement, Self::Presence, Self::Systems, Self::Users];
}

/// An office's statement that it durably holds these heads and their ancestors.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Acknowledgement {
    /// The log that the office is writing.
    pub incarnation: Incarnation,
    /// Its last sequence number in that log at that moment; 0 before its first entry.
    pub seq: u64,
    /// Whether it holds no deferred entry. Its next entry does not descend from deferred ones.
    pub understands: bool,
    /// The digest of its frontier.
    pub digest: Digest,
    /// Its heads; at most [`ACK_HEADS_MAX`].
    pub heads: Vec<EntryHash>,
}

/// An office's addresses and software version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Presence {
    /// Multiaddresses, most useful first.
    pub addresses: Vec<String>,
    /// The newest merge rules that it understands.
    pub rules: u8,
    /// The program's version, tagged with the highest level that it supports: see [`fasti_base::level::Level::tag`].
    pub version: String,
}

impl Presence {
    /// Appends a time zone database version to a program version. Fasti 0.1 cannot decode additional fields, but
    /// accepts any version text.
    pub fn tag_tzdb(version: &str, tzdb: &str) -> String {
        format!("{version}{TZDB_TAG}{tzdb}")
    }

    /// This release's version, with the tags `+clocks` and [`SELECTIONS_TAG`].
    ///
    /// Internal: outside the compatibility promise.
    pub fn own_version() -> String {
        format!("{}{CLOCKS_TAG}{SELECTIONS_TAG}", env!("CARGO_PKG_VERSION"))
    }

    /// Adds the office's IANA time zone to a program version, before its other tags.
    ///
    /// Internal: outside the compatibility promise.
    pub fn tag_zone(version: &str, zone: &str) -> String {
        let (program, tags) = version.split_at(version.find('+').unwrap_or(version.len()));
        // The sign in a name such as `Etc/GMT+5` would begin another tag.
        format!("{program}{ZONE_TAG}{}{tags}", zone.replace('+', "%2B"))
    }

    /// The zone in the result of [`Self::tag_zone`]. Releases up to 0.6 announce none.
    ///
    /// Internal: outside the compatibility promise.
    pub fn zone_in(version: &str) -> Option<String> {
        let (_, rest) = version.split_once(ZONE_TAG)?;
        Some(rest.split('+').next()?.replace("%2B", "+"))
    }

    /// Whether the node reads reports on its clock.
    pub(crate) fn supports_clocks(&self) -> bool {
        self.version.split('+').any(|tag| tag == &CLOCKS_TAG[1..])
    }

    /// Whether the node knows that a decision can leave earlier edits unreviewed.
    ///
    /// Internal: outside the compatibility promise.
    pub fn supports_selections(&self) -> bool {
        self.version.split('+').any(|tag| tag == &SELECTIONS_TAG[1..])
    }

    /// The program's version without tags.
    pub fn program_version(&self) -> &str {
        let version = Level::untag(&self.version).0;
        let version = version.rsplit_once(TZDB_TAG).map_or(version, |(version, _)| version);
        let version = version.split_once(ZONE_TAG).map_or(version, |(version, _)| version);
        version.trim_end_matches(SELECTIONS_TAG).trim_end_matches(CLOCKS_TAG)
    }

    /// The version of the time zone database, such as `2025b`. Fasti 0.1 does not report it.
    pub fn tzdb(&self) -> Option<&str> {
        Level::untag(&self.version).0.rsplit_once(TZDB_TAG).map(|(_, tzdb)| tzdb)
    }
}

const TZDB_TAG: &str = "+tzdb.";
const ZONE_TAG: &str = "+zone.";
const CLOCKS_TAG: &str = "+clocks";

/// The tag of [`Presence::supports_selections`].
///
/// It precedes the tag `+tzdb.`, so release 0.3 takes it for part of the program's version.
pub const SELECTIONS_TAG: &str = "+selections";

/// The calendar addresses of an office's users: the parts before the last `@`, by domain.
///
/// Those are the primary addresses. A key without parts, which release 0.2 ignores, is a table of users with several
/// addresses: a line of domains, and a line of parts for each user, both separated by spaces.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Users(BTreeMap<String, Vec<String>>);

impl Users {
    /// Takes as many addresses as fit into a notice. Each user's first one has priority.
    ///
    /// Internal: outside the compatibility promise.
    pub fn new(all: &[Vec<String>]) -> Self {
        let addresses: BTreeSet<&String> = all.iter().filter_map(|own| own.first()).collect();
        // Each length takes up to two bytes.
        let mut bytes = 2;
        let mut users = Self::default();
        for (name, domain) in addresses.iter().filter_map(|address| address.rsplit_once('@')) {
            let domain_bytes = if users.0.contains_key(domain) { 0 } else { domain.len() + 4 };
            let length_bytes = 1 + name.len() / 128;
            bytes += domain_bytes + length_bytes + name.len();
            if bytes > NOTICE_BYTES_MAX {
                break;
            }
            users.0.entry(domain.to_owned()).or_default().push(name.to_owned());
        }

        // The lines of each table, by its line of domains.
        let mut tables: BTreeMap<String, String> = BTreeMap::new();
        for own in all.iter().filter(|own| own.len() > 1) {
            let (names, domains): (Vec<&str>, Vec<&str>) =
                own.iter().filter_map(|address| address.rsplit_once('@')).unzip();
            let head = domains.join(" ");
            let line = format!("\n{}", names.join(" "));
            bytes += line.len() + if tables.contains_key(&head) { 0 } else { head.len() + 3 };
            if bytes > NOTICE_BYTES_MAX {
                break;
            }
            tables.entry(head).or_default().push_str(&line);
        }
        users.0.extend(tables.into_iter().map(|(head, lines)| (head + &lines, Vec::new())));
        users
    }

    /// Each primary address alone, and then all addresses of each user who has several.
    ///
    /// Internal: outside the compatibility promise.
    pub fn into_addresses(self) -> impl Iterator<Item = Vec<String>> {
        /// RFC 1035, section 2.3.4. A longer one would multiply the size of the list.
        const DOMAIN_BYTES_MAX: usize = 255;
        let join = |name: &str, domain: &str| {
            (domain.len() <= DOMAIN_BYTES_MAX).then(|| format!("{name}@{domain}"))
        };
        let mut primary = Vec::new();
        let mut several: Vec<Vec<String>> = Vec::new();
        for (key, names) in &self.0 {
            primary.extend(names.iter().filter_map(|name| Some(vec![join(name, key)?])));
            let mut lines = key.lines();
            let domains: Vec<&str> = lines.next().unwrap_or_default().split(' ').collect();
            for line in lines {
                several.push(
                    line.split(' ')
                        .zip(&domains)
                        .filter_map(|(name, domain)| join(name, domain))
                        .collect(),
                );
            }
        }
        primary.into_iter().chain(several)
    }
}

/// A notice with its signature.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedNotice {
    /// The signing office.
    pub office: OfficeId,
    /// The topic, which determines the body's type.
    pub topic: Topic,
    /// Increases with each of the office's notices on the topic. The highest wins.
    pub counter: u64,
    /// The encoded [`Acknowledgement`], [`Presence`], [`Systems`](systems::Systems) or [`Users`].
    #[serde(with = "serde_bytes")]
    pub body: Vec<u8>,
    /// By the office, over all of the above.
    pub signature: Signature,
}

impl SignedNotice {
    /// Encodes and signs a notice.
    pub fn new(signer: &Signer, topic: Topic, counter: u64, body: &impl Serialize) -> Self {
        let office = signer.office();
        let body = postcard::to_stdvec(body).unwrap_or_default();
        let signature = signer.sign(&digest(&office, topic, counter, &body));
        Self { office, topic, counter, body, signature }
    }

    /// Whether the office signed it and it is within limits.
    pub fn is_genuine(&self, verifier: &dyn Verifier) -> bool {
        let digest = digest(&self.office, self.topic, self.counter, &self.body);
        self.body.len() <= NOTICE_BYTES_MAX
            && verifier.verify(&self.office, &digest, &self.signature)
    }

    /// Encodes the notice for storage.
    pub fn encode(&self) -> Vec<u8> {
        postcard::to_stdvec(self).unwrap_or_default()
    }

    /// Decodes a stored notice.
    ///
    /// # Errors
    /// If the bytes do not start with a notice.
    pub fn decode(bytes: &[u8]) -> Result<Self, postcard::Error> {
        postcard::from_bytes(bytes)
    }

    /// The body as an acknowledgment, if it is one.
    pub fn acknowledgement(&self) -> Option<Acknowledgement> {
        self.body_as(Topic::Acknowledgement)
    }

    /// The body as a list of users, if it is one.
    pub fn users(&self) -> Option<Users> {
        self.body_as(Topic::Users)
    }

    /// The body as a presence, if it is one.
    pub fn presence(&self) -> Option<Presence> {
        self.body_as(Topic::Presence)
    }

    /// The decoded body. `None` if the notice has another topic, or is malformed.
    fn body_as<T: DeserializeOwned>(&self, topic: Topic) -> Option<T> {
        if self.topic == topic { exactly(&self.body).ok() } else { None }
    }
}

fn digest(office: &OfficeId, topic: Topic, counter: u64, body: &[u8]) -> [u8; 32] {
    let mut sha = Sha256::new();
    sha.update(b"fasti/notice/1\0");
    sha.update(office.0);
    sha.update([topic as u8]);
    sha.update(counter.to_be_bytes());
    sha.update(body);
    sha.finalize().into()
}
