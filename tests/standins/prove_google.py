"""Stories of Google's client and the stand-in, for `prove.py`. Each answer is held against the discovery document."""

import json
import time
from contextlib import contextmanager
from datetime import date, datetime

import requests
from google.auth import crypt, jwt
from google.auth.exceptions import RefreshError
from google.oauth2 import credentials, service_account
from googleapiclient import discovery, discovery_cache
from googleapiclient.errors import HttpError

DOCUMENT = json.loads(discovery_cache.get_static_doc("calendar", "v3"))
SCOPE = "https://www.googleapis.com/auth/calendar"


def hour(day, at=9):
    times = ({"dateTime": f"2027-03-{day:02}T{at + n:02}:00:00", "timeZone": "Europe/Berlin"} for n in (0, 1))
    return dict(zip(["start", "end"], times))


MEETING = {"summary": "Review", **hour(22)}
WEEKLY = MEETING | {"recurrence": ["RRULE:FREQ=WEEKLY;COUNT=6", "EXDATE;TZID=Europe/Berlin:20270426T090000"]}
HOLIDAY = {"start": {"date": "2027-03-22"}, "end": {"date": "2027-03-23"}}


def story_every_calendar_exists_but_one(client):
    assert client.call("get", resource="calendars")["timeZone"] == client.call("list")["timeZone"]
    assert client.call("list")["accessRole"] == "owner"
    with refused(404, "notFound"):
        client.call("list", calendarId="missing")


def story_a_service_account_signs_in(client):
    key = requests.get(f"{client.stand_in.origin}/control/key").json()
    client.sign_in(service_account.Credentials.from_service_account_info(key, scopes=[SCOPE + ".events"]))
    client.call("insert", body=MEETING)
    with refused(403, "insufficientPermissions"):
        client.call("get", resource="calendars")
    signer, now = crypt.RSASigner.from_service_account_info(key), int(time.time())
    claims = {"iss": key["client_email"], "aud": key["token_uri"], "scope": SCOPE, "iat": now, "exp": now + 60}
    flaws = [{}, {"aud": "other"}, {"iss": "other"}, {"scope": "mail"}, {"exp": now - 1}, {"exp": now + 7200}]
    good, *bad = (jwt.encode(signer, claims | flaw) for flaw in flaws)
    forged = good.rpartition(b".")[0] + b"." + bad[0].rpartition(b".")[2]
    for assertion in (good, forged, *bad):
        form = {"grant_type": "urn:ietf:params:oauth:grant-type:jwt-bearer", "assertion": assertion}
        assert requests.post(key["token_uri"], form).status_code == (200 if assertion is good else 400)


def story_a_wrong_secret_is_refused(client):
    client.sign_in(client.user("wrong"))
    try:
        client.call("list")
    except RefreshError as error:
        assert "invalid_client" in str(error)
    else:
        raise AssertionError("signed in")


def story_patch_merges_and_update_replaces(client):
    extra = {"location": "Attic", "transparency": "opaque", "extendedProperties": {"private": {"a": "1", "b": "2"}}}
    event = client.call("insert", body=MEETING | extra)
    key = event["id"]
    assert event["start"] == {"dateTime": "2027-03-22T02:00:00-06:00", "timeZone": "Europe/Berlin"}
    assert "transparency" not in event and client.call("get", eventId=key) == event
    patch = {"location": None, "extendedProperties": {"private": {"a": None, "c": "x" * 2000, "k" * 45: "1"}}}
    patched = client.call("patch", eventId=key, body=patch, etag=event["etag"])
    assert "location" not in patched and patched["extendedProperties"] == {"private": {"b": "2", "c": "x" * 1024}}
    assert client.pages("list", privateExtendedProperty="b=2")[0] == [patched]
    assert client.pages("list", privateExtendedProperty="b=3")[0] == []
    with refused(412, "conditionNotMet"):
        client.call("delete", eventId=key, etag=event["etag"])
    with refused(400):
        client.call("patch", eventId=key, body=HOLIDAY)
    updated = client.call("update", eventId=key, body=HOLIDAY)
    assert "summary" not in updated and updated["start"] == HOLIDAY["start"] and updated["sequence"] == 1
    with refused(400):
        client.call("update", eventId=key, body=event)


