//! Helpers for tests of retention and erasure.

use fasti_base::disk::{Disk as _, Table};
use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use fasti_model::command::{
    ActivateLevel, Approve, Call, ErasePerson, ErasurePlan, KeepEdit, RequestPersonErasure,
};
use fasti_query::{Reader, RecordsIndex, Subject};
use fasti_replication::bodies::retention::Kept;
use fasti_replication::statement::Role;
use serde_json::{Value, json};

use super::World;

/// Two admins and an ordinary office, fully linked.
pub fn network() -> (World, [OfficeId; 3]) {
    let (mut world, founder) = World::new();
    let admin = world.join_as(founder, 2, &[Role::Admin, Role::Office]);
    let ids = [founder, admin, world.join(founder, 3, "Boston")];
    heal(&mut world);
    (world, ids)
}

pub fn activate(world: &mut World, at: OfficeId) {
    world.ask(at, ActivateLevel { level: Level::NEWEST, force: true }).unwrap();
}

pub fn isolate(world: &mut World, office: OfficeId) {
    for other in world.offices.keys().copied().collect::<Vec<_>>() {
        world.cut(office, other);
    }
}

pub fn heal(world: &mut World) {
    let ids: Vec<_> = world.offices.keys().copied().collect();
    for a in &ids {
        ids.iter().for_each(|b| world.link(*a, *b));
    }
    world.settle();
}

/// Every office writes afterward, which confirms the time to the others.
pub fn pass_days(world: &mut World, days: u64) {
    for days in [days - 1, 1] {
        world.sleep(days * 86_400);
        for id in world.offices.keys().copied().collect::<Vec<_>>() {
            let event = json!({"start": "2090-01-01T09:00:00", "title": world.wall().to_string()});
            world.put(id, &format!("clock-{id:?}"), event);
        }
        world.settle();
    }
}

/// An event of 2010. The world starts in November 2023.
pub fn old(title: &str, calendar: &str, privacy: &str) -> Value {
    json!({"title": title, "start": "2010-04-01T09:00:00", "fasti:calendar": calendar, "privacy": privacy})
}

pub fn period(calendar: &str, months: u16) -> KeepEdit {
    KeepEdit { what: Kept::Calendar(calendar.into()), months: Some(Some(months)), hold: None }
}

pub fn hold(calendar: &str, reason: Option<&str>) -> KeepEdit {
    KeepEdit {
        what: Kept::Calendar(calendar.into()),
        months: None,
        hold: Some(reason.map(Into::into)),
    }
}

pub fn set(world: &mut World, at: OfficeId, edit: KeepEdit) {
    world.ask(at, edit).unwrap();
    world.settle();
}

/// For a name that matches nothing at that office, such as another office's private calendar.
pub fn set_unmatched(world: &mut World, at: OfficeId, edit: KeepEdit) {
    world.call(at, Call::new(edit).confirmed()).unwrap();
    world.settle();
}

pub fn approve(world: &mut World, at: OfficeId, policy: &str) {
    let condition = world.reviewed(at, policy);
    world.ask(at, Approve { policy: policy.into(), supersedes: vec![], condition }).unwrap();
}

pub fn erase_person(
    world: &mut World,
    at: OfficeId,
    person: &str,
    void: &[&str],
    dry_run: bool,
) -> ErasurePlan {
    let found = Reader::office(&*world.offices[&at].disk.0)
        .find_person(&mut RecordsIndex::default(), &Subject::named(person))
        .unwrap();
    let void_approvals = void.iter().map(|uid| (*uid).to_owned()).collect();
    let request =
        ErasePerson { names: found.names.clone(), uids: found.uids, void_approvals, dry_run };
    let plan = world.ask(at, request).unwrap();
    if !dry_run {
        world.ask(at, RequestPersonErasure { names: found.names }).unwrap();
    }
    world.settle();
    plan
}

/// Whether any row on an office's disk, or any of its audit records, contains the text in any case.
pub fn stores(world: &World, at: OfficeId, text: &str) -> bool {
    let has = |bytes: &[u8]| {
        bytes.windows(text.len()).any(|part| part.eq_ignore_ascii_case(text.as_bytes()))
    };
    let mut found = world.offices[&at].audits.iter().any(|record| has(record.as_bytes()));
    for table in Table::ALL {
        let mut look = |key: &[u8], row: &[u8]| {
            found |= has(key) || has(row);
            !found
        };
        world.offices[&at].disk.0.range(table, &[], &mut look).unwrap();
    }
    found
}
