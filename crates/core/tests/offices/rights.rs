//! Who may ask for what: the core does what the table of requests says, and so does the documentation.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;

use common::{World, signer};
use fasti_base::error::{CommandError, Condition, Object};
use fasti_base::ids::{OfficeId, TicketId};
use fasti_base::level::Level;
use fasti_base::person::{Person, PersonRole};
use fasti_events::collection::{CalendarObject, Place};
use fasti_model::command::{
    ActivateLevel, AnswerRequests, Approve, AsOf, BookRequest, Call, Cancel, CancelBooking,
    Command, DeleteObject, Discard, EditCalendar, EditMember, EditPolicySettings, EditResource,
    EditRetention, Erase, ErasePerson, ImportCopy, ImportEdit, ItemImport, KeepEdit, MoveObject,
    NewResource, Patch, Propose, Put, PutObject, RIGHTS, Reject, ReplaceKey, Request as _,
    RequestPersonErasure, Resolve, ResourceEdit, Restore, RetractProposal, RetractSignOff, Revoke,
    Right, Save, SchedulingContext, SignOff, SourceItem, Undo, UndoWithEffects,
};
use fasti_model::lists::ListErasures;
use fasti_model::systems::SubscriptionId;
use fasti_policy::PolicyEvent;
use fasti_replication::bodies::approval::FourEyes;
use fasti_replication::bodies::resource::{Description, ResourceKind, Terms};
use fasti_replication::bodies::retention::Kept;
use fasti_replication::statement::{Admit, Invite, KeyRequest, Remove, Role, Succeed};
use serde_json::{Value, json};

use crate::common;

