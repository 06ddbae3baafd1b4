//! People's calendar apps, as they are: vdirsyncer and khal, Thunderbird and Evolution without their windows, each with an
//! office's node; and a program that tries all that a CalDAV server should do.
#![allow(missing_docs, clippy::unwrap_used)]

mod thunderbird_saves;

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Output, Stdio};

use fasti_tests::{Cluster, Dav, MailServers, Node, Radicale, fasti, wait_for};

/// A program of the Python environment that has them.
fn app(name: &str) -> Command {
    let requirements = fasti_tests::tests_dir().join("requirements.txt");
    let environment =
        fasti_python::environment(Path::new(env!("CARGO_TARGET_TMPDIR")), &requirements);
    let mut command = Command::new(environment.join("bin").join(name));
    // What the machine says of proxies, zones and languages is not theirs.
    command.env_remove("http_proxy").env_remove("https_proxy").env("NO_PROXY", "*");
    command.env("LC_ALL", "C.UTF-8").env("TZ", "America/Denver");
    command
}

fn said(output: &Output) -> String {
    [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it).into_owned()).concat()
}

/// A new person's.
fn password_of(node: &Node, name: &str) -> String {
    let said = fasti().prints(node.dir(), &["user", "add", name, "--role", "editor", "--json"]);
    let said: serde_json::Value = serde_json::from_str(&said).unwrap();
    said["password"].as_str().unwrap().to_owned()
}

/// A person with vdirsyncer, which keeps a folder in step with the office's calendar.
struct Person {
    folder: PathBuf,
    config: PathBuf,
}

impl Person {
    /// With a calendar of the office before them: discovered from the server's address alone.
    fn new(root: &Path, node: &Node, name: &str) -> Self {
        let home = root.join(name);
        fs::create_dir_all(&home).unwrap();
        let password = password_of(node, name);
        let (http, _) = node.api().address();
        let shown = home.display();
        let config = home.join("config");
        let text = format!(
            "[general]\nstatus_path = \"{shown}/status\"\n\
             [pair office]\na = \"here\"\nb = \"there\"\ncollections = [\"from b\"]\nmetadata = [\"displayname\", \"color\"]\n\
             [storage here]\ntype = \"filesystem\"\npath = \"{shown}/calendars\"\nfileext = \".ics\"\n\
             [storage there]\ntype = \"caldav\"\nurl = \"{http}/\"\nusername = \"{name}\"\npassword = \"{password}\"\n"
        );
        fs::write(&config, text).unwrap();
        let person = Self { folder: home.join("calendars/default"), config };
        fs::create_dir_all(&person.folder).unwrap();
        fs::create_dir_all(home.join("calendars/policies")).unwrap();
        person.vdirsyncer("discover");
        person
    }

    fn vdirsyncer(&self, what: &str) {
        let output = app("vdirsyncer").arg("-c").arg(&self.config).args([what]).output().unwrap();
        assert!(output.status.success(), "{what}: {}", said(&output));
        assert!(!said(&output).contains("error"), "{what}: {}", said(&output));
    }

    fn sync(&self) {
        self.vdirsyncer("sync");
    }

    fn file(&self, uid: &str) -> PathBuf {
        self.folder.join(format!("{uid}.ics"))
    }

    fn read(&self, uid: &str) -> String {
        fs::read_to_string(self.file(uid)).unwrap_or_default().replace("\r\n", "\n")
    }

    fn edit(&self, uid: &str, from: &str, to: &str) {
        let text = self.read(uid);
        assert!(text.contains(from), "{from}: {text}");
        fs::write(self.file(uid), text.replace(from, to)).unwrap();
    }

    /// What khal shows of a day.
    fn agenda(&self, day: &str) -> String {
        let config = self.folder.join("../khal");
        let shown = self.folder.display();
        let text = format!(
            "[calendars]\n[[office]]\npath = {shown}\n[sqlite]\npath = {shown}/../khal.db\n\
             [locale]\ntimeformat = %H:%M\ndateformat = %Y-%m-%d\nlongdateformat = %Y-%m-%d\n\
             datetimeformat = %Y-%m-%d %H:%M\nlongdatetimeformat = %Y-%m-%d %H:%M\n"
        );
        fs::write(&config, text).unwrap();
        let output = app("khal").arg("-c").arg(config).args(["list", day, "1d"]).output().unwrap();
        assert!(output.status.success(), "{}", said(&output));
        String::from_utf8_lossy(&output.stdout).into_owned()
    }
}

