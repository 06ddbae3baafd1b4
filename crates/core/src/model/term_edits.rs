//! The request that edits a policy from the values that its author saw.

use fasti_base::error::Object;
use fasti_base::ids::EntryHash;
use jiff::civil::Date;
use serde_json::Value;

requests! {
    /// Edit a policy's terms, given the values that the author saw.
    EditTerms(EditTerms) for Office;
    /// The entries in which a draft of the network's Automerge document has edited a policy.
    FindDraftEntries {
        /// The policy ID.
        policy: String,
        /// One for each change of the draft.
        salts: Vec<[u8; 16]>,
    } for Anyone, query = true;
}

/// Edits a policy's terms, given the values that the author saw. It works like a write-back from an external system,
/// but its base is those values instead of a delivery.
///
/// With [`WithEffects`](super::command::WithEffects), every changed field has an outcome. Items that it adds at the end
/// of a list go to the end of the current one.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct EditTerms {
    /// The policy ID.
    pub policy: String,
    /// The edited fields before the edit, under their names in a payload.
    pub base: Object,
    /// The same fields after it, and directives such as `fasti:from`. A field that only the base has is cleared.
    pub terms: Object,
    /// Other values that the author has seen, by path. Replacing one is not a conflict. Null stands for an absent
    /// field.
    pub seen: Vec<(String, Value)>,
    /// The timeline that the author saw. Replacing an amended value that it shows is not a conflict.
    pub timeline: Value,
    /// The day whose terms the author saw. The default is today.
    pub day: Option<Date>,
    /// Whether the author means to add the policy. Then `base` and `terms` have all fields.
    pub is_new: bool,
    /// Whether the author is typing now. A changed line without final punctuation then counts as unfinished, and not as
    /// a heading.
    pub is_typed: bool,
    /// Whether the author's app saves each keystroke. Changing their own words in a text conflict then leaves it open.
    pub is_incremental: bool,
    /// The author's time, as Unix time in seconds.
    pub time: Option<i64>,
    /// The number of erasures and of requests to erase a person when these values were read. After another one, the
    /// request fails as unavailable, because it could bring erased text back.
    pub erasures: Option<u64>,
    /// Present if the edit comes from a draft. Then `base` and `terms` have all of the original terms, without amendments.
    ///
    /// Internal: outside the compatibility promise.
    #[doc(hidden)]
    pub draft: Option<Box<DraftEdit>>,
}

/// The parts of an edit that only a draft of the network's Automerge document has.
#[derive(Clone, Debug, Default)]
pub struct DraftEdit {
    /// All amendments before the edit, by day. It may be empty if the edit changes none.
    pub base_amendments: Object,
    /// The same after it. An amendment that only the base has is removed.
    pub amendments: Object,
    /// Whether it cancels the policy, or reinstates it. `None` if it does neither.
    pub cancels: Option<bool>,
    /// The salts of the draft's unwritten changes. The entry gets the last one. If an entry has any of them by now, the
    /// request fails as already processed.
    pub salts: Vec<[u8; 16]>,
}

/// The response to [`FindDraftEntries`].
#[derive(Clone, Debug)]
pub struct DraftEntries {
    /// Each entry with the position of its salt in the request, sorted by that position.
    pub entries: Vec<(usize, EntryHash)>,
    /// The current value for [`EditTerms::erasures`].
    pub erasures: u64,
}