/// One of each request that takes a role. Many are about what isn't there: what matters is whether they get so far.
fn requests(world: &World, by: OfficeId) -> Vec<Command> {
    let none = || "none".to_owned();
    let (uid, policy, condition) = (none(), "A".to_owned(), Condition::Always);
    let event = Object::from_iter([("start".to_owned(), json!("2030-04-01T09:00:00"))]);
    let publication =
        json!({"type": "policy_start", "payload": {"policy_id": "A", "start_date": "2030-04-01"}});
    let terms = Terms { capacity: 1, before: 0, after: 0 };
    let description = Description { name: by.to_string(), kind: ResourceKind::Room, terms };
    let key = signer(200);
    let place = |name: &str| Place { calendar: "default".into(), name: name.into() };
    let body = b"BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\nUID:c\r\nDTSTART:20300401T090000\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n";
    vec![
        PutObject {
            place: place("c"),
            object: Box::new(CalendarObject::parse(body).unwrap()),
            condition: condition.clone(),
            schedule_tag: None,
            scheduling: SchedulingContext { user: none(), users: [].into(), zone: None },
        }
        .into(),
        DeleteObject { place: place("none"), condition: condition.clone(), schedule_tag: None }
            .into(),
        MoveObject {
            from: place("none"),
            to: place("d"),
            is_copy: false,
            overwrite: true,
            condition: condition.clone(),
            schedule_tag: None,
        }
        .into(),
        PolicyEvent::from_json(publication).unwrap().into(),
        fasti_model::command::EditTerms::default().into(),
        Put { uid: "a".into(), event: event.clone(), condition: condition.clone() }.into(),
        Patch { uid: "a".into(), patch: event.clone(), condition: condition.clone() }.into(),
        Cancel { uid: uid.clone(), condition: condition.clone() }.into(),
        Save {
            uid: "b".into(),
            event,
            place: Place { calendar: "default".into(), name: "b".into() },
            condition: condition.clone(),
        }
        .into(),
        fasti_model::command::Split {
            uid: none(),
            recurrence_id: Default::default(),
            new_uid: none(),
            patch: Object::new(),
            condition: Condition::Always,
            dry_run: false,
        }
        .into(),
        fasti_model::command::EditEvent {
            uid: none(),
            recurrence_id: None,
            scope: fasti_model::command::EditScope::All,
            patch: None,
            book: None,
            release: None,
            new_uid: none(),
            condition: Condition::Always,
            parts: None,
        }
        .into(),
        fasti_model::command::Undelete { uid: none(), condition: Condition::Always }.into(),
        fasti_model::command::UndoEdit { id: none() }.into(),
        fasti_model::command::Respond {
            uid: none(),
            attendee: Some(none()),
            recurrence_id: None,
            response: fasti_events::participant::Response::Accepted,
            condition: Condition::Always,
        }
        .into(),
        ItemImport {
            item: SourceItem::Policy(Object::new()).into(),
            dry_run: true,
            predictions: Default::default(),
            context: Default::default(),
        }
        .into(),
        Discard { uid: uid.clone(), condition: condition.clone() }.into(),
        EditCalendar { calendar: "team".into(), patch: None }.into(),
        Resolve { conflict: none(), keep: Value::Null }.into(),
        ImportEdit {
            subscription: SubscriptionId(1),
            uid: uid.clone(),
            event: None,
            before: None,
            calendar: None,
            receipt: Vec::new(),
            owner: Default::default(),
        }
        .into(),
        ImportCopy {
            edit: ImportEdit {
                subscription: SubscriptionId(1),
                uid: uid.clone(),
                event: None,
                before: None,
                calendar: None,
                receipt: Vec::new(),
                owner: Default::default(),
            },
            observed: Default::default(),
        }
        .into(),
        Restore {
            uid: uid.clone(),
            as_of: AsOf::Time(0),
            fields: vec![],
            condition: condition.clone(),
        }
        .into(),
        Undo { person: none(), since: 0, until: 0, after: String::new(), preview: true }.into(),
        UndoWithEffects {
            undo: Undo { person: none(), since: 0, until: 0, after: String::new(), preview: true },
        }
        .into(),
        Erase { uids: BTreeSet::from(["a".into()]), keep: false }.into(),
        Propose { policy: policy.clone(), condition: condition.clone() }.into(),
        Approve { policy, supersedes: Vec::new(), condition }.into(),
        fasti_model::command::SavePolicy {
            policy: none(),
            kind: None,
            terms: None,
            patch: None,
            next: fasti_model::command::AfterSave::Nothing,
            condition: Condition::Always,
        }
        .into(),
        fasti_model::command::DiscardChanges {
            policy: none(),
            all: false,
            condition: Condition::Always,
        }
        .into(),
        RetractProposal { policy: none() }.into(),
        fasti_model::command::Reinstate { policy: none() }.into(),
        Revoke { policy: none() }.into(),
        fasti_model::command::ApproveChanges {
            approve: Approve { policy: none(), supersedes: vec![], condition: Condition::Always },
            only: Vec::new(),
        }
        .into(),
        fasti_model::command::ApproveSide {
            conflict: none(),
            keep: none().into(),
            condition: Condition::Always,
            with_others: false,
        }
        .into(),
        fasti_model::command::RejectChanges {
            reject: Reject { policy: none(), reason: none(), condition: Condition::Always },
            only: Vec::new(),
        }
        .into(),
        RetractSignOff { policy: none(), note: none(), condition: Condition::Always }.into(),
        AnswerRequests {
            sign_off: SignOff { policy: none(), version: None, note: none() },
            requests: Vec::new(),
        }
        .into(),
        EditPolicySettings::default().into(),
        Reject { policy: none(), reason: none(), condition: Condition::Always }.into(),
        SignOff { policy: none(), version: None, note: none() }.into(),
        NewResource { description, owner: None }.into(),
        EditResource { resource: none(), edit: ResourceEdit::default() }.into(),
        BookRequest { resource: none(), uid: uid.clone(), event: None, slots: vec![], zone: None }
            .into(),
        CancelBooking { uid, resource: None }.into(),
        Invite {
            ticket: TicketId(by.0),
            name: "Newcomer".into(),
            roles: vec![Role::Office],
            expires: i64::MAX,
        }
        .into(),
        Admit::new(&world.network, key.office(), &key).into(),
        ActivateLevel { level: Level::NEWEST, force: true }.into(),
        ErasePerson {
            names: ["Kim".into()].into(),
            uids: BTreeSet::new(),
            void_approvals: BTreeSet::new(),
            dry_run: true,
        }
        .into(),
        RequestPersonErasure { names: ["Kim".into()].into() }.into(),
        fasti_model::command::EraseUser {
            erasure: ErasePerson {
                names: ["Kim".into()].into(),
                uids: BTreeSet::new(),
                void_approvals: BTreeSet::new(),
                dry_run: true,
            },
            account: None,
        }
        .into(),
        fasti_model::command::HandOver {
            uids: Vec::new(),
            from: Default::default(),
            address: none(),
            author: None,
            private: Default::default(),
            dry_run: true,
            condition: Condition::Always,
        }
        .into(),
        FourEyes { on: false }.into(),
        KeepEdit { what: Kept::Calendar("team".into()), months: Some(Some(84)), hold: None }.into(),
        EditRetention {
            only: Some("audit".into()),
            edit: KeepEdit { what: Kept::Calendar("team".into()), months: None, hold: Some(None) },
            condition: Condition::Always,
        }
        .into(),
        EditMember { office: by, name: None, role: None, approver: None }.into(),
        Remove { office: key.office() }.into(),
        ReplaceKey { office: key.office(), request: KeyRequest::new(by, &key) }.into(),
        Succeed::new(&world.network, &key.office(), &key).into(),
    ]
}