/// A person with an app that has no windows, and does what it is told: a JSON array on each line.
struct App {
    process: Child,
    told: Option<ChildStdin>,
    says: BufReader<ChildStdout>,
}

impl App {
    fn start(command: &mut Command) -> Self {
        let command = command.env_remove("http_proxy").env_remove("https_proxy");
        let mut process = command
            .env("LC_ALL", "C.UTF-8")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .unwrap_or_else(|error| panic!("{command:?}, which .ci/test installs: {error}"));
        let told = process.stdin.take();
        let says = BufReader::new(process.stdout.take().unwrap());
        Self { process, told, says }
    }

    /// Evolution's data server, on a bus of its own.
    fn evolution(root: &Path, node: &Node, name: &str) -> Self {
        let home = root.join(name);
        let (sources, run) = (home.join(".config/evolution/sources"), home.join("run"));
        fs::create_dir_all(&sources).unwrap();
        fs::create_dir_all(&run).unwrap();
        let password = password_of(node, name);
        let address = node.api().address().0.replace("http://", "");
        let (host, port) = address.rsplit_once(':').unwrap();
        let source = format!(
            "[Data Source]\nDisplayName=Office\nEnabled=true\nParent=caldav-stub\n\
             [Calendar]\nBackendName=caldav\n\
             [Authentication]\nHost={host}\nPort={port}\nMethod=plain/password\nUser={name}\nRememberPassword=false\n\
             [Security]\nMethod=none\n\
             [WebDAV Backend]\nResourcePath=/dav/calendars/default/\n"
        );
        fs::write(sources.join("office.source"), source).unwrap();
        // The system's Python: that has the bindings.
        let mut command = Command::new("dbus-run-session");
        command
            .args(["--", "/usr/bin/python3"])
            .arg(script("evolution.py"))
            .args([name, &password]);
        command.env("HOME", &home).env("XDG_RUNTIME_DIR", &run);
        command.env("GSETTINGS_BACKEND", "memory").env("GIO_USE_PROXY_RESOLVER", "dummy");
        Self::start(&mut command)
    }

    /// Thunderbird, which finds the calendars by the server and the person's name.
    fn thunderbird(root: &Path, node: &Node, name: &str) -> Self {
        Self::thunderbird_at(
            &root.join(name),
            node.api().address().0,
            name,
            &password_of(node, name),
        )
    }

    /// Thunderbird with any server that has a calendar named "Calendar".
    fn thunderbird_at(home: &Path, server: &str, name: &str, password: &str) -> Self {
        let mut command = Command::new("python3");
        command.arg(script("thunderbird.py")).arg(home);
        command.args([server, name, password]);
        let mut app = Self::start(&mut command);
        let found = app.try_to(&["find"]).unwrap();
        assert!(found.lines().any(|it| it == "Calendar"), "{found}");
        app
    }

    fn try_to(&mut self, words: &[&str]) -> Result<String, String> {
        writeln!(self.told.as_mut().unwrap(), "{}", serde_json::json!(words)).unwrap();
        let mut line = String::new();
        self.says.read_line(&mut line).unwrap();
        let said: serde_json::Value =
            serde_json::from_str(&line).unwrap_or_else(|_| panic!("{words:?}: {line:?}"));
        match said.get("done") {
            Some(done) => Ok(done.as_str().unwrap_or_default().to_owned()),
            None => Err(said["failed"].to_string()),
        }
    }

    fn does(&mut self, words: &[&str]) {
        self.try_to(words).unwrap_or_else(|error| panic!("{words:?}: {error}"));
    }

