//! Reads and records the rows of an import's source, and tells whether a stored event belongs to the importing user.
//!
//! - Only this node keeps records of a source, such as `meetings.csv`.
//! - A row's [`SourceRow`] is stored under the hash of its row key, and names the event or policy that the row became.
//! - A row is recorded as foreign if it matched an event or policy that belongs to another office, user or source.
//! - A list of policies can come back under a new name: `policies-2026.xlsx` is recognized as a new edition of `policies-2025.xlsx`.
//!   Each name is a source, and the earliest is the list's *first source*. Every edition records its rows there too, so the first
//!   source always has the cells that were imported last.

use fasti_base::actor::Actor;
use fasti_base::error::CommandError;
use fasti_base::person::{Person, PersonRole, Tag, User};
use fasti_calendar::ical::fingerprint;
use fasti_model::{ImportSource, ItemContext};
use fasti_policy as policy;
use fasti_state::calendars::imports::SourceRow;
use fasti_state::rules::{history, meetings};

use crate::transaction::Transaction;

/// The end of each [`Source::scoped_uid`].
pub(super) const SCOPED_SUFFIX: &str = "@import";

/// The source of one imported item, and the user for whom it is imported.
pub(super) struct Source<'a> {
    /// The item's origin, and the options of the import.
    pub(super) context: &'a ItemContext,
    /// The hash that identifies the source. Its rows are recorded under it.
    pub(super) tag: Tag,
    /// A file that is imported into two calendars is two sources. Both are listed under this hash of the file's name, so that an
    /// import without a calendar can find them. `None` for a list of policies, or one without a name.
    name_tag: Option<Tag>,
    /// The importing user, or the one for whom an operator imports. Empty if the request has the office's token, and so no user.
    pub(super) user_name: String,
    /// The addresses and names of that user, by which their events are recognized.
    user: Option<User>,
    /// Known only to this office, and hashed into each [`Self::scoped_uid`].
    secret: String,
}

/// A row, and the fingerprint of the key under which it is stored.
pub(super) struct KeyedRow {
    pub(super) key_fingerprint: String,
    pub(super) row: SourceRow,
}

impl<'a> Source<'a> {
    pub(super) fn new(
        tx: &mut Transaction<'_>,
        context: &'a ItemContext,
    ) -> Result<Self, CommandError> {
        let actor = importing_actor(tx, context)?;
        let secret = load_or_create_secret(tx);
        let user_name = actor.account().map_or("", |account| account.first_author()).to_owned();

        let name_tag = context.source.name_tag(&user_name);
        let sources_with_name = match name_tag {
            Some(name) => tx.calendars().imports().namesakes(name),
            None => Vec::new(),
        };
        let tag = context.source.resolve(&user_name, &sources_with_name);

        let user = meetings::user(tx.log(), &actor);
        Ok(Self { context, tag, name_tag, user_name, user, secret })
    }

    /// The row with this key, as of this source's last import.
    pub(super) fn row(&self, tx: &Transaction<'_>, key: &str) -> Option<SourceRow> {
        tx.calendars().imports().row(self.tag, &fingerprint(&[key]))
    }

    /// The row with this key, as of the list's last import under any name. `None` if the list was not renamed, or the row is foreign.
    pub(super) fn latest_row(&self, tx: &Transaction<'_>, key: &str) -> Option<SourceRow> {
        let first_source = self.first_source_tag()?;
        let row = tx.calendars().imports().row(first_source, &fingerprint(&[key]))?;
        (!row.is_foreign).then_some(row)
    }

    /// Whether a user erased the item that the row with this key had become, under any of the list's names.
    pub(super) fn is_row_erased(&self, tx: &Transaction<'_>, key: &str) -> bool {
        let imports = tx.calendars().imports();
        let name = fingerprint(&[key]);
        [Some(self.tag), self.first_source_tag()].into_iter().flatten().any(|source| {
            // The row stays until the erasure is final.
            match imports.row(source, &name) {
                Some(row) => history::is_erased_by_user(tx.state(), &row.uid),
                None => imports.is_erased(source, &name),
            }
        })
    }

    /// The row that the file no longer has. `name` has one of two forms:
    ///
    /// - The fingerprint of a recorded row's key.
    /// - The JSON `[policy ID, amendment's day or null]`, for a row that was deleted from an exported workbook. The source may never
    ///   have imported that row, so it is built from the name.
    pub(super) fn missing_row(&self, tx: &Transaction<'_>, name: &str) -> Option<KeyedRow> {
        if self.context.source.has_policies
            && let Ok((id, amendment)) = serde_json::from_str::<(String, Option<String>)>(name)
        {
            return exported_row(tx, &id, amendment);
        }

        let row = tx.calendars().imports().row(self.tag, name)?;
        Some(KeyedRow { key_fingerprint: name.to_owned(), row })
    }

    /// Stores a row for the next import. This sets its `sheet` and `traits`.
    pub(super) fn record(&self, tx: &mut Transaction<'_>, key: &str, row: SourceRow) {
        let key_fingerprint = fingerprint(&[key]);
        let row =
            SourceRow { sheet: self.sheet_label(), traits: self.context.traits.clone(), ..row };
        tx.imports_mut().set_row(self.tag, &key_fingerprint, &row);

        // The first source gets the new cells too. A row that it already has stays on its sheet there.
        if !row.is_foreign
            && let Some(first_source) = self.first_source_tag()
        {
            let sheet = self.latest_row(tx, key).map_or(row.sheet, |old| old.sheet);
            tx.imports_mut().set_row(first_source, &key_fingerprint, &SourceRow { sheet, ..row });
        }

        if let Some(name) = self.name_tag {
            tx.imports_mut().add_namesake(name, self.tag);
        }
    }

