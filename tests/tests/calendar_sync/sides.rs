//! What people see and do, in the same words wherever they are: at a node, on a CalDAV server, at Google or Microsoft.

use std::collections::BTreeSet;

use fasti_tests::{Node, Radicale, Service, StandIn};
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};
use serde_json::{Value, json};

use super::{day, event, list_with_private, text_of};

/// Occurrences of a series, which is daily.
pub(crate) const COUNT: i64 = 6;

/// An event of an hour in UTC, or a series of them.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Seen {
    pub(crate) title: String,
    pub(crate) description: String,
    pub(crate) location: String,
    pub(crate) starts: BTreeSet<Timestamp>,
}

#[derive(Clone, Debug)]
pub(crate) enum Edit {
    Title(String),
    Description(String),
    Location(String),
    Move(Timestamp),
    /// One of a series.
    Skip(Timestamp),
    Delete,
}

pub(crate) trait Side {
    /// What takes place: this side's name for each, and its title.
    fn titles(&self) -> Vec<(String, String)>;
    fn see(&self, id: &str) -> Seen;
    fn add(&self, title: &str, start: Timestamp, is_series: bool);
    /// False if somebody was faster.
    fn edit(&self, id: &str, edit: &Edit) -> bool;

    /// By the first word of its title.
    fn find(&self, word: &str) -> Option<String> {
        self.titles().into_iter().find(|it| it.1.split(' ').next() == Some(word)).map(|it| it.0)
    }
}

pub(crate) fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().trim().to_owned()
}

fn local(at: Timestamp) -> String {
    TimeZone::UTC.to_datetime(at).to_string()
}

pub(crate) fn moment(text: &str) -> Timestamp {
    text.parse()
        .unwrap_or_else(|_| TimeZone::UTC.to_timestamp(text.parse::<DateTime>().unwrap()).unwrap())
}

pub(crate) fn starts(first: Timestamp, is_series: bool) -> BTreeSet<Timestamp> {
    (0..if is_series { COUNT } else { 1 }).map(|it| first + (24 * it).hours()).collect()
}

impl Side for Node {
    fn titles(&self) -> Vec<(String, String)> {
        let page = list_with_private(self, "limit=1000&version=working");
        assert!(page["next"].is_null());
        let all = page["events"].as_array().unwrap().iter().map(|it| &it["event"]);
        all.filter(|it| it["status"] != "cancelled")
            .map(|it| (text(&it["uid"]), text(&it["title"])))
            .collect()
    }

    fn see(&self, id: &str) -> Seen {
        let it = event(self, id);
        let mut starts = starts(moment(&text(&it["start"])), !it["recurrenceRules"].is_null());
        starts.retain(|at| it["recurrenceOverrides"][local(*at)]["excluded"] != true);
        let [title, description, location] =
            [&it["title"], &it["description"], &it["locations"]["1"]["name"]].map(text);
        Seen { title, description, location, starts }
    }

    fn add(&self, title: &str, start: Timestamp, is_series: bool) {
        let mut event = json!({ "title": title, "start": local(start), "timeZone": "Etc/UTC", "duration": "PT1H" });
        if is_series {
            event["recurrenceRules"] =
                json!([{ "@type": "RecurrenceRule", "frequency": "daily", "count": COUNT }]);
        }
        super::write(self, "PUT", title, event);
    }

    fn edit(&self, id: &str, edit: &Edit) -> bool {
        let patch = match edit {
            Edit::Title(it) => json!({ "title": it }),
            Edit::Description(it) => json!({ "description": it }),
            Edit::Location(it) => {
                json!({ "locations": { "1": { "@type": "Location", "name": it } } })
            }
            Edit::Move(at) => json!({ "start": local(*at) }),
            Edit::Skip(at) => {
                json!({ "recurrenceOverrides": { local(*at): { "excluded": true } } })
            }
            Edit::Delete => json!({ "status": "cancelled" }),
        };
        super::write(self, "PATCH", id, patch);
        true
    }
}

fn values(text: &str, name: &str) -> Vec<String> {
    let text = text.replace("\r\n", "\n").replace("\n ", "");
    text.lines()
        .filter_map(|it| Some(it.strip_prefix(name)?.split_once(':')?.1.to_owned()))
        .collect()
}

impl Side for Radicale {
    fn titles(&self) -> Vec<(String, String)> {
        let files = std::fs::read_dir(self.folder()).unwrap().filter_map(|it| {
            let it = it.ok()?;
            let text = std::fs::read_to_string(it.path())
                .ok()
                .filter(|it| !it.contains("STATUS:CANCELLED"))?;
            Some((it.file_name().into_string().ok()?, values(&text, "SUMMARY").pop()?))
        });
        files.collect()
    }

    fn see(&self, id: &str) -> Seen {
        let text = self.read(id).unwrap().unwrap().1;
        let [title, description, location, start, skipped] =
            ["SUMMARY", "DESCRIPTION", "LOCATION", "DTSTART", "EXDATE"]
                .map(|it| values(&text, it).join(","));
        let mut starts = starts(moment(&start), text.contains("RRULE"));
        starts.retain(|at| !skipped.split_terminator(',').any(|it| moment(it) == *at));
        Seen { title, description, location, starts }
    }

    fn add(&self, title: &str, start: Timestamp, is_series: bool) {
        let rule =
            if is_series { format!("RRULE:FREQ=DAILY;COUNT={COUNT}\n") } else { String::new() };
        self.write(&format!("{title}.ics"), &text_of(title, title, start, &rule)).unwrap();
    }