    /// Of Evolution: until what a guest answers begins so.
    fn wait_for_answer(&mut self, uid: &str, guest: &str, answer: &str) {
        let mut last = Ok(String::new());
        let waited = wait_for(answer, || {
            last = self.try_to(&["answer", uid, guest]);
            Ok(last.as_ref().is_ok_and(|it| it.starts_with(answer)))
        });
        waited.unwrap_or_else(|error| panic!("{error}: {last:?}"));
    }

    fn wait_to_read(&mut self, uid: &str, lines: &[&str]) {
        let mut text = String::new();
        let waited = wait_for("the app to see it", || {
            text = self.try_to(&["read", uid]).unwrap_or_default();
            Ok(lines.iter().all(|line| text.contains(line)))
        });
        waited.unwrap_or_else(|error| panic!("{error}: {lines:?} in {text}"));
    }
}

impl Drop for App {
    fn drop(&mut self) {
        // Without anything more to do it ends, and what it started with it.
        drop(self.told.take());
        let _ = self.process.wait();
    }
}

fn script(name: &str) -> PathBuf {
    fasti_tests::tests_dir().join("tests").join(name)
}

const MEETING: &str = "BEGIN:VCALENDAR
VERSION:2.0
PRODID:-//People//EN
BEGIN:VEVENT
UID:meeting
DTSTAMP:20240101T000000Z
DTSTART;TZID=America/Denver:20240401T090000
DTEND;TZID=America/Denver:20240401T100000
RRULE:FREQ=WEEKLY
SUMMARY:Réunion of the teams
LOCATION:Room 1
X-MOOD;X-OF=all:hopeful
BEGIN:VALARM
ACTION:DISPLAY
DESCRIPTION:Soon
TRIGGER:-PT15M
END:VALARM
END:VEVENT
END:VCALENDAR
";

#[test]
#[ignore = "needs calendar apps: .ci/test installs them"]
fn two_people_edit_one_event_apart_with_vdirsyncer_and_lose_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let faulty = fasti().with_env("FASTI_FAULTS", "1");
    let cluster = Cluster::of(&faulty, &["Denver", "Boston"]).unwrap();
    let (denver, boston) = (&cluster.nodes[0], &cluster.nodes[1]);
    let ann = Person::new(folder.path(), denver, "ann");
    let bob = Person::new(folder.path(), boston, "bob");

    fs::write(ann.file("meeting"), MEETING.replace('\n', "\r\n")).unwrap();
    ann.sync();
    cluster.wait_until_equal().unwrap();
    bob.sync();
    for line in ["X-MOOD;X-OF=all:hopeful", "RRULE:FREQ=WEEKLY"] {
        assert!(bob.read("meeting").contains(line), "{line}: {}", bob.read("meeting"));
    }
    assert!(!bob.read("meeting").contains("VALARM"));
    assert!(bob.agenda("2024-04-08").contains("09:00-10:00 Réunion of the teams"));

    cluster.divide(&[&[0], &[1]]).unwrap();
    ann.edit("meeting", "SUMMARY:Réunion of the teams", "SUMMARY:Réunion of all teams");
    bob.edit("meeting", "LOCATION:Room 1", "LOCATION:Room 2");
    bob.edit("meeting", "END:VEVENT", ALARM_AT_END);
    fs::write(bob.file("lunch"), MEETING.replace("meeting", "lunch").replace("Réunion", "Lunch"))
        .unwrap();
    ann.sync();
    bob.sync();
    cluster.divide(&[&[0, 1]]).unwrap();
    cluster.wait_until_linked().unwrap();
    cluster.wait_until_equal().unwrap();
    for (person, own, other) in [(&ann, "-PT15M", "-PT30M"), (&bob, "-PT30M", "-PT15M")] {
        person.sync();
        let text = person.read("meeting");
        for line in ["Réunion of all teams", "LOCATION:Room 2", own, "hopeful"] {
            assert!(text.contains(line), "{line}: {text}");
        }
        assert!(!text.contains(other), "{text}");
        assert!(person.agenda("2024-04-15").contains("Lunch of the teams"));
    }
    assert_eq!(denver.api().get("/v1/conflicts").unwrap()["conflicts"], serde_json::json!([]));

    // Deleted by one, it is gone at the other's.
    fs::remove_file(bob.file("meeting")).unwrap();
    bob.sync();
    cluster.wait_until_equal().unwrap();
    ann.sync();
    assert_eq!(ann.read("meeting"), "");
    let event = denver.api().event("meeting").unwrap().unwrap();
    assert_eq!(event["status"], "cancelled");
    // Who wrote it is told beside the office.
    let mut stream = denver.api().follow("?from=0&entries_only=true").unwrap();
    let mut people = Vec::new();
    while people.len() < 5 {
        people.extend(stream.next_entry().unwrap()["person"].as_str().map(str::to_owned));
    }
    assert!(people.contains(&"ann".into()) && people.contains(&"bob".into()), "{people:?}");
}