#[test]
fn who_lacks_the_role_that_the_table_names_is_refused_and_nobody_else() {
    let (mut world, founder) = World::new();
    world.publish(founder, "A", "2030-04-01");
    let roles = [Role::Admin, Role::Approver, Role::Office, Role::Auditor];
    for (seed, role) in (2..).zip(roles) {
        let office = world.join_as(founder, seed, &[role]);
        world.link(office, founder);
        world.settle();
        let mut asked = BTreeSet::new();
        for command in requests(&world, office) {
            let (right, text) = (command.right(), format!("{command:?}"));
            asked.insert(text.split('(').next().unwrap().to_owned());
            let may = match right {
                Right::Anyone => true,
                Right::Office => role != Role::Auditor,
                Right::Approver => role == Role::Approver,
                Right::Admin => role == Role::Admin,
            };
            let answer = world.ask(office, command);
            let is_refused =
                matches!(answer, Err(CommandError::Only { .. } | CommandError::NotAllowed(_)));
            assert_eq!(is_refused, !may, "{role} asks {text}: {answer:?}");
        }
        let all = RIGHTS.iter().filter(|it| it.1 != Right::Anyone).map(|it| it.0.to_owned());
        assert_eq!(asked, all.collect(), "a request is not tried here");
    }
}

/// The rows of the manual's table of requests, one for each role.
fn table() -> String {
    let row = |(right, role): (Right, &str)| {
        let requests = RIGHTS.iter().filter(|request| request.1 == right);
        let names: Vec<String> = requests.map(|(name, ..)| format!("`{name}`")).collect();
        format!("| {role} | {} |\n", names.join(", "))
    };
    let roles = [
        (Right::Office, "Any but auditor"),
        (Right::Approver, "Approver"),
        (Right::Admin, "Admin"),
    ];
    roles.map(row).concat()
}

#[test]
fn the_documentation_says_who_may_ask_for_what() {
    let documented = include_str!("../../../../docs/security.md");
    let table = table();
    assert!(documented.contains(&table), "docs/security.md should say:\n{table}");
}

#[test]
fn a_command_has_its_own_variant_rights_and_response() {
    let (mut world, office) = World::new();
    world.publish(office, "A", "2030-04-01");
    let undo = Undo {
        person: String::new(),
        since: 0,
        until: i64::MAX,
        after: String::new(),
        preview: true,
    };
    let by = |role| {
        Call::by(Person { name: "kim".into(), role }, UndoWithEffects { undo: undo.clone() })
    };
    assert!(matches!(UndoWithEffects { undo: undo.clone() }.into(), Command::UndoWithEffects(_)));
    let call = by(PersonRole::Operator);
    assert_eq!((call.right(), call.writes(), call.is_query()), (Right::Office, true, false));
    assert!(Command::from(ListErasures::new(Default::default())).is_query());
    assert!(world.call(office, by(PersonRole::Reader)).is_err());

    let reply = world.call(office, call);
    assert!(Undo::from_reply(reply.clone()).is_err());
    assert_eq!(UndoWithEffects::from_reply(reply).unwrap().0[0].event.uid, "policy-A");
}
