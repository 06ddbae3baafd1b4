//! Users at three offices, with a meeting for them to answer.

use serde_json::{Map, json};

use super::acts::text;
use super::show::Show;
use crate::cluster::Cluster;

/// The name, role and response of a user at each of the first nodes. The last one organizes the meeting.
const USERS: [(&str, &str, &str); 3] = [
    ("Ann", "approver", "needs-action"),
    ("Bob", "editor", "tentative"),
    ("Carla", "editor", "accepted"),
];

/// Adds the users and their meeting, and prints how to sign in.
pub(crate) fn add(show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
    let mut rows = vec![["office", "user", "password"].map(String::from).to_vec()];
    let mut participants = Map::new();
    // Each user's address in turn, so the last one remains.
    let mut organizer = String::new();
    for ((name, role, response), node) in USERS.into_iter().zip(&cluster.nodes) {
        let user = node.api().send("POST", "/v1/users", &json!({ "name": name, "role": role }))?;
        rows.push(vec![node.name.clone(), name.into(), text(&user, "password")]);
        organizer = format!("mailto:{}", fasti_events::address::of_person(name, &node.name));
        let participant = json!({
            "@type": "Participant", "name": name, "sendTo": { "imip": organizer },
            "roles": { "attendee": true }, "participationStatus": response,
        });
        participants.insert(name.to_lowercase(), participant);
    }

    let (zone, today) = super::week::local_day();
    let tomorrow = today.tomorrow()?;
    let meeting = json!({
        "@type": "Event", "title": "Spring season planning", "fasti:calendar": "sports",
        "start": format!("{tomorrow}T10:00:00"), "duration": "PT1H", "timeZone": zone,
        "virtualLocations": { "1": { "@type": "VirtualLocation", "uri": "https://example.org/meet/spring" } },
        "participants": participants, "replyTo": { "imip": organizer },
    });
    cluster.nodes[USERS.len() - 1].api().send("POST", "/v1/events", &meeting)?;
    cluster.wait_until_equal()?;
    show.say(
        "The links sign you in as an administrator. To see one person's calendar, sign in as:",
    );
    show.table(&rows);
    Ok(())
}
