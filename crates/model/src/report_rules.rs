//! The rules by which a report is built, and the tags that select them.
//!
//! A verifier recomputes a bundle's report, which must come out as the exporting release had it. So a release that changes
//! the report adds a tag to its bundles' version, as in `0.3.0+rules.3+report.2`. A new tag goes in front of the others,
//! where an older release takes it for part of the program's version.

use fasti_base::level::Level;
use fasti_replication::notice::SELECTIONS_TAG;

const REPORT_TAG: &str = "+report.2";
const TIMELINES_TAG: &str = "+rules.3";
const GRACE_TAG: &str = "+grace";
const NAMES_TAG: &str = "+names";
const ADOPTED_TAG: &str = "+adopted";
const STAGES_TAG: &str = "+stages";
const PERIODS_TAG: &str = "+periods";
const POLICIES_TAG: &str = "+policies";

/// The tags of this release's bundles, in the order in which they are written.
const TAGS: &[&str] = &[
    POLICIES_TAG,
    PERIODS_TAG,
    STAGES_TAG,
    ADOPTED_TAG,
    NAMES_TAG,
    GRACE_TAG,
    SELECTIONS_TAG,
    TIMELINES_TAG,
    REPORT_TAG,
];

/// The rules that have changed between releases, each with the release that introduced it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReportRules {
    /// How versions are compared.
    pub ignoring: Ignoring,
    /// 0.2: the report lists versions, with each office's receipts.
    pub has_versions: bool,
    /// 0.3: the report has standings and duties. A published policy can have a pending change, which an edit can discard.
    pub has_timelines: bool,
    /// 0.4: a decision can leave some changes pending, and concurrent stays are a conflict.
    pub has_selections: bool,
    /// 0.4: the report has the effects of versions and rejections.
    pub has_effects: bool,
    /// 0.5: a stay extends the time for signing off.
    pub has_stay_grace: bool,
    /// 0.5: text has offices' current names, instead of those that the policy stores.
    pub has_current_names: bool,
    /// 0.6: facts follow the adopted version or its revocation, and former offices keep their past. A publication that
    /// changes only the type is no version.
    pub has_adopted_facts: bool,
    /// 0.7: the report has each policy's stage, and its state and standing agree with that stage.
    pub has_stages: bool,
    /// After 0.7: the report has the confirmations of amendments and endings, and the offices with unapproved values.
    pub has_periods: bool,
    /// After 0.8: a bundle of all policies omits ordinary events and bookings.
    pub omits_events: bool,
    /// After 0.8: the report names silent offices and those without confirmations once, and counts only sign-offs that were
    /// requested or given.
    pub has_office_notes: bool,
    /// After 0.8: a policy's state can be `published`, and is `superseded` only once a successor has started.
    pub has_adopted_states: bool,
    /// After 0.8: the report names the users who took over others' edits.
    pub has_take_overs: bool,
}

/// The differences between two contents that do not make a new version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ignoring {
    /// As in release 0.1.
    Nothing,
    /// Responses and defaults for personal data, as in release 0.2.
    Responses,
    /// Those, and the differences that [`fasti_policy::comparable`] removes.
    ResponsesAndForm,
}

impl ReportRules {
    /// This release's rules, which also apply outside reports.
    pub const CURRENT: Self = Self {
        ignoring: Ignoring::ResponsesAndForm,
        has_versions: true,
        has_timelines: true,
        has_selections: true,
        has_effects: true,
        has_stay_grace: true,
        has_current_names: true,
        has_adopted_facts: true,
        has_stages: true,
        has_periods: true,
        omits_events: true,
        has_office_notes: true,
        has_adopted_states: true,
        has_take_overs: true,
    };

    /// The rules for a bundle with this version.
    pub fn of_bundle(version: &str) -> Self {
        let (tagged, _level) = Level::untag(version);
        let ignoring = match tagged.strip_suffix(REPORT_TAG) {
            None => Ignoring::Nothing,
            Some(rest) if rest.ends_with(TIMELINES_TAG) => Ignoring::ResponsesAndForm,
            Some(_) => Ignoring::Responses,
        };
        let has_versions = ignoring != Ignoring::Nothing;
        let has_tag = |tag| has_versions && tagged.contains(tag);

        Self {
            ignoring,
            has_versions,
            has_timelines: ignoring == Ignoring::ResponsesAndForm,
            has_selections: has_tag(SELECTIONS_TAG),
            has_effects: has_tag(SELECTIONS_TAG),
            has_stay_grace: has_tag(GRACE_TAG),
            has_current_names: has_tag(NAMES_TAG),
            has_adopted_facts: has_tag(ADOPTED_TAG),
            has_stages: has_tag(STAGES_TAG),
            has_periods: has_tag(PERIODS_TAG),
            omits_events: has_tag(POLICIES_TAG),
            has_office_notes: has_tag(POLICIES_TAG),
            has_adopted_states: has_tag(POLICIES_TAG),
            has_take_overs: has_tag(POLICIES_TAG),
        }
    }
}

/// The version of this release's bundles in a network at this level.
pub fn bundle_version(level: Level) -> String {
    level.tag(&format!("{}{}", env!("CARGO_PKG_VERSION"), TAGS.concat()))
}

/// A bundle's version without its tags.
pub(crate) fn program_version(version: &str) -> &str {
    let (tagged, _level) = Level::untag(version);
    TAGS.iter().rev().fold(tagged, |rest, tag| rest.trim_end_matches(tag))
}
