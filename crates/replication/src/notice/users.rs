//! The notice in which an office lists the calendar addresses of its users.
//!
//! The format is compact, because the whole list must fit into one notice. If Ann has `ann@a.org` and `an@b.org`, and Bob has
//! `bob@a.org`, it is this map:
//!
//! ```text
//! "a.org"                  ["ann", "bob"]     the primary addresses in a domain
//! "a.org b.org\nann an"    []                 a table: its domains, and then a line for each user
//! "approvers ann@a.org"    []                 the approvers.
//! ```

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::NOTICE_BYTES_MAX;

/// The start of the key that lists the approvers.
const APPROVERS: &str = "approvers ";
/// The limit on the listed approvers. So many are practically never all authors of one change.
const APPROVERS_MAX: usize = 8;

/// The calendar addresses of an office's users: the parts before the last `@`, by domain.
///
/// Those are the primary addresses. A key without parts is a table of users with several
/// addresses: a line of domains, and a line of parts for each user, both separated by spaces.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Users(BTreeMap<String, Vec<String>>);

impl Users {
    /// Takes as many addresses as fit into a notice, from a list for each user. Each user's first one has priority.
    pub fn new(all: &[Vec<String>]) -> Self {
        Self::with_approvers(all, &[])
    }

    /// Like [`Self::new`], and lists the primary addresses of the users who may approve policies.
    pub fn with_approvers(all: &[Vec<String>], approvers: &[String]) -> Self {
        let addresses: BTreeSet<&String> = all.iter().filter_map(|own| own.first()).collect();
        // `bytes` is an upper bound on the encoded size. Each length takes up to two bytes.
        let mut bytes = 2;
        let mut users = Self::default();
        if !approvers.is_empty() {
            let listed = approvers[..approvers.len().min(APPROVERS_MAX)].join(" ");
            bytes += APPROVERS.len() + listed.len() + 3;
            users.0.insert(format!("{APPROVERS}{listed}"), Vec::new());
        }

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

    /// The approvers' primary addresses.
    pub fn approvers(&self) -> Vec<String> {
        let mut lines = self.0.keys().filter(|key| !key.contains('\n'));
        let Some(listed) = lines.find_map(|key| key.strip_prefix(APPROVERS)) else {
            return Vec::new();
        };
        listed.split(' ').take(APPROVERS_MAX).map(str::to_owned).collect()
    }

    /// Each primary address alone, and then all addresses of each user who has several.
    pub fn into_addresses(self) -> impl Iterator<Item = Vec<String>> {
        /// RFC 1035, section 2.3.4. A longer one would multiply the size of the list.
        const DOMAIN_BYTES_MAX: usize = 255;
        let join = |name: &str, domain: &str| {
            (domain.len() <= DOMAIN_BYTES_MAX).then(|| format!("{name}@{domain}"))
        };
        let mut primary = Vec::new();
        let mut several: Vec<Vec<String>> = Vec::new();
        for (key, names) in &self.0 {
            // A domain has names and one line. A table has no names and several lines.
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