    /// A UID for a row whose key does not identify it across the network, such as `1` or a hash of its title. The UID differs for
    /// each office and user, and another office cannot use it to guess a private title.
    pub(super) fn scoped_uid(&self, user_name: &str, key: &str) -> String {
        format!("{}{SCOPED_SUFFIX}", fingerprint(&[&self.secret, user_name, key]))
    }

    /// Whether it is known who gets a private event: the importing user, or the owner or the whole office by choice.
    pub(super) fn has_owner_for_private(&self, tx: &Transaction<'_>) -> bool {
        let has_author = tx.actor().name().is_some_and(|name| !name.is_empty());
        has_author || self.context.owner.is_some() || self.context.is_for_whole_office
    }

    /// Describes an event's owner for a warning: an office's name, or "another user". `None` if the event is the importing user's,
    /// or belongs to this office and no user.
    pub(super) fn other_owner(&self, tx: &Transaction<'_>, uid: &str) -> Option<String> {
        if let Some(office) = other_office(tx, uid) {
            return Some(office);
        }

        let people = tx.calendars().people().of(uid);
        let has_no_user = people.author.is_none() && people.owner.is_none();
        let is_own = has_no_user || self.user.as_ref().is_some_and(|user| people.belongs_to(user));
        (!is_own).then(|| "another user".into())
    }

    /// Whether the row with this `id` updates the item that release 0.2 stored as `former`, because it read the cell differently.
    /// That could also be an unrelated item, so this fails until the user has chosen.
    pub(super) fn keeps_former_id(&self, id: &str, former: &str) -> Result<bool, CommandError> {
        self.context.keeps_former_ids.ok_or_else(|| CommandError::Invalid {
            path: "ID".into(),
            problem: format!(
                "the cell shows {id:?}, and an earlier import may have stored this row as {former:?}; \
                 choose --changed-ids keep to update that one, or --changed-ids new to add another"
            ),
        })
    }

    /// `None` unless this is a renamed list of policies whose first source has a name.
    fn first_source_tag(&self) -> Option<Tag> {
        let name = self.context.first_source.clone()?;
        if name.is_empty() || !self.context.source.has_policies {
            return None;
        }
        let first_source = ImportSource { name, ..self.context.source.clone() };
        Some(first_source.tag(&self.user_name))
    }

    /// The value of [`SourceRow::sheet`]. Unrelated files that share a source's name are told apart by their list number.
    fn sheet_label(&self) -> String {
        let sheet = fingerprint(&[&self.context.sheet]);
        match self.context.list {
            0 => sheet,
            list => format!("{sheet} {list}"),
        }
    }
}

/// The key of the row for a policy's amendment from this day.
pub(super) fn amendment_key(policy_id: &str, day: &str) -> String {
    format!("{policy_id}\n{day}")
}

/// Names the office that created an event, unless it is this one.
pub(super) fn other_office(tx: &Transaction<'_>, uid: &str) -> Option<String> {
    let log = tx.log();
    let first_edit = history::edits(tx.state(), uid).first().copied()?;
    let creator = log.graph().author(first_edit);

    // An office keeps its origin when it rotates its key.
    let is_own = creator == log.office() || log.origin_of(first_edit) == log.origin();
    (!is_own).then(|| log.name_of(&creator))
}

/// The user who owns the imported events: the one whom an operator names, or else the sender of the request.
fn importing_actor(tx: &Transaction<'_>, context: &ItemContext) -> Result<Actor, CommandError> {
    let Some(name) = &context.owner else { return Ok(tx.actor().clone()) };
    tx.actor().require(PersonRole::Operator, "import for another user")?;

    let owner = Actor::user(Person { name: name.clone(), role: PersonRole::Editor })?;
    Ok(owner.with_account(tx.calendars().people().account(name)))
}

/// The secret is derived from the office's key, so that a restored node finds the same UIDs. It is then stored, so that it outlives
/// a key rotation.
fn load_or_create_secret(tx: &mut Transaction<'_>) -> String {
    if let Some(secret) = tx.calendars().imports().secret() {
        return secret;
    }
    let secret = hex::encode(tx.log().writer().signer.derive_secret("fasti import"));
    tx.imports_mut().set_secret(&secret);
    secret
}

/// The row that an export has for a policy, or for its amendment from a day. `None` if the actor may not see the policy.
fn exported_row(tx: &Transaction<'_>, id: &str, amendment: Option<String>) -> Option<KeyedRow> {
    let uid = policy::uid(id);
    meetings::check_visible(tx.state(), tx.actor(), &uid).ok()?;

    let mut row = SourceRow { uid, amendment, ..SourceRow::default() };
    let key_fingerprint = match &row.amendment {
        Some(day) => {
            // An amendment's traits identify its policy.
            row.traits = fingerprint(&[id]);
            fingerprint(&[&amendment_key(id, day)])
        }
        None => fingerprint(&[id]),
    };
    Some(KeyedRow { key_fingerprint, row })
}
