//! Only a policy creates a required meeting: cutting, copying and pasting in calendars.

use fasti_model::command::EditPolicySettings;

use super::*;

const CALENDARS: [Route; 2] = [Route::Synced, Route::App];
const CLAIM: &str = "DESCRIPTION:Required by policy YSP.";

impl Meeting {
    /// The weekly meeting, in the Hall.
    fn in_hall(route: Route) -> Self {
        let mut meeting = Self::weekly(route);
        let terms = Terms { capacity: 1, before: 0, after: 0 };
        let description = Description { name: "Hall".into(), kind: ResourceKind::Room, terms };
        let core = meeting.offices.all[0];
        meeting.offices.world.ask(core, NewResource { description, owner: None }).unwrap();
        meeting.offices.world.settle();
        let mut terms = meeting.terms()["meetings"][0].take();
        terms["room"] = json!("Hall");
        meeting.offices.publish("policy_update", json!({ "fasti:meeting": terms })).unwrap();
        meeting.fetch();
        meeting
    }

    /// The series without the meetings at these times.
    fn cut(&self, times: &[&str]) -> (String, String) {
        let lines = String::from_iter(times.iter().map(|time| format!("EXDATE{}\n", denver(time))));
        (self.uid.clone(), self.edited(&[(END, &(lines + END))]))
    }

    /// One meeting as an event of its own.
    fn pasted(&self, uid: &str, time: &str, changes: &[(&str, &str)]) -> (String, String) {
        let rule =
            format!("{}\n", self.text.lines().rfind(|line| line.starts_with("RRULE")).unwrap());
        let start = format!("DTSTART{}", denver(time));
        let own = [(self.uid.as_str(), uid), (START, &start), (&rule, "")];
        (uid.into(), self.edited(&[&own, changes].concat()))
    }

    /// Returns what the editor is told about the last one.
    fn save_all(&mut self, saves: impl IntoIterator<Item = (String, String)>) -> String {
        let told = saves.into_iter().map(|(uid, text)| self.save_as(&uid, &text));
        Vec::from_iter(told).pop().unwrap()
    }

    /// A live event at another office.
    fn event(&self, uid: &str) -> Option<Object> {
        let event = self.offices.reader(2).event(uid).unwrap()?.event;
        (event.get("status") != Some(&json!("cancelled"))).then_some(event)
    }
}

fn in_order<T>(mut halves: Vec<T>, is_reversed: bool) -> Vec<T> {
    if is_reversed {
        halves.reverse();
    }
    halves
}

fn routes_and_orders() -> impl Iterator<Item = (Route, bool)> {
    CALENDARS.into_iter().flat_map(|route| [(route, false), (route, true)])
}

#[test]
fn cut_and_paste_is_one_move() {
    for (route, is_reversed) in routes_and_orders() {
        for basis in ["published", "required", "approved"] {
            let mut meeting = Meeting::in_hall(route);
            let edit = EditPolicySettings {
                require_approval: Some(basis == "required"),
                ..EditPolicySettings::default()
            };
            meeting.offices.world.ask(meeting.offices.all[0], edit).unwrap();
            meeting.offices.world.settle();
            if basis == "approved" {
                meeting.offices.approve("YSP", &[]);
                meeting.fetch();
            }
            let halves = vec![meeting.cut(&["1127T09"]), meeting.pasted("copy", "1129T14", &[])];
            let mut halves = in_order(halves, is_reversed);
            meeting.save_all([halves.remove(0)]);
            assert_eq!(meeting.starts(), MONDAYS);
            meeting.offices.world.restart(meeting.offices.all[1]);
            meeting.offices.world.settle();
            let told = meeting.save_all(halves);
            let case = format!("{route:?} {is_reversed} {basis}: {told}");
            assert_eq!(
                meeting.terms()["movedMeetings"],
                json!({"2023-11-27": "2023-11-29T14:00"}),
                "{case}"
            );
            assert!(meeting.offices.reader(2).event("copy").unwrap().is_none(), "{case}");
            if basis != "published" {
                assert!(
                    told.contains("submitted for approval") && !told.contains("undone"),
                    "{case}"
                );
                assert_eq!(meeting.starts(), MONDAYS);
                meeting.offices.approve("YSP", &[]);
            } else {
                assert_eq!(told, "", "{case}");
            }
            assert_eq!(meeting.starts()[2..5], ["11-20 09", "11-29 14", "12-04 09"], "{case}");
        }
    }
}

#[test]
fn several_meetings_are_cut_and_pasted_at_once() {
    for (route, is_reversed) in routes_and_orders() {
        let mut meeting = Meeting::weekly(route);
        let halves = vec![
            meeting.cut(&["1127T09", "1204T09"]),
            meeting.pasted("one", "1128T09", &[]),
            // Some servers drop the description.
            meeting.pasted("two", "1205T09", &[(&format!("{CLAIM}\n"), "")]),
        ];
        assert_eq!(meeting.save_all(in_order(halves, is_reversed)), "", "{route:?} {is_reversed}");
        let moves = json!({"2023-11-27": "2023-11-28T09:00", "2023-12-04": "2023-12-05T09:00"});
        assert_eq!(meeting.terms()["movedMeetings"], moves);
        assert_eq!([meeting.event("one"), meeting.event("two")], [None, None]);
    }
}