#[test]
#[ignore = "needs calendar apps: .ci/test installs them"]
fn two_people_edit_one_event_apart_with_evolution_and_lose_nothing() {
    require("/usr/libexec/evolution-source-registry");
    edit_one_event_apart(App::evolution);
}

#[test]
#[ignore = "needs Thunderbird"]
fn two_people_edit_one_event_apart_with_thunderbird_and_lose_nothing() {
    require("/usr/bin/thunderbird");
    edit_one_event_apart(App::thunderbird);
}

const ALARM_AT_END: &str = "BEGIN:VALARM\r\nACTION:DISPLAY\r\nDESCRIPTION:Mine\r\nTRIGGER:-PT30M\r\nEND:VALARM\r\nEND:VEVENT";

#[test]
#[ignore = "needs Thunderbird: apt-get install thunderbird"]
fn an_attendees_clicks_in_thunderbird_change_only_their_own_part() {
    require("/usr/bin/thunderbird");
    let folder = tempfile::tempdir().unwrap();
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let denver = &cluster.nodes[0];
    denver.call(&["resource", "add", "Room 1"]).unwrap();
    denver
        .api()
        .send("PATCH", "/v1/calendars/work", &serde_json::json!({ "title": "Work" }))
        .unwrap();
    let mut ann = App::thunderbird(folder.path(), denver, "ann");
    let mut bob = App::thunderbird(folder.path(), &cluster.nodes[1], "bob");
    let people = "RRULE:FREQ=WEEKLY;COUNT=4\nORGANIZER:mailto:ann@denver.fasti.invalid\n\
        ATTENDEE;PARTSTAT=NEEDS-ACTION:mailto:bob@boston.fasti.invalid";
    let meeting = MEETING.replace("202404", "203604").replace("RRULE:FREQ=WEEKLY", people);
    ann.does(&["add", &meeting]);
    // The stored event, which no attendee may cancel, and Bob's responses in it.
    let responses = || {
        cluster.wait_until_equal().unwrap();
        let event = denver.api().get("/v1/events/meeting").unwrap();
        assert!(event["status"].is_null() && event["alerts"].is_null(), "{event}");
        assert_eq!(event["replyTo"]["imip"], "mailto:ann@denver.fasti.invalid");
        let id = fasti_calendar::ical::participant_id("mailto:bob@boston.fasti.invalid");
        let day = &event["recurrenceOverrides"]["2036-04-08T09:00:00"];
        let of_day = &day[format!("participants/{id}/participationStatus")];
        [&event["participants"][&id]["participationStatus"], of_day, &day["excluded"]]
            .map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned))
    };
    bob.wait_to_read("meeting", &["Réunion"]);
    assert!(!bob.try_to(&["read", "meeting"]).unwrap().contains("VALARM"));
    bob.does(&["respond", "meeting", "ACCEPTED"]);
    assert_eq!(responses(), ["accepted", "null", "null"]);

    let entries = denver.api().entries().unwrap();
    bob.does(&["edit", "meeting", "END:VEVENT", ALARM_AT_END]);
    bob.does(&["snooze", "meeting"]);
    bob.wait_to_read("meeting", &["-PT30M", "X-MOZ-SNOOZE-TIME"]);
    cluster.wait_until_equal().unwrap();
    assert_eq!(denver.api().entries().unwrap(), entries);

    ann.wait_to_read("meeting", &["ACCEPTED", "-PT15M"]);
    ann.does(&["edit", "meeting", "20360401T100000", "20360401T103000"]);
    assert_eq!(responses(), ["needs-action", "null", "null"]);
    bob.wait_to_read("meeting", &["20360401T103000", "-PT30M"]);
    bob.does(&["skip", "meeting", "20360408T150000Z"]);
    assert_eq!(responses(), ["needs-action", "declined", "null"]);
    bob.wait_to_read("meeting", &["EXDATE"]);
    ann.wait_to_read("meeting", &["RECURRENCE-ID", "DECLINED"]);
    bob.does(&["delete", "meeting"]);
    assert_eq!(responses(), ["declined", "declined", "null"]);

    // RFC 5546, section 2.1.5: accepting the mailed invitation after a cancellation changes nothing.
    let late = meeting.replace("UID:meeting", "UID:late");
    ann.does(&["add", &late]);
    ann.does(&["delete", "late"]);
    cluster.wait_until_equal().unwrap();
    let invitation = late.replace("VERSION:2.0", "VERSION:2.0\nMETHOD:REQUEST");
    let accepted = bob.try_to(&["receive", &invitation, "mailto:bob@boston.fasti.invalid"]);
    assert!(
        accepted.as_ref().is_err_and(|error| !error.contains("nothing can be done")),
        "{accepted:?}"
    );
    assert_eq!(cluster.nodes[1].api().get("/v1/events/late").unwrap()["status"], "cancelled");

    let room = "ORGANIZER:mailto:ann@denver.fasti.invalid\nATTENDEE:mailto:room-1@fasti.invalid";
    let talk = MEETING.replace("202404", "203604").replace("RRULE:FREQ=WEEKLY", room);
    ann.does(&["add", &talk.replace("UID:meeting", "UID:talk")]);
    ann.wait_to_read("talk", &["PARTSTAT=ACCEPTED"]);
    let booked = || denver.api().get("/v1/bookings?state=settled").unwrap()["bookings"].take();
    let before = booked();
    assert_eq!(before[0]["uid"], "talk");
    ann.does(&["move", "talk", "Work"]);
    assert_eq!(denver.api().get("/v1/events/talk").unwrap()["fasti:calendar"], "work");
    assert_eq!(booked(), before);
}