def story_bad_events_are_refused(client):
    for flaw in (
        {"title": "x"},
        {"status": "maybe"},
        {"id": "wxyz-"},
        {"id": "abcde", "iCalUID": "other"},
        {"end": None},
        {"end": hour(21)["end"]},
        {"end": HOLIDAY["end"]},
        {"start": {"dateTime": "2027-03-22T08:00:00Z"}},
        {"recurrence": ["DTSTART:20270322T080000Z"]},
        {"recurrence": ["RRULE:FREQ=DAILY;BYDAY=XX"]},
        {"attendees": [{"displayName": "Bob"}]},
        {"reminders": {"useDefault": True, "overrides": [{"method": "popup", "minutes": 5}]}},
    ):
        with refused(400):
            client.call("insert", body=WEEKLY | flaw)


def story_a_deleted_event_keeps_its_names_and_is_revived(client):
    for name in ({"id": "abcde"}, {"iCalUID": "review@example.com"}):
        event = client.call("insert", body=MEETING | name)
        client.call("delete", eventId=event["id"])
        with refused(410, "deleted"):
            client.call("delete", eventId=event["id"])
        with refused(409, "duplicate"):
            client.call("insert", body=MEETING | name)
        assert client.call("get", eventId=event["id"])["status"] == "cancelled"
        assert client.pages("list", iCalUID=event["iCalUID"])[0] == []
        assert client.pages("list", iCalUID=event["iCalUID"], showDeleted=True)[0][0]["summary"] == "Review"
        revived = client.call("patch", eventId=event["id"], body={"status": "confirmed"})
        assert client.pages("list", iCalUID=event["iCalUID"])[0] == [revived]


def story_sync_tells_what_changed_until_it_is_forgotten(client):
    keys = [client.call("insert", body=MEETING)["id"] for _ in range(7)]
    with client.stand_in.counting(requests=3):
        items, token = client.pages("list", maxResults=100)
    assert sorted(item["id"] for item in items) == sorted(keys)
    for key in keys[:4]:
        client.call("delete", eventId=key)
    items, token = client.pages("list", syncToken=token)
    assert [set(item) for item in items] == [{"kind", "etag", "id", "status"}] * 4
    assert client.pages("list", syncToken=token)[0] == []
    for flaw in ({"iCalUID": "x"}, {"privateExtendedProperty": "a=b"}, {"showDeleted": False}, {"q": "x"}):
        with refused(400):
            client.call("list", syncToken=token, **flaw)
    client.stand_in.control(forget_sync=True)
    with refused(410, "fullSyncRequired"):
        client.call("list", syncToken=token)


def story_exceptions_are_items_of_their_own(client):
    master = client.call("insert", body=WEEKLY)
    key = master["id"]
    # Summer time begins between the two.
    first, second, *rest = (item["id"] for item in client.pages("instances", eventId=key)[0])
    assert (first, second, len(rest)) == (f"{key}_20270322T080000Z", f"{key}_20270329T070000Z", 3)
    client.call("delete", eventId=first)
    moved = client.call("patch", eventId=second, body=hour(30))
    assert (moved["recurringEventId"], moved["iCalUID"]) == (key, master["iCalUID"])
    assert client.pages("instances", eventId=key, originalStart="2027-03-29T09:00:00+02:00")[0] == [moved]
    assert client.pages("instances", eventId=key, timeMax="2027-04-01T00:00:00Z")[0] == [moved]
    assert len(client.pages("instances", eventId=key, showDeleted=True)[0]) == 5
    items = {item["id"]: item for item in client.pages("list")[0]}
    assert items[key] == master and "originalStartTime" in items[first] and "iCalUID" not in items[first]
    with refused(404):
        client.call("get", eventId=f"{key}_20270426T070000Z")
    client.call("patch", eventId=key, body={"summary": "Retro"})
    assert client.call("get", eventId=second)["summary"] == "Retro"
    client.call("patch", eventId=key, body=hour(22, at=11))
    assert client.call("get", eventId=second)["status"] == "cancelled"
    client.call("delete", eventId=key)
    assert client.pages("list")[0] == []


