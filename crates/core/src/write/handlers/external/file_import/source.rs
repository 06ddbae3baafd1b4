//! The source of an import: the rows that it supplied before, and the events that its user may change.
//!
//! A *source* is a list that is imported repeatedly. This node records a [`SourceRow`] for each of its rows, under the fingerprint of
//! the row's *key*: its UID or policy ID. A list of policies that was recognized under a new name also keeps its *first source*
//! up to date. A row is *foreign* if it matched an event that its source does not own.

use fasti_base::actor::Actor;
use fasti_base::error::CommandError;
use fasti_base::person::{Requester, Tag, User, UserRole};
use fasti_calendar::ical::fingerprint;
use fasti_policy as policy;

use crate::model::{ImportSource, ItemContext};
use crate::state::calendars::imports::SourceRow;
use crate::state::rules::{history, meetings};
use crate::write::transaction::Transaction;

/// The end of each [`Source::scoped_uid`].
pub(super) const SCOPED: &str = "@import";

pub(super) struct Source<'a> {
    pub(super) context: &'a ItemContext,
    /// The hash under which its rows are recorded.
    pub(super) tag: Tag,
    /// The hash under which the sources with its name are listed.
    name_tag: Option<Tag>,
    /// The owner or the importing user. Empty for the office's token.
    pub(super) user_name: String,
    user: Option<User>,
    /// Part of each [`Self::scoped_uid`].
    secret: String,
}

impl<'a> Source<'a> {
    pub(super) fn new(
        tx: &mut Transaction<'_>,
        context: &'a ItemContext,
    ) -> Result<Self, CommandError> {
        let actor = match &context.owner {
            Some(name) => {
                tx.actor().require(UserRole::Operator, "import for another user")?;
                Actor::user(Requester { name: name.clone(), role: UserRole::Editor })?
                    .with_account(tx.calendars().people().account(name))
            }
            None => tx.actor().clone(),
        };

        // The secret is derived so that a restored node finds the same UIDs, and stored so that it outlives a key rotation.
        let secret = tx.calendars().imports().secret().unwrap_or_else(|| {
            let secret = hex::encode(tx.log().writer().signer.derive_secret("fasti import"));
            tx.imports_mut().set_secret(&secret);
            secret
        });

        let user_name = actor.account().map_or("", |account| account.first_author()).to_owned();
        let name_tag = context.source.name_tag(&user_name);
        let namesakes = name_tag.map(|name| tx.calendars().imports().namesakes(name));
        Ok(Self {
            context,
            tag: context.source.resolve(&user_name, &namesakes.unwrap_or_default()),
            name_tag,
            user_name,
            user: meetings::user(tx.log(), &actor),
            secret,
        })
    }

    pub(super) fn row(&self, tx: &Transaction<'_>, key: &str) -> Option<SourceRow> {
        tx.calendars().imports().row(self.tag, &fingerprint(&[key]))
    }

    /// The row in the list's first source, which has the cells of the latest edition under any name.
    pub(super) fn latest_row(&self, tx: &Transaction<'_>, key: &str) -> Option<SourceRow> {
        let row = tx.calendars().imports().row(self.first_tag()?, &fingerprint(&[key]));
        row.filter(|row| !row.is_foreign)
    }

    fn first_tag(&self) -> Option<Tag> {
        let name = self.context.first_source.clone().filter(|name| !name.is_empty())?;
        let first = ImportSource { name, ..self.context.source.clone() };
        first.has_policies.then(|| first.tag(&self.user_name))
    }

    /// A missing row and its stored key. A row that only an export lists is named by its policy's ID and its day.
    pub(super) fn missing_row(
        &self,
        tx: &Transaction<'_>,
        key: &str,
    ) -> Option<(String, SourceRow)> {
        let exported = serde_json::from_str::<(String, Option<String>)>(key).ok();
        let (id, amendment) = match exported {
            Some(name) if self.context.source.has_policies => name,
            _ => {
                let recorded = tx.calendars().imports().row(self.tag, key)?;
                return Some((key.to_owned(), recorded));
            }
        };

        let uid = policy::uid(&id);
        meetings::check_visible(tx.log(), tx.calendars(), tx.actor(), &uid).ok()?;
        let (key, traits) = match &amendment {
            Some(day) => (format!("{id}\n{day}"), fingerprint(&[&id])),
            None => (id, String::new()),
        };
        Some((fingerprint(&[&key]), SourceRow { uid, amendment, traits, ..SourceRow::default() }))
    }

    /// Remembers a row for the next import.
    pub(super) fn record(&self, tx: &mut Transaction<'_>, key: &str, row: SourceRow) {
        let mut sheet = fingerprint(&[&self.context.sheet]);
        if self.context.list != 0 {
            sheet = format!("{sheet} {}", self.context.list);
        }
        let row = SourceRow { sheet, traits: self.context.traits.clone(), ..row };
        tx.imports_mut().set_row(self.tag, &fingerprint(&[key]), &row);

        if !row.is_foreign
            && let Some(first) = self.first_tag()
        {
            let sheet = self.latest_row(tx, key).map_or(row.sheet, |old| old.sheet);
            tx.imports_mut().set_row(first, &fingerprint(&[key]), &SourceRow { sheet, ..row });
        }
        if let Some(name) = self.name_tag {
            tx.imports_mut().add_namesake(name, self.tag);
        }
    }

    /// A UID that differs for each office and user, and that no other office can derive from a title.
    pub(super) fn scoped_uid(&self, user_name: &str, key: &str) -> String {
        format!("{}{SCOPED}", fingerprint(&[&self.secret, user_name, key]))
    }

    /// Names the office or user that an event belongs to, unless that is this source's.
    pub(super) fn other_owner(&self, tx: &Transaction<'_>, uid: &str) -> Option<String> {
        if let Some(office) = other_office(tx, uid) {
            return Some(office);
        }
        let people = tx.calendars().people().of(uid);
        let has_no_user = people.author.is_none() && people.owner.is_none();
        let is_own = has_no_user || self.user.as_ref().is_some_and(|user| people.belongs_to(user));
        (!is_own).then(|| "another user".into())
    }

    /// Whether the row takes the ID under which release 0.2 stored it. The user has to decide that.
    pub(super) fn keeps_former_id(&self, id: &str, former: &str) -> Result<bool, CommandError> {
        self.context.keeps_former_ids.ok_or_else(|| CommandError::Invalid {
            path: "ID".into(),
            problem: format!(
                "the cell shows {id:?}, and an earlier import may have stored this row as {former:?}; \
                 choose --changed-ids keep to update that one, or --changed-ids new to add another"
            ),
        })
    }
}

/// Names the office that created an event, unless it is this one.
pub(super) fn other_office(tx: &Transaction<'_>, uid: &str) -> Option<String> {
    let log = tx.log();
    let first = history::edits(log, tx.calendars(), uid).first().copied()?;
    let office = log.graph().author(first);
    (office != log.office() && log.origin_of(first) != log.origin()).then(|| log.name_of(&office))
}