/// Names a missing app, because the error output of its driver script is discarded.
#[track_caller]
fn require(program: &str) {
    assert!(Path::new(program).exists(), "{program} is missing; .ci/test installs it");
}

fn edit_one_event_apart(start: fn(&Path, &Node, &str) -> App) {
    let folder = tempfile::tempdir().unwrap();
    let faulty = fasti().with_env("FASTI_FAULTS", "1");
    let cluster = Cluster::of(&faulty, &["Denver", "Boston"]).unwrap();
    let mut ann = start(folder.path(), &cluster.nodes[0], "ann");
    let mut bob = start(folder.path(), &cluster.nodes[1], "bob");
    ann.does(&["add", MEETING]);
    cluster.wait_until_equal().unwrap();
    bob.wait_to_read("meeting", &["SUMMARY:Réunion of the teams", "X-MOOD;X-OF=all:hopeful"]);

    cluster.divide(&[&[0], &[1]]).unwrap();
    ann.does(&["edit", "meeting", "SUMMARY:Réunion of the teams", "SUMMARY:Réunion of all teams"]);
    bob.does(&["edit", "meeting", "LOCATION:Room 1", "LOCATION:Room 2"]);
    bob.does(&["edit", "meeting", "END:VEVENT", ALARM_AT_END]);
    cluster.divide(&[&[0, 1]]).unwrap();
    cluster.wait_until_linked().unwrap();
    cluster.wait_until_equal().unwrap();
    for (person, own, other) in [(&mut ann, "-PT15M", "-PT30M"), (&mut bob, "-PT30M", "-PT15M")] {
        person
            .wait_to_read("meeting", &["Réunion of all teams", "LOCATION:Room 2", own, "hopeful"]);
        assert!(!person.try_to(&["read", "meeting"]).unwrap().contains(other));
    }

    bob.does(&["delete", "meeting"]);
    cluster.wait_until_equal().unwrap();
    wait_for("Ann's not to have it", || Ok(ann.try_to(&["read", "meeting"]).is_err())).unwrap();
    assert_eq!(Dav::of(&cluster.nodes[0], "eve").unwrap().read("meeting.ics").unwrap(), None);
}

