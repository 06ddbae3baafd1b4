//! The rules that every history must keep. They compare outputs with each other, with their earlier state and with the
//! request. None of them computes what the product should have done.

pub(crate) mod adopted;
pub(crate) mod agreement;
pub(crate) mod conflicts;
pub(crate) mod copies;
pub(crate) mod dead_ends;
pub(crate) mod documents;
pub(crate) mod effects;
pub(crate) mod erasure;
pub(crate) mod evidence;
pub(crate) mod filters;
pub(crate) mod holders;
pub(crate) mod invitations;
pub(crate) mod meetings;
pub(crate) mod merges;
pub(crate) mod naive;
pub(crate) mod network_document;
pub(crate) mod occupancy;
pub(crate) mod offices;
pub(crate) mod ordinary;
pub(crate) mod outcomes;
pub(crate) mod quiet;
pub(crate) mod read_back;
pub(crate) mod reasons;
pub(crate) mod refusals;
pub(crate) mod rejections;
pub(crate) mod replays;
pub(crate) mod requests;
pub(crate) mod resends;
pub(crate) mod roles;
pub(crate) mod rooms;
pub(crate) mod screens;
pub(crate) mod skipped;
pub(crate) mod stages;
pub(crate) mod subscribers;
pub(crate) mod surprises;
pub(crate) mod tables;
pub(crate) mod times;
pub(crate) mod types;
pub(crate) mod waiting;

use std::collections::BTreeSet;
use std::fmt::{self, Debug};

use super::long_text;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rule {
    OutputsAgree,
    AdoptedFactsStay,
    PastStays,
    ReportsAreTrue,
    HistoryDoesNotMatter,
    FiltersSelect,
    HoldersAreCurrent,
    SystemsFollow,
    WritesReadBack,
    NewestWins,
    MergesKeepPassages,
    RejectedTextStaysOut,
    CopiesLoseNothing,
    InviteesOnlyRespond,
    OnlyPoliciesRequire,
    RoomsHaveOneHolder,
    NothingElseChanges,
    RefusalsChangeNothing,
    OrdinaryActsPass,
    ResendsAreNoEdits,
    EffectsAreTrue,
    ErasureKeepsTerms,
    PlansAreExact,
    HiddenTextStaysHidden,
    RolesHold,
    TrafficStops,
    NothingPanics,
}

/// A rule, and the input or output that broke it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Fault(pub(crate) Rule, pub(crate) &'static str);

/// The faults of one history, each with its first evidence.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Findings {
    pub(crate) found: Vec<Finding>,
    /// The number of steps that have begun.
    pub(crate) steps: usize,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Finding {
    pub(crate) fault: Fault,
    /// The number of steps that led to it.
    pub(crate) steps: usize,
    pub(crate) evidence: String,
}

impl Findings {
    pub(crate) fn add(&mut self, fault: Fault, evidence: String) {
        if self.get(fault).is_none() {
            let evidence = long_text::abbreviate(&evidence);
            self.found.push(Finding { fault, steps: self.steps, evidence });
        }
    }

    pub(crate) fn get(&self, fault: Fault) -> Option<&Finding> {
        self.found.iter().find(|finding| finding.fault == fault)
    }

    pub(crate) fn compare<T: PartialEq + Debug>(
        &mut self,
        fault: Fault,
        subject: &str,
        expected: T,
        actual: T,
    ) {
        if expected != actual {
            self.add(fault, format!("{subject}\n  expected {expected:?}\n  found    {actual:?}"));
        }
    }

    pub(crate) fn compare_sets<T: Ord + Debug>(
        &mut self,
        fault: Fault,
        subject: &str,
        expected: &BTreeSet<T>,
        actual: &BTreeSet<T>,
    ) {
        if expected != actual {
            let missing = Vec::from_iter(expected.difference(actual).take(3));
            let extra = Vec::from_iter(actual.difference(expected).take(3));
            self.add(fault, format!("{subject}\n  lacks {missing:?}\n  adds  {extra:?}"));
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rule = match self.0 {
            Rule::OutputsAgree => "All outputs agree",
            Rule::AdoptedFactsStay => "A pending change alters no fact about an adopted version",
            Rule::PastStays => "A renamed or closed office keeps its past, and blocks no update",
            Rule::ReportsAreTrue => "A report is true of the receivers' records at its time",
            Rule::HistoryDoesNotMatter => "An old subscriber holds the same records as a new one",
            Rule::WritesReadBack => "A write reads back, or an outcome names the field",
            Rule::FiltersSelect => "A filter selects the matching changes",
            Rule::HoldersAreCurrent => {
                "Each holder of a copy has the current version, or the status names it as behind"
            }
            Rule::SystemsFollow => "A system follows the adopted schedule without an operator",
            Rule::NewestWins => "The newest timed change wins in every order of arrival",
            Rule::MergesKeepPassages => "A merge invents, doubles and loses no passage",
            Rule::RejectedTextStaysOut => "A rejected or removed passage stays out of force",
            Rule::CopiesLoseNothing => "A copy changes only what it can hold",
            Rule::InviteesOnlyRespond => {
                "An invitee's calendar changes their response, and nothing else"
            }
            Rule::OnlyPoliciesRequire => "Only a policy in force creates a required meeting",
            Rule::RoomsHaveOneHolder => "A room has one holder, and users are told who it is",
            Rule::NothingElseChanges => "A write changes only what its writer named or confirmed",
            Rule::RefusalsChangeNothing => "A refusal names its cause, and changes nothing",
            Rule::OrdinaryActsPass => "An ordinary act is neither refused nor warned of",
            Rule::ResendsAreNoEdits => "A repeated value is no edit, and any other value is one",
            Rule::EffectsAreTrue => "A write lists its effects, and a dry run predicts them",
            Rule::ErasureKeepsTerms => "Erasure puts no terms in force",
            Rule::PlansAreExact => "A plan lists exactly what is then destroyed",
            Rule::HiddenTextStaysHidden => "Erased and private text stays hidden",
            Rule::RolesHold => "A role limits what its user sees, changes and is asked to do",
            Rule::TrafficStops => "An echo writes nothing, and traffic stops",
            Rule::NothingPanics => "Nothing panics",
        };
        write!(f, "{rule}: {}", self.1)
    }
}