def story_whole_days_recur(client):
    key = client.call("insert", body=HOLIDAY | {"recurrence": ["RRULE:FREQ=DAILY;UNTIL=20270324"]})["id"]
    last = client.call("patch", eventId=f"{key}_20270324", body={"summary": "Last"})
    assert last["end"] == {"date": "2027-03-25"}
    assert client.pages("instances", eventId=key, originalStart="2027-03-24")[0] == [last]


def story_mail_goes_out_only_if_asked_for(client):
    body = MEETING | {"attendees": [{"email": "bob@example.com"}]}
    with client.stand_in.counting(writes=2, mails=1):
        client.call("insert", body=body)
        client.call("insert", body=body, sendUpdates="all")


def story_the_client_meets_trouble_and_a_person_does_not(client):
    stand_in = client.stand_in
    client.call("list")
    stand_in.control(revoke=True)
    with stand_in.counting(requests=2):
        client.call("list")
    stand_in.control(throttle=1, lose_answers=1)
    client.sign_in(credentials.Credentials("person"))
    with stand_in.counting(requests=0, writes=0):
        client.call("insert", body=MEETING)
    client.sign_in(client.user("secret"))
    with refused(429, "rateLimitExceeded"):
        client.call("list")
    # The client sends again by itself when the connection drops.
    with stand_in.counting(writes=1), refused(409):
        client.call("insert", body=MEETING | {"id": "abcde"})


def an_expired_token_is_refused(client):
    with refused(401, "authError"):
        client.call("list")


class Client:
    def __init__(self, stand_in, name):
        self.stand_in, self.calendar = stand_in, f"{name}@example.com"
        self.sign_in(self.user("secret"))

    def user(self, secret):
        uri = f"{self.stand_in.origin}/token"
        return credentials.Credentials(None, "refresh", token_uri=uri, client_id="fasti", client_secret=secret)

    def sign_in(self, who):
        options = {"api_endpoint": f"{self.stand_in.origin}/calendar/v3/"}
        api = discovery.build_from_document(DOCUMENT, credentials=who, client_options=options)
        self.resources = {"events": api.events(), "calendars": api.calendars()}

    def call(self, method, resource="events", etag=None, **arguments):
        request = getattr(self.resources[resource], method)(**{"calendarId": self.calendar} | arguments)
        if etag:
            request.headers["If-Match"] = etag
        answer = request.execute()
        if schema := DOCUMENT["resources"][resource]["methods"][method].get("response"):
            conform(answer, schema)
        return answer

    def pages(self, method, **arguments):
        page = self.call(method, **arguments)
        items = page["items"]
        while "nextPageToken" in page:
            assert "nextSyncToken" not in page
            page = self.call(method, pageToken=page["nextPageToken"], **arguments)
            items += page["items"]
        return items, page.get("nextSyncToken")


def conform(value, schema):
    schema = DOCUMENT["schemas"].get(schema.get("$ref"), schema)
    kinds = {"object": dict, "array": list, "string": str, "integer": int, "boolean": bool}
    assert type(value) is kinds[schema["type"]], (value, schema)
    if isinstance(value, dict):
        for name, inner in value.items():
            conform(inner, schema.get("additionalProperties") or schema["properties"][name])
    elif isinstance(value, list):
        for inner in value:
            conform(inner, schema["items"])
    elif schema.get("format") == "date-time":
        assert datetime.fromisoformat(value).tzinfo
    elif schema.get("format") == "date":
        date.fromisoformat(value)


@contextmanager
def refused(status, reason=None):
    try:
        yield
    except HttpError as error:
        assert error.status_code == status and reason in (None, error.error_details[0]["reason"])
    else:
        raise AssertionError(f"not refused with {status}")
