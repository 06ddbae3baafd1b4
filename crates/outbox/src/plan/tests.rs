//! Tables of inputs and the deliveries that `docs/systems.md` promises for them.

use std::collections::BTreeSet;

use fasti_base::ids::OfficeId;
use fasti_model::systems::Confirmed;
use fasti_replication::notice::systems::Filter;
use jiff::civil::{Date, date};

use super::*;
use crate::row::{Holding, Row, Ruling};

const LAST_DAY: Date = date(2027, 6, 30);
const ALL: &[&str] = &[START, UPDATE, END, CANCEL];
const DIGESTS: Digests = Digests { revision: [1; 32], content: [2; 32] };

/// One difference from the base case: a new, settled policy, and an unfiltered CloudEvents system that has nothing.
#[derive(Clone, Copy, Debug)]
enum Given {
    /// A plain callback that takes these types.
    Plain(&'static [&'static str]),
    /// A CloudEvents system that takes these types.
    Types(&'static [&'static str]),
    ApprovedOnly,
    MailsGuests,
    /// The policy's changes at entries 0, 1, 2 and so on. The last is the newest.
    History(&'static [PolicyKind]),
    OrdinaryEvent,
    Canceled,
    Withheld,
    Gone {
        is_announced: bool,
    },
    Elsewhere,
    ArrivesLate,
    Retyped,
    EndMoved,
    EndRemoved,
    Erased,
    Rejected,
    DecidedAt(Index),
    /// The system confirmed the entries before this one.
    HoldsUpTo(Index),
    HoldsCancellation,
    HoldsTentative,
    /// The version has the digests that were last sent.
    Unchanged,
    SubscribedAt(Index),
    Queued,
    Forgotten,
    Void,
    Exported,
    Imported,
}

use Given::*;
use PolicyKind::{Cancel, End, Start, Update};

#[test]
fn a_filter_selects_the_type_of_a_live_policy() {
    assert_kinds(&[
        (&[], Some(START)),
        (&[History(&[Start, Update]), HoldsUpTo(1)], Some(UPDATE)),
        // CloudEvents carry the whole state under the newest type.
        (&[History(&[Start, Update])], Some(UPDATE)),
        (&[History(&[Start, Update]), ArrivesLate], Some(START)),
        (&[History(&[Start, Update]), ArrivesLate, HoldsUpTo(1)], Some(UPDATE)),
        (&[Types(&[END])], None),
        // A later publication does not hide an undelivered one.
        (&[Types(&[START]), History(&[Start, Update])], Some(START)),
        (&[Types(&[START]), History(&[Start, Update]), HoldsUpTo(1)], None),
        (&[Types(&[START]), History(&[Start, Update]), SubscribedAt(1)], None),
        (&[Types(&[END]), History(&[Start, End, Update])], Some(END)),
        (&[Plain(ALL), History(&[Start, Update])], Some(START)),
        (&[Plain(ALL), History(&[Start, End, Update]), HoldsUpTo(1)], Some(END)),
        (&[Plain(ALL), History(&[Start, End, Update]), HoldsUpTo(1), EndMoved], Some(UPDATE)),
        // A decision is no second start, but a repeated publication is.
        (&[Plain(ALL), HoldsUpTo(1)], Some(UPDATE)),
        (&[Plain(ALL), HoldsUpTo(1), Retyped], Some(START)),
        (&[Plain(&[START]), HoldsUpTo(1)], Some(START)),
    ]);
}

#[test]
fn a_system_that_holds_a_policy_learns_of_rulings_despite_its_filter() {
    let canceled = History(&[Start, Cancel]);
    assert_kinds(&[
        (&[Types(&[START]), canceled, Canceled, HoldsUpTo(1)], Some(CANCEL)),
        (&[Plain(&[START]), canceled, Canceled, HoldsUpTo(1)], Some(CANCEL)),
        (&[Plain(&[END]), canceled, Canceled], None),
        (&[Types(&[START]), History(&[Start, Update]), HoldsUpTo(2), Rejected], Some(START)),
        (&[Types(&[START]), History(&[Start, Update]), HoldsUpTo(2), Void], Some(START)),
        // A policy that returns starts again.
        (&[History(&[Start, Cancel, Update]), HoldsUpTo(2), HoldsCancellation], Some(START)),
        (&[Types(&[UPDATE]), History(&[Start, Update]), HoldsCancellation], Some(UPDATE)),
    ]);
}

#[test]
fn a_filter_never_causes_a_false_type() {
    let canceled = History(&[Start, Cancel]);
    assert_kinds(&[
        (&[Types(&[START]), canceled, Canceled], None),
        (&[Plain(&[START]), canceled, Canceled], None),
        // The start may have arrived.
        (&[Plain(&[START]), canceled, Canceled, Queued], Some(CANCEL)),
        (&[Types(&[START]), canceled, Canceled, Forgotten], Some(CANCEL)),
        (&[Types(&[CANCEL]), History(&[Start, Cancel, Start])], None),
        (&[Types(&[END]), History(&[Start, End, Update]), EndRemoved], None),
    ]);
}

