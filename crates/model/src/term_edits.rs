//! The request that edits a policy from the values that its author saw.

use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_base::ids::EntryHash;
use serde_json::Value;

requests! {
    /// Edit a policy's terms, given the values that the author saw.
    EditTerms(EditTerms) for Office;
    /// The entries in which a draft of the network's Automerge document has edited a policy.
    FindDraftEntries {
        /// The policy ID.
        policy: String,
        /// How to recognize them.
        search: DraftSearch,
    } for Anyone, query = true;
}

/// Writes one policy's part of an Automerge draft. It works like a write-back from an external system, but its base is the
/// values that the author saw.
///
/// In its [`Outcome`](crate::command::Outcome), every changed field has a result. Items that it adds at the end
/// of a list go to the end of the current one.
#[derive(Clone, Debug, Default)]
pub struct EditTerms {
    /// The policy ID.
    pub policy: String,
    /// All of the original terms before the edit, under their names in a payload.
    pub base: Object,
    /// The same after it, and directives such as `fasti:review`. A field that only the base has is cleared.
    pub terms: Object,
    /// Whether the author means to add the policy.
    pub is_new: bool,
    /// The number of erasures and of requests to erase a person when these values were read. After another one, the
    /// request fails as unavailable, because it could bring erased text back.
    pub erasures: u64,
    /// The rest of the edit.
    pub draft: Box<DraftEdit>,
}

/// The amendments, status and earlier submits of a policy in an Automerge draft.
#[derive(Clone, Debug, Default)]
pub struct DraftEdit {
    /// All amendments before the edit, by day. It may be empty if the edit changes none.
    pub base_amendments: Object,
    /// The same after it. An amendment that only the base has is removed.
    pub amendments: Object,
    /// Whether it cancels the policy, or reinstates it. `None` if it does neither.
    pub cancels: Option<bool>,
    /// Whether the draft has changed the status, and shows the policy as canceled.
    pub is_canceled: bool,
    /// When the draft last touched each path in a payload, as a Unix time in microseconds. The empty path is the whole policy.
    /// A missing or future time counts as now.
    pub times: BTreeMap<String, i64>,
    /// The conflicts whose shown values it assigns.
    pub kept: Vec<KeptValue>,
    /// The policy when the draft was cloned. `None` if the draft adds it.
    pub cloned: Option<DraftVersion>,
    /// How to recognize the draft's entries. The first new entry gets the last salt.
    pub search: DraftSearch,
    /// The number of those entries when the edit was read. If it differs by now, the request fails as already processed.
    pub entry_count: usize,
    /// Whether an earlier submit had the same last change. A retry proposes nothing again.
    pub is_retry: bool,
}

/// A policy in one version of a draft.
#[derive(Clone, Debug, Default)]
pub struct DraftVersion {
    /// All of the original terms.
    pub terms: Object,
    /// All amendments, by day. It may be empty if the draft changes none.
    pub amendments: Object,
    /// Whether it is canceled. It may be false if the draft does not change that.
    pub is_canceled: bool,
}

/// A conflict's shown value that a draft assigns.
#[derive(Clone, Debug)]
pub struct KeptValue {
    /// Its path in a payload.
    pub path: String,
    /// The value, as the network's document shows it.
    pub shown: Value,
    /// The conflict's other values that the draft had.
    pub rivals: Vec<Value>,
    /// The salt of the entry that settles the conflict, unless that is the submit's first entry.
    pub salt: [u8; 16],
}

/// What identifies a draft's entries for one policy.
#[derive(Clone, Debug, Default)]
pub struct DraftSearch {
    /// One salt for each change of the draft. A *position* is an index among them.
    pub salts: Vec<[u8; 16]>,
    /// Entries that all of the draft's descend from.
    pub base: Vec<EntryHash>,
}

/// The response to [`FindDraftEntries`].
#[derive(Clone, Debug)]
pub struct DraftEntries {
    /// Each entry with the position of its salt, sorted by position and hash.
    pub entries: Vec<(usize, EntryHash)>,
    /// The fields whose last written values awaited approval, and were rejected, discarded or undone.
    pub withdrawn: Vec<WrittenField>,
    /// The fields whose last entry was unknown to the office that wrote the draft's later changes.
    pub overlooked: Vec<WrittenField>,
    /// The current value for [`EditTerms::erasures`].
    pub erasures: u64,
    /// Whether there are other offices, which may have entries of the draft that this one lacks.
    pub has_other_offices: bool,
}

/// A field that is not written as far as the draft's last entry suggests.
#[derive(Clone, Debug)]
pub struct WrittenField {
    /// Its path in a payload.
    pub path: String,
    /// The position up to which it is written. `None` if not at all.
    pub position: Option<usize>,
}