#[test]
#[ignore = "needs calendar apps: .ci/test installs them"]
fn what_a_server_should_do_is_done() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let url = format!("{}/dav/", node.api().address().0);
    // It takes two to try invitations.
    let [ann, bob] = ["ann", "bob"].map(|name| {
        let password = password_of(node, name);
        serde_json::json!({"caldav_url": url, "caldav_username": name, "caldav_password": password})
    });
    let config = tempfile::NamedTempFile::new().unwrap();
    fs::write(&config, serde_json::json!({"ann": ann, "bob": bob}).to_string()).unwrap();
    let output = app("caldav-server-tester")
        .env("CALDAV_CONFIG_FILE", config.path())
        .args([
            "--format",
            "json",
            "--verbose",
            "--config-section",
            "ann",
            "--config-section",
            "bob",
        ])
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    let start = text.find('{').unwrap_or_else(|| panic!("{}", said(&output)));
    let report: serde_json::Value = serde_json::from_str(&text[start..]).unwrap();
    // It names what differs from what it expects.
    let features = report["features"].as_object().unwrap_or_else(|| panic!("{report}"));
    let mut missing: Vec<&str> = features
        .iter()
        .filter(|it| !["full", "unknown"].contains(&it.1["support"].as_str().unwrap_or_default()))
        .map(|it| it.0.as_str())
        .collect();
    missing.sort_unstable();
    let left_out = [
        // Questions that RFC 4791 gives no meaning.
        "search.text.comp-type-optional",
        "search.time-range.comp-type-optional",
        // An address is told in one spelling, whichever it was asked in.
        "url.encode-at.identity",
    ];
    assert_eq!(missing, left_out, "{report:#}");
    let is_untried = |(name, it): (&String, &serde_json::Value)| {
        name.starts_with("scheduling") && it["support"] != "full"
    };
    assert!(!features.iter().any(is_untried), "{report:#}");
}

#[test]
#[ignore = "needs calendar apps: .ci/test installs them"]
fn python_caldav_books_a_room_and_invites_a_colleague() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    fasti().prints(node.dir(), &["resource", "add", "Room 1"]);
    let output = app("python")
        .arg(script("scheduling.py"))
        .arg(format!("{}/dav/", node.api().address().0))
        .args(["ann", "bob"].map(|it| password_of(node, it)))
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
#[ignore = "needs calendar apps: .ci/test installs them"]
fn thunderbird_and_evolution_invite_one_room_apart_and_see_who_has_it() {
    let folder = tempfile::tempdir().unwrap();
    let faulty = fasti().with_env("FASTI_FAULTS", "1");
    let cluster = Cluster::of(&faulty, &["Denver", "Boston"]).unwrap();
    let (denver, boston) = (&cluster.nodes[0], &cluster.nodes[1]);
    fasti().prints(denver.dir(), &["resource", "add", "Room 1"]);
    cluster.wait_until_equal().unwrap();
    let room = "room-1@fasti.invalid";
    assert!(fasti().prints(boston.dir(), &["resource", "list"]).contains(room));
    let mut ann = App::thunderbird(folder.path(), denver, "ann");
    let mut bob = App::evolution(folder.path(), boston, "bob");

    cluster.divide(&[&[0], &[1]]).unwrap();
    bob.does(&["invite", "talk", "Talk", "20360401T150000Z", "20360401T160000Z", room]);
    bob.wait_for_answer("talk", room, "NEEDS-ACTION Room 1 (waiting for the resource's office)");
    let guests = format!("ORGANIZER:mailto:ann@denver.fasti.invalid\nATTENDEE:mailto:{room}");
    ann.does(&["add", &MEETING.replace("202404", "203604").replace("RRULE:FREQ=WEEKLY", &guests)]);
    ann.wait_to_read("meeting", &["PARTSTAT=ACCEPTED"]);
    let busy =
        ann.try_to(&["busy", &format!("mailto:{room}"), "20360401T000000Z", "20360402T000000Z"]);
    assert_eq!(busy.unwrap(), "20360401T150000Z");

    cluster.divide(&[&[0, 1]]).unwrap();
    bob.wait_for_answer("talk", room, "DECLINED Room 1 (taken, next available 2036-04-01 16:00");
    bob.does(&["edit", "talk", "[Room taken] Talk", "[Room taken] Walk"]);
    ann.wait_to_read("talk", &["SUMMARY:[Room taken] Walk"]);
    ann.does(&["edit", "meeting", "20360401T090000", "20360401T083000"]);
    ann.does(&["edit", "meeting", "20360401T100000", "20360401T090000"]);
    bob.wait_for_answer("talk", room, "ACCEPTED Room 1");
}