#[test]
fn a_withheld_or_erased_event_reaches_only_systems_that_may_have_it() {
    let (quiet, announced) = (Gone { is_announced: false }, Gone { is_announced: true });
    assert_kinds(&[
        (&[Withheld], None),
        (&[Withheld, HoldsUpTo(1)], Some(CANCEL)),
        (&[Withheld, Queued], Some(CANCEL)),
        (&[Withheld, Forgotten], Some(CANCEL)),
        (&[Withheld, HoldsCancellation], None),
        (&[Withheld, HoldsCancellation, Erased], Some(CANCEL)),
        (&[quiet], None),
        (&[quiet, HoldsCancellation], Some(CANCEL)),
        (&[quiet, Queued], Some(CANCEL)),
        (&[quiet, Imported], Some(CANCEL)),
        (&[announced], Some(CANCEL)),
    ]);
}

#[test]
fn a_copy_outside_the_filters_calendars_is_recalled() {
    let cases: &[(&[Given], bool, Option<&str>)] = &[
        (&[OrdinaryEvent], true, Some("event_cancel")),
        (&[OrdinaryEvent, HoldsCancellation], true, None),
        (&[OrdinaryEvent, MailsGuests], false, None),
        (&[OrdinaryEvent, Exported], true, Some("event_cancel")),
        (&[OrdinaryEvent, Exported, Canceled], true, Some("event_cancel")),
        (&[OrdinaryEvent, Imported, Canceled], false, None),
        (&[OrdinaryEvent, Void], true, Some("event_cancel")),
        (&[OrdinaryEvent, Void, HoldsCancellation], true, None),
        (&[OrdinaryEvent, Void, Imported], false, Some("event_update")),
        (&[OrdinaryEvent, Void, MailsGuests], false, Some("event_update")),
        (&[Void], true, Some(CANCEL)),
    ];
    for (given, is_recall, kind) in cases {
        let planned = with(&[&[Elsewhere, HoldsUpTo(1)], *given].concat(), |input, _| plan(input));
        assert_eq!((planned.is_recall, planned.kind), (*is_recall, *kind), "{given:?}");
    }
}

#[test]
fn a_plain_callback_gets_a_start_before_an_end() {
    let ended = History(&[Start, End]);
    let cases: &[(&[Given], Option<Index>)] = &[
        (&[Plain(ALL), ended], Some(1)),
        (&[Plain(ALL), ended, HoldsUpTo(1)], None),
        (&[Plain(ALL), History(&[Start, Cancel, End]), HoldsUpTo(2), HoldsCancellation], Some(2)),
        (&[Plain(&[END]), ended], None),
        (&[ended], None),
    ];
    for (given, after_start) in cases {
        let expected =
            DeliveryPlan { kind: Some(END), is_recall: false, after_start: *after_start };
        assert_eq!(with(given, |input, _| plan(input)), expected, "{given:?}");
    }
}

#[test]
fn unchanged_content_is_sent_again_only_with_a_reason() {
    let cases: &[(&[Given], &str, bool)] = &[
        (&[Plain(ALL), HoldsUpTo(1)], UPDATE, true),
        (&[Plain(ALL), HoldsUpTo(1), Unchanged], UPDATE, false),
        (&[Plain(ALL), HoldsUpTo(1), Unchanged, Retyped], UPDATE, false),
        (&[Plain(ALL), HoldsUpTo(1), Unchanged, Retyped], END, true),
        (&[Plain(&[START, UPDATE]), HoldsUpTo(1), Unchanged, Retyped], UPDATE, true),
        (&[Plain(&[START, UPDATE]), HoldsUpTo(1), Unchanged, Retyped], START, false),
        (&[Plain(ALL), HoldsUpTo(1), Unchanged, HoldsTentative], START, false),
        (&[HoldsUpTo(1), Unchanged, Retyped], START, false),
        (&[HoldsUpTo(1), Unchanged, Retyped, HoldsTentative], START, true),
        (&[HoldsUpTo(1), Unchanged, Retyped, Queued], START, true),
        (&[ApprovedOnly, HoldsUpTo(1), Unchanged], START, false),
        (&[ApprovedOnly, HoldsUpTo(1), Unchanged], END, true),
        // A pending edit does not announce a version that was approved before the subscription.
        (&[ApprovedOnly, DecidedAt(1), SubscribedAt(2)], START, false),
        (&[ApprovedOnly, DecidedAt(2), SubscribedAt(2)], START, true),
        (&[OrdinaryEvent, HoldsUpTo(1), Unchanged], "event_update", true),
    ];
    for (given, kind, expected) in cases {
        let found = with(given, |input, digests| is_news(input, digests, kind));
        assert_eq!(found, *expected, "{kind} for {given:?}");
    }
}

fn assert_kinds(cases: &[(&[Given], Option<&str>)]) {
    for (given, kind) in cases {
        assert_eq!(with(given, |input, _| plan(input)).kind, *kind, "{given:?}");
    }
}