#[test]
fn halves_that_make_no_move_are_both_undone() {
    for (route, is_reversed) in routes_and_orders() {
        // Too far apart, and after the last day.
        for (pause, time) in [(600_000, "1129T09"), (0, "1227T09")] {
            let mut meeting = Meeting::among(Offices::new(), route, "FREQ=WEEKLY;BYDAY=MO");
            // The stamps in the saved texts must not be near either save.
            meeting.offices.world.pass(600_000);
            let halves = vec![meeting.cut(&["1127T09"]), meeting.pasted("copy", time, &[])];
            for half in in_order(halves, is_reversed) {
                let told = meeting.save_all([half]);
                assert!(
                    told.contains("was undone") || told.starts_with("refused"),
                    "{route:?}: {told}"
                );
                meeting.offices.world.pass(pause);
            }
            assert_eq!(meeting.starts(), MONDAYS, "{route:?} {is_reversed} {time}");
            assert_eq!(meeting.event("copy"), None);
        }
    }
}

#[test]
fn another_editors_paste_completes_no_cut() {
    let mut meeting = Meeting::weekly(Route::Synced);
    meeting.save_all([meeting.cut(&["1127T09"])]);
    meeting.route = Route::App;
    let told = meeting.save_all([meeting.pasted("copy", "1129T09", &[])]);
    assert!(told.contains("cannot be copied"), "{told}");
    assert_eq!((meeting.starts(), meeting.event("copy")), (MONDAYS.map(String::from).into(), None));
}

#[test]
fn a_plain_copy_is_removed_with_a_note() {
    for route in CALENDARS {
        let mut meeting = Meeting::in_hall(route);
        let deadline = json!({"fasti:deadlines": {"Audit": "2023-12-01"}});
        meeting.offices.publish("policy_update", deadline).unwrap();
        let [_, series] = meeting.halves();
        for copy in [meeting.pasted("next", "1129T09", &[]), series] {
            let told = meeting.save_all([copy]);
            assert!(told.contains("was undone") && told.contains("cannot be copied"), "{told}");
            assert_eq!((meeting.starts().len(), meeting.event("next")), (MONDAYS.len(), None));
        }
        let changes = [("SUMMARY:Sync", "SUMMARY:Audit: Youth sports"), ("LOCATION:Hall\n", "")];
        meeting.save_all([meeting.pasted("deadline", "1208T00", &changes)]);
        assert_eq!(meeting.event("deadline"), None, "{route:?}");
    }
}

#[test]
fn a_copy_with_content_of_its_own_is_an_ordinary_event() {
    let (agenda, html) = (
        format!("{CLAIM}\\nBring the budget."),
        format!("{CLAIM}\nX-ALT-DESC;FMTTYPE=text/html:<p>Required by policy YSP.</p>"),
    );
    type Replacements<'a> = &'a [(&'a str, &'a str)];
    let cases: [(Replacements<'_>, Value, Value); 3] = [
        (&[("SUMMARY:Sync", "SUMMARY:Prep"), (CLAIM, &html)], Value::Null, Value::Null),
        (&[(CLAIM, &agenda)], json!("Bring the budget."), Value::Null),
        (&[("LOCATION:Hall", "LOCATION:Cafe")], Value::Null, json!("Cafe")),
    ];
    for (route, (changes, description, place)) in
        CALENDARS.into_iter().flat_map(|route| cases.clone().map(|case| (route, case)))
    {
        let mut meeting = Meeting::in_hall(route);
        meeting.save_all([meeting.cut(&["1127T09"]), meeting.pasted("own", "1129T09", changes)]);
        assert_eq!(meeting.starts(), MONDAYS);
        let event = meeting.event("own").unwrap();
        let text = ical::write(std::slice::from_ref(&event)).replace("\r\n ", "");
        assert!(!text.contains("Required by") && !text.contains("Hall"), "{route:?}: {text}");
        let event = Value::from(event);
        let places = event["locations"].as_object().and_then(|all| all.values().next());
        assert_eq!([&event["description"], &json!(places)["name"]], [&description, &place]);
        meeting.uid = "own".into();
        assert!(meeting.shown_to_editor().contains("not part of policy \"YSP\""), "{route:?}");
    }
}

#[test]
fn a_users_own_words_about_a_policy_stay() {
    for text in
        ["Required by policy OTHER.", "This is Required by policy YSP.", "Required by policy YSP.2"]
    {
        let mut meeting = Meeting::weekly(Route::Synced);
        let own = format!("DESCRIPTION:{text}");
        assert_eq!(meeting.save_all([meeting.pasted("own", "1129T09", &[(CLAIM, &own)])]), "");
        assert_eq!(meeting.event("own").unwrap()["description"], text);
    }
}

#[test]
fn naming_a_draft_does_not_reveal_it() {
    for route in CALENDARS {
        let mut meeting = Meeting::weekly(route);
        let draft = json!({ "policy_id": "NEW", "title": "New", "start_date": "2030-01-01", "fasti:review": "draft" });
        meeting.offices.publish("policy_start", draft).unwrap();
        let own = [(CLAIM, "DESCRIPTION:Required by policy NEW.")];
        assert_eq!(meeting.save_all([meeting.pasted("own", "1129T09", &own)]), "");
        assert_eq!(meeting.event("own").unwrap()["description"], "Required by policy NEW.");
    }
}

#[test]
fn a_renamed_continuation_joins_in_either_order() {
    for (route, is_reversed) in routes_and_orders() {
        let mut meeting = Meeting::weekly(route);
        let [shortened, (uid, following)] = meeting.halves();
        let following = (uid, following.replace("SUMMARY:Sync", "SUMMARY:Mine"));
        let told = meeting.save_all(in_order(vec![shortened, following], is_reversed));
        assert!(told.contains("only the time"), "{route:?} {is_reversed}: {told}");
        assert_eq!(meeting.starts()[3..], ["11-27 09", "12-06 11", "12-13 11", "12-20 11"]);
    }
}