/// What is read of a server that was asked at once, wherever a client begins.
#[test]
fn a_calendar_app_finds_its_way_from_the_host_alone() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let dav = Dav::of(node, "ann").unwrap();
    for path in ["/.well-known/caldav", "/.well-known/caldav/"] {
        let moved = dav.at(path).request("PROPFIND", "", &[], "").unwrap();
        assert_eq!((moved.status, moved.header("location")), (301, "/dav/"));
    }
    let who = "<d:prop><d:current-user-principal/></d:prop>";
    for path in ["/", "/principals/", "/dav/", "/dav/calendars/default/"] {
        let found = dav.at(path).ask("PROPFIND", "0", "d:propfind", who).unwrap();
        assert_eq!(found.status, 207, "{path}: {found:?}");
        assert!(found.body.contains("<d:href>/dav/principals/ann/</d:href>"), "{path}: {found:?}");
    }
    let home = "<d:prop><c:calendar-home-set/><c:calendar-user-address-set/><c:schedule-inbox-URL/></d:prop>";
    let found = dav.at("/dav/principals/ann/").ask("PROPFIND", "0", "d:propfind", home).unwrap();
    assert!(
        found.body.contains("<c:calendar-home-set><d:href>/dav/calendars/</d:href>"),
        "{found:?}"
    );
    let kinds = "<d:prop><d:resourcetype/><cs:getctag/></d:prop>";
    let found = dav.at("/dav/calendars/").ask("PROPFIND", "1", "d:propfind", kinds).unwrap();
    assert!(found.body.contains("<c:calendar/>"), "{found:?}");
    let stranger = Dav::new(&format!("{}/dav/", node.api().address().0), "eve", "wrong");
    let refused = stranger.ask("PROPFIND", "0", "d:propfind", who).unwrap();
    assert_eq!(refused.status, 401);
    wait_for("the node to go on", || Ok(node.api().get("/v1/status").is_ok())).unwrap();
}