    fn edit(&self, id: &str, edit: &Edit) -> bool {
        let basic = |at: Timestamp| at.strftime("%Y%m%dT%H%M%SZ").to_string();
        let (old, new): (&[&str], _) = match edit {
            Edit::Title(it) => (&["SUMMARY"], format!("SUMMARY:{it}")),
            Edit::Description(it) => (&["DESCRIPTION"], format!("DESCRIPTION:{it}")),
            Edit::Location(it) => (&["LOCATION"], format!("LOCATION:{it}")),
            Edit::Move(at) => (
                &["DTSTART", "DTEND", "DURATION"],
                format!("DTSTART:{}\nDTEND:{}", basic(*at), basic(*at + 1.hour())),
            ),
            Edit::Skip(at) => (&[], format!("EXDATE:{}", basic(*at))),
            Edit::Delete => return self.delete(id).is_ok(),
        };
        let (etag, text) = self.read(id).unwrap().unwrap();
        let text = text.replace("\n ", "");
        let kept: String = text
            .split_inclusive('\n')
            .filter(|line| !old.iter().any(|it| line.starts_with(it)))
            .collect();
        let text = kept.replacen("END:VEVENT", &format!("{new}\nEND:VEVENT"), 1);
        self.dav().write_if(id, &text, &[("if-match", &etag)]).is_ok()
    }
}

/// The occurrences of a series in the next years, by their starts, as the stand-in finds them.
pub(crate) fn instances(at: &StandIn, id: &str) -> Vec<(Timestamp, String)> {
    let window = match at.service {
        Service::Google => String::new(),
        Service::Microsoft => {
            format!("?startDateTime={}T00:00:00Z&endDateTime={}T00:00:00Z", day(-2), day(1800))
        }
    };
    let all = at.list(&format!("/{id}/instances{window}")).unwrap_or_default();
    let mut all: Vec<_> = all.iter().map(|it| (start_of(it), text(&it["id"]))).collect();
    all.sort();
    all
}

fn start_of(item: &Value) -> Timestamp {
    moment(&text(item["start"].get("dateTime").unwrap_or(&item["start"]["date"])))
}

fn times(at: Timestamp) -> Value {
    let [start, end] =
        [at, at + 1.hour()].map(|it| json!({ "dateTime": local(it), "timeZone": "UTC" }));
    json!({ "start": start, "end": end })
}

/// An event in a service's format.
pub(crate) fn body(service: Service, title: &str, start: Timestamp, is_series: bool) -> Value {
    let range = json!({ "type": "numbered", "startDate": local(start)[..10], "numberOfOccurrences": COUNT });
    let (name, recurrence) = match service {
        Service::Google => ("summary", json!([format!("RRULE:FREQ=DAILY;COUNT={COUNT}")])),
        Service::Microsoft => {
            ("subject", json!({ "pattern": { "type": "daily", "interval": 1 }, "range": range }))
        }
    };
    let mut event = times(start);
    event[name] = json!(title);
    if is_series {
        event["recurrence"] = recurrence;
    }
    event
}

impl Side for StandIn {
    fn titles(&self) -> Vec<(String, String)> {
        let all =
            self.list(if self.service == Service::Microsoft { "?$select=subject" } else { "" });
        let all = all.unwrap().into_iter().filter(|it| it["recurringEventId"].is_null());
        all.map(|it| (text(&it["id"]), text(&it["summary"]) + &text(&it["subject"]))).collect()
    }

    fn see(&self, id: &str) -> Seen {
        let Ok(it) = self.ask("GET", &format!("/{id}"), &Value::Null) else {
            return Seen::default();
        };
        let [title, description, location] = match self.service {
            Service::Google => [&it["summary"], &it["description"], &it["location"]].map(text),
            Service::Microsoft => {
                [&it["subject"], &it["body"]["content"], &it["location"]["displayName"]].map(text)
            }
        };
        let starts = match it["recurrence"] {
            Value::Null => [start_of(&it)].into(),
            _ => instances(self, id).into_iter().map(|it| it.0).collect(),
        };
        Seen { title, description, location, starts }
    }

    fn add(&self, title: &str, start: Timestamp, is_series: bool) {
        self.ask("POST", "", &body(self.service, title, start, is_series)).unwrap();
    }

    fn edit(&self, id: &str, edit: &Edit) -> bool {
        let patch = match (edit, self.service) {
            (Edit::Title(it), Service::Google) => json!({ "summary": it }),
            (Edit::Title(it), Service::Microsoft) => json!({ "subject": it }),
            (Edit::Description(it), Service::Google) => json!({ "description": it }),
            (Edit::Description(it), Service::Microsoft) => {
                json!({ "body": { "contentType": "text", "content": it } })
            }
            (Edit::Location(it), Service::Google) => json!({ "location": it }),
            (Edit::Location(it), Service::Microsoft) => {
                json!({ "location": { "displayName": it } })
            }
            (Edit::Move(at), _) => times(*at),
            (Edit::Skip(at), _) => {
                return instances(self, id)
                    .iter()
                    .any(|it| it.0 == *at && self.edit(&it.1, &Edit::Delete));
            }
            (Edit::Delete, _) => {
                return self.ask("DELETE", &format!("/{id}"), &Value::Null).is_ok();
            }
        };
        self.ask("PATCH", &format!("/{id}"), &patch).is_ok()
    }
}