/// Builds a case's input, and passes it on with its digests.
fn with<T>(given: &[Given], read: impl FnOnce(&Input<'_>, Option<Digests>) -> T) -> T {
    let mut filter = Filter::default();
    for fact in given {
        match fact {
            Plain(types) | Types(types) => {
                filter.types.extend(types.iter().map(|&name| name.into()));
            }
            ApprovedOnly => filter.approved = true,
            _ => {}
        }
    }
    let mut input = base_case(&filter);
    given.iter().for_each(|fact| apply(*fact, &mut input));
    let Version { kind, selection, transitions, is_policy, .. } = &mut input.version;
    transitions
        .retain(|found| filter.accepts(found.kind.as_str()) && !selection.is_outside_calendars);
    selection.is_selected = filter.accepts(kind) && !selection.is_outside_calendars;
    selection.is_selected_as_start = filter.accepts(START) && !selection.is_outside_calendars;
    selection.tracks_history = *is_policy && !filter.types.is_empty();
    read(&input, (input.system.is_plain || input.version.has_versions()).then_some(DIGESTS))
}

fn base_case(filter: &Filter) -> Input<'_> {
    let system = System { filter, is_plain: false, is_mail: false, keeps_copies: false };
    let known = Known {
        row: Row::default(),
        cursor: 0,
        queue_state: QueueState::Absent,
        origin: None,
        is_forgotten: false,
        is_history_changed: false,
    };
    let selection = Selection {
        is_selected: true,
        is_selected_as_start: true,
        is_in_scope: true,
        is_outside_calendars: false,
        tracks_history: false,
    };
    let version = Version {
        presence: Presence::Live,
        kind: START,
        state: DeliveryState::Settled,
        selection,
        is_policy: true,
        arrives_late: false,
        is_retyped: false,
        is_approved_as_is: false,
        ruling: Some(Ruling::default()),
        last_decision: None,
        end: Some(LAST_DAY),
        erased_before: 0,
        transitions: transitions(&[Start]),
    };
    Input { system, known, version }
}

fn apply(fact: Given, Input { system, known, version }: &mut Input<'_>) {
    let canceled = || Ruling { status: Some(NotBinding::Cancelled), ..Ruling::default() };
    match fact {
        Types(_) | ApprovedOnly => {}
        Plain(_) => system.is_plain = true,
        MailsGuests => (system.is_mail, system.keeps_copies) = (true, true),
        History(kinds) => {
            version.transitions = transitions(kinds);
            version.kind = kinds.last().map_or(START, |kind| kind.as_str());
        }
        OrdinaryEvent => {
            (version.kind, version.is_policy, version.ruling) = ("event_update", false, None);
            version.transitions.clear();
        }
        Canceled | Withheld | Gone { .. } => {
            version.kind = if version.is_policy { CANCEL } else { "event_cancel" };
            version.state = DeliveryState::Cancelled;
            version.ruling = version.is_policy.then(canceled);
            version.presence = match fact {
                Withheld => Presence::Withheld,
                Gone { is_announced } => Presence::Gone { is_announced },
                _ => Presence::Live,
            };
        }
        Elsewhere => version.selection.is_outside_calendars = true,
        ArrivesLate => version.arrives_late = true,
        Retyped => version.is_retyped = true,
        EndMoved => version.end = LAST_DAY.tomorrow().ok(),
        EndRemoved => version.end = None,
        Erased => version.erased_before = 5,
        Rejected => version.ruling = Some(Ruling { status: None, decision: "rejected".into() }),
        DecidedAt(at) => version.last_decision = Some(at),
        HoldsUpTo(cursor) => {
            confirm(&mut known.row, START, DeliveryState::Settled, Ruling::default());
            known.cursor = cursor;
        }
        HoldsCancellation => confirm(&mut known.row, CANCEL, DeliveryState::Cancelled, canceled()),
        HoldsTentative => known.row.holding.iter_mut().for_each(|held| held.is_tentative = true),
        Unchanged => known.row.sent.revision = Some(DIGESTS.revision),
        SubscribedAt(cursor) => known.cursor = cursor,
        Queued => known.queue_state = QueueState::Queued(None),
        Forgotten => known.is_forgotten = true,
        Void => known.is_history_changed = true,
        Exported => known.origin = Some(CopyOrigin::Copy),
        Imported => known.origin = Some(CopyOrigin::Original),
    }
}

fn confirm(row: &mut Row, kind: &str, state: DeliveryState, ruling: Ruling) {
    let (kinds, kind) = (BTreeSet::from([kind.to_owned()]), kind.to_owned());
    row.confirmed = Some(Confirmed { version: 1, kind, state, at: 0, attempts: 1, applied: None });
    let content = DIGESTS.content;
    row.holding =
        Some(Holding { content, ruling, is_tentative: false, kinds, entries: Vec::new() });
    row.sent.revision = Some([0; 32]);
}

fn transitions(kinds: &[PolicyKind]) -> Vec<Transition> {
    let (office, end) = (OfficeId([1; 32]), Some(LAST_DAY));
    (0..).zip(kinds).map(|(at, &kind)| Transition { at, kind, office, end }).collect()
}