#[test]
#[ignore = "needs calendar apps and mail servers: .ci/test installs them"]
fn evolution_and_thunderbird_take_invitations_that_came_by_mail() {
    let folder = tempfile::tempdir().unwrap();
    let mail = MailServers::start(&["ann"]).unwrap();
    let denver = Cluster::found(&fasti(), "Denver").unwrap();
    let from = "from=Denver <calendar@denver.example.org>";
    let to = "to=ann@denver.example.org";
    let smtp = mail.smtp();
    let args = ["system", "add", "People", &smtp, "--option", from, "--option", to];
    fasti().prints(denver.nodes[0].dir(), &args);
    let api = denver.nodes[0].api();
    let event = serde_json::json!({
        "@type": "Event", "title": "Council", "start": "2036-04-01T14:00:00",
        "timeZone": "America/Denver", "duration": "PT1H", "recurrenceRules": [{"frequency": "weekly", "count": 3}],
    });
    api.send("PUT", "/v1/events/council", &event).unwrap();
    let sent = |count: usize| {
        wait_for("an invitation", || Ok(mail.invitations("ann").len() == count)).unwrap();
        mail.invitations("ann").pop().unwrap()
    };
    // People of another office, which knows nothing of this one.
    let boston = Cluster::found(&fasti(), "Boston").unwrap();
    let mut thunderbird = App::thunderbird(folder.path(), &boston.nodes[0], "bob");
    let elsewhere = Cluster::found(&fasti(), "Elsewhere").unwrap();
    let mut evolution = App::evolution(folder.path(), &elsewhere.nodes[0], "ann");
    let mut receive = |text: &str, lines: &[&str]| {
        for app in [&mut evolution, &mut thunderbird] {
            app.does(&["receive", text, "mailto:ann@denver.example.org"]);
            app.wait_to_read("council", lines);
        }
    };
    receive(&sent(1), &["SUMMARY:Council", "20360401T140000", "RRULE:FREQ=WEEKLY"]);
    let moved = serde_json::json!({"title": "Town council", "start": "2036-04-02T14:00:00"});
    api.send("PATCH", "/v1/events/council", &moved).unwrap();
    receive(&sent(2), &["SUMMARY:Town council", "20360402T140000"]);
    api.send("DELETE", "/v1/events/council", &serde_json::Value::Null).unwrap();
    let off = sent(3);
    for app in [&mut evolution, &mut thunderbird] {
        app.does(&["receive", &off, "mailto:ann@denver.example.org"]);
        wait_for("it to be off", || {
            let left = app.try_to(&["read", "council"]);
            Ok(left.is_err() || left.is_ok_and(|it| it.contains("STATUS:CANCELLED")))
        })
        .unwrap();
    }
}

#[test]
#[ignore = "needs Evolution and Radicale: .ci/test has them"]
fn offices_that_are_cut_off_book_one_room_in_evolution_and_in_radicale() {
    let folder = tempfile::tempdir().unwrap();
    let radicale =
        Radicale::start(&folder.path().join("radicale"), Path::new(env!("CARGO_TARGET_TMPDIR")))
            .unwrap();
    let cluster = Cluster::of(&fasti_tests::fasti_with_faults(), &["Denver", "Boston"]).unwrap();
    let (denver, boston) = (&cluster.nodes[0], &cluster.nodes[1]);
    denver.call(&["resource", "add", "Room 1"]).unwrap();
    denver
        .call(&[
            "system",
            "add",
            "Room",
            &radicale.target(),
            "--room",
            "Room 1",
            "--option",
            "look_every_s=1",
        ])
        .unwrap();
    cluster.wait_until_equal().unwrap();
    let (mut bob, room) = (App::evolution(folder.path(), boston, "bob"), "room-1@fasti.invalid");
    let room_shows = |line: &str| {
        wait_for(line, || Ok(radicale.read("visit.ics")?.is_some_and(|it| it.1.contains(line))))
            .unwrap();
    };

    cluster.divide(&[&[0], &[1]]).unwrap();
    bob.does(&["invite", "visit", "Visit", "20360401T090000Z", "20360401T100000Z", room]);
    let budget = "BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:-//A person//EN\nBEGIN:VEVENT\nUID:budget\nDTSTAMP:20300101T000000Z\n\
                  DTSTART:20360401T090000Z\nDTEND:20360401T110000Z\nSUMMARY:Budget\nEND:VEVENT\nEND:VCALENDAR\n";
    radicale.write("budget.ics", budget).unwrap();
    wait_for("Denver's booking", || Ok(denver.call(&["booking", "list"])?.contains("settled")))
        .unwrap();
    bob.wait_for_answer("visit", room, "NEEDS-ACTION");

    cluster.divide(&[&[0, 1]]).unwrap();
    bob.wait_for_answer("visit", room, "DECLINED Room 1 (taken, next available 2036-04-01 11:00");
    room_shows("SUMMARY:[Room taken: free 2036-04-01 11:00 Etc/UTC] Visit");

    radicale.delete("budget.ics").unwrap();
    bob.wait_for_answer("visit", room, "ACCEPTED");
    room_shows("SUMMARY:Visit");
}
