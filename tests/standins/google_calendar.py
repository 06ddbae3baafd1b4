"""A stand-in for Google Calendar API v3. Every calendar exists but `missing`. It has never met the real service.

Documented, in the discovery document or the guides:

- A sync token comes on the last page only, goes with no filter nor `showDeleted=false`, and gives 410 when it is old.
- Deleted events stay, as `cancelled`: whole in `get` and with `showDeleted`, else as tombstones without `iCalUID`.
- Cancelled instances are listed even without `showDeleted`. Exceptions share the `iCalUID` of their series.
- An id is 5 to 1024 characters of base32hex; one that is taken gives 409. Deleting twice gives 410, a stale tag 412.
- `patch` merges objects and replaces lists; null clears. A series with times needs `timeZone`.
- Answers have the offset of the calendar's zone. Mail goes out only with `sendUpdates`.
- Extended properties: a key over 44 characters is dropped and a value over 1024 cut, in silence.
- The scope `calendar.events` doesn't cover `calendars.get`.
- A rate limit gives 403 or 429, with the domain `usageLimits` and no `Retry-After` (guide "Handle API errors").
- A project's requests beyond 1,000,000 a day are billed, not refused (guide "Usage limits"), so none is refused here.
- `move` changes the organizer. Unless the old one is an attendee, they keep a canceled stub that has only its id.

`google_meetings.py` has the attendees' and rooms' copies.

Reported by users:

- A description is cut at 8192 characters, without an error (OutlookGoogleCalendarSync, `Google/GoogleCalendar.cs`).

Assumed:

- Deleted events keep their id and `iCalUID` taken. `id` and `iCalUID` together give 400 (documented: give only one).
- A moved event keeps its id and `iCalUID`, and replaces an event with that `iCalUID` at its destination.
- A patch of a deleted event succeeds, and revives it only if it sets `status`.
- The ids of instances; `originalStart` is a date for all-day series; `instances` lists at most 730.
- A change of an instance leaves its master's tag alone. Exceptions follow the master in fields where they agreed.
- Exceptions are cancelled when their series is deleted or no longer has their time, and stay so when it comes back.
- `sequence` rises with a change of time, and may not fall. Nothing recurs more often than daily.
- Defaults and empty fields are omitted. Summary and location are cut at 1024 characters.
- A time without `timeZone` gets the calendar's. Filtered lists have no sync token. Pages show the state at the first.

Stricter than Google, which ignores unknown fields and parameters: they give 400. So does what isn't built here, such
as `singleEvents=true`, `q`, `fields`, attachments, conferences, and `timeMin` in lists.
"""

import base64
import json
import re
import secrets
import time
from datetime import UTC, datetime
from functools import cached_property
from itertools import islice

import google_event as events
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from google_meetings import Event, Scheduler
from service import Answer, Invalid, Refusal, Request, Service, check_client, checked, number, only, parsed, present, without

ACCOUNT = "fasti@stand-in.iam.gserviceaccount.com"
# Google's own library names this audience, whatever the key's `token_uri` says.
AUDIENCE = "https://oauth2.googleapis.com/token"
SCOPE = "https://www.googleapis.com/auth/calendar"
SCOPES = {SCOPE + tail for tail in ("", ".readonly", ".events", ".events.readonly")}

FLAG = ("true", "false")
ALWAYS = {"alt": ("json",), "prettyPrint": FLAG, "quotaUser": str}
WRITING = {"sendUpdates": ("all", "externalOnly", "none"), "sendNotifications": FLAG}
PAGING = {"maxResults": str, "pageToken": str, "showDeleted": FLAG, "timeZone": str}
FILTERS = {"iCalUID": str, "privateExtendedProperty": str, "sharedExtendedProperty": str}
LISTING = PAGING | FILTERS | {"syncToken": str, "singleEvents": ("false",), "showHiddenInvitations": FLAG}
INSTANCES = PAGING | {"originalStart": str, "timeMin": str, "timeMax": str}
TOMBSTONE = ("kind", "etag", "id", "status", "recurringEventId", "originalStartTime")
TIMING = ("start", "end", "recurrence")


class Google(Service):
    CODES = {400: "invalid", 401: "authError", 410: "fullSyncRequired", 429: "rateLimitExceeded"}

    def __init__(self, *options):
        super().__init__(*options)
        self.calendars = {}
        self.scheduler = Scheduler(lambda address: self.calendars.setdefault(address, Calendar(address)))

    def invite(self, request: Request) -> None:
        query = request.query
        self.scheduler.invite(query["to"], query["organizer"], query["uid"], present(events.read(request)))

    def quota_error(self) -> Refusal:
        return Refusal(403, "rateLimitExceeded", "Rate Limit Exceeded")

    def route(self, request):
        match request.segments:
            case ["calendar", "v3", "calendars", name, *rest] if name != "missing":
                calendar = self.calendars.setdefault(name, Calendar(name))
            case _:
                raise Refusal(404, "notFound", "No such calendar.")
        match request.method, *rest:
            case ["GET"]:
                method, parameters = self.describe, {}
            case "GET", "events":
                method, parameters = self.list, LISTING
            case "POST", "events":
                method, parameters = self.insert, WRITING
            case "GET", "events", _:
                method, parameters = self.get, {"timeZone": str}
            case "PATCH" | "PUT" | "DELETE", "events", _:
                method, parameters = self.change, WRITING
            case "POST", "events", _, "move":
                method, parameters = self.move, WRITING | {"destination": str}
            case "GET", "events", _, "instances":
                method, parameters = self.instances, INSTANCES
            case _:
                raise Refusal(404, "notFound", "No such method.")
        checked(request.query, ALWAYS | parameters, path="query")
        body = method(request, calendar, *map(calendar.find, rest[1:2]))
        return Answer(204) if request.method == "DELETE" else Answer(200, body, {"ETag": body["etag"]})

    def describe(self, request, calendar):
        return calendar.heading() | {"kind": "calendar#calendar", "id": calendar.name}

    def list(self, request, calendar):
        query = request.query
        filters = [(name, value) for name, value in request.pairs if name in FILTERS]
        if "syncToken" in query and (filters or query.get("showDeleted") == "false"):
            raise Invalid("A sync token goes with no filter, and always shows what was deleted.")
        since = self.recall(calendar, query["syncToken"]) if "syncToken" in query else None

        def begin():
            found = calendar.changed(since or 0)
            for name, value in filters:
                found = [event for event in found if passes(event, name, value)]
            if query.get("showDeleted") != "true":
                found = [event for event in found if since is not None or not calendar.deleted(event)]
                found = [only(event, TOMBSTONE) if cancelled(event) else event for event in found]
            return found, None if filters else calendar.version

        return self.listing(request, calendar, begin)

    def instances(self, request, calendar, master):
        query = request.query

        def begin():
            if "originalStart" in query:
                start = parsed(datetime.fromisoformat, query["originalStart"])
                starts = [start] if events.occurs(master, start) else []
            else:
                starts = islice(events.starts(master), 730) if "recurrence" in master else []
            found = (events.instance(master, start) for start in starts)
            found = (calendar.events.get(event["id"], event) for event in found)
            found = (event for event in found if query.get("showDeleted") == "true" or not cancelled(event))
            return [event for event in found if within(event, query)], None

        return self.listing(request, calendar, begin)

    def listing(self, request, calendar, begin):
        query = request.query
        # A page token is good only with the query that it came from.
        purpose = (request.path, frozenset(without(query, ["pageToken", "maxResults"]).items()))
        size = min(number(query.get("maxResults", 250)), 2500)
        items, following, version = self.page(purpose, query.get("pageToken"), size, begin)
        body = {
            "kind": "calendar#events",
            "accessRole": "owner",
            "defaultReminders": [],
            "nextPageToken": following,
            "nextSyncToken": None if following or version is None else self.remember(calendar, version),
            "items": [self.get(request, calendar, event) for event in items],
        }
        return calendar.heading() | present(body)

    def get(self, request, calendar, event):
        return events.shown(event, events.zone(request.query.get("timeZone", events.CALENDAR_ZONE)))

    def insert(self, request, calendar):
        event = calendar.insert(present(events.read(request)))
        request.mails = recipients(request, event)
        self.scheduler.changed(calendar, None, event)
        return self.get(request, calendar, calendar.events[event["id"]])

    def move(self, request: Request, calendar: "Calendar", event: Event) -> Event:
        if cancelled(event) or "recurringEventId" in event or not event["organizer"].get("self"):
            raise Refusal(400, "cannotChangeOrganizer", "Only the organizer can move an event, and only as a whole.")
        destination = self.scheduler.calendar_of(request.query["destination"])
        items = [event, *calendar.exceptions.get(event["id"], {}).values()]
        calendar.leave_stub(event["iCalUID"])
        destination.leave_stub(event["iCalUID"])
        destination.uids.add(event["iCalUID"])
        organizer = {"email": destination.owner, "self": True}
        for item in items:
            destination.store(item | events.settled(item, destination.owner) | {"organizer": organizer})
        moved = destination.events[event["id"]]
        self.scheduler.update(destination, moved, moved)
        return self.get(request, destination, moved)

    def change(self, request, calendar, old):
        if "start" not in old:
            raise Refusal(410, "deleted", "The event has moved to another calendar.")
        if request.method == "DELETE" and cancelled(old):
            raise Refusal(410, "deleted", "The event is deleted already.")
        if not request.matches(old["etag"]):
            raise Refusal(412, "conditionNotMet", "The event has changed.")
        body = {"status": "cancelled"} if request.method == "DELETE" else events.read(request)
        base = only(old, ["sequence"]) if request.method == "PUT" else old
        event = calendar.replace(old, events.merged(base, body))
        request.mails = recipients(request, old, event)
        self.scheduler.changed(calendar, old, event)
        return self.get(request, calendar, calendar.events[event["id"]])

    def error_body(self, status, code, message):
        domain = {"rateLimitExceeded": "usageLimits", "fullSyncRequired": "calendar"}.get(code, "global")
        errors = [{"domain": domain, "reason": code, "message": message}]
        return {"error": {"errors": errors, "code": status, "message": message}}

    def grant(self, form):
        if form.get("grant_type") == "urn:ietf:params:oauth:grant-type:jwt-bearer":
            return self.verify(form.get("assertion", ""))
        if form.get("grant_type") != "refresh_token":
            raise Refusal(400, "unsupported_grant_type", "No such grant.")
        check_client(form)
        if form.get("refresh_token") != "refresh":
            raise Refusal(400, "invalid_grant", "Unknown refresh token.")
        return {SCOPE}

    def verify(self, assertion):
        try:
            header, claims, signature = (base64.urlsafe_b64decode(part + "==") for part in assertion.split("."))
            signed = assertion.rpartition(".")[0].encode()
            self.key.public_key().verify(signature, signed, padding.PKCS1v15(), hashes.SHA256())
            claims = json.loads(claims)
            if json.loads(header)["alg"] != "RS256" or claims["iss"] != ACCOUNT:
                raise ValueError("wrong algorithm or issuer")
            if claims["aud"] not in (AUDIENCE, f"{self.origin}/token"):
                raise ValueError("wrong audience")
            # An hour, and five minutes for clocks that differ.
            if not claims["iat"] - 300 <= time.time() < claims["exp"] <= claims["iat"] + 3900:
                raise ValueError("not valid now, or valid too long")
        except (ValueError, KeyError, TypeError, InvalidSignature) as error:
            raise Refusal(400, "invalid_grant", f"Bad assertion: {error!r}") from error
        scopes = set(claims.get("scope", "").split())
        if not scopes or scopes - SCOPES:
            raise Refusal(400, "invalid_scope", "Not a scope of calendars.")
        return scopes

    def permit(self, request, scopes):
        enough = {SCOPE, SCOPE + ".events"} if len(request.segments) > 4 else {SCOPE}
        if request.method == "GET":
            enough |= {scope + ".readonly" for scope in enough}
        if not scopes & enough:
            raise Refusal(403, "insufficientPermissions", "The token's scopes don't cover this.")

    def control(self, request):
        if request.path != "/control/key":
            return super().control(request)
        pem = self.key.private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        )
        key_file = {
            "type": "service_account",
            "project_id": "stand-in",
            "private_key_id": "f" * 40,
            "private_key": pem.decode(),
            "client_email": ACCOUNT,
            "client_id": "1" * 21,
            "auth_uri": f"{self.origin}/auth",
            "token_uri": f"{self.origin}/token",
            "auth_provider_x509_cert_url": f"{self.origin}/certs",
            "client_x509_cert_url": f"{self.origin}/certs/fasti",
            "universe_domain": "googleapis.com",
        }
        return Answer(200, key_file)

    @cached_property
    def key(self):
        return rsa.generate_private_key(public_exponent=65537, key_size=2048)


class Calendar:
    """Events are replaced, never changed in place: pages still to be fetched hold the old ones."""

    def __init__(self, name):
        self.name = name
        self.owner = name if "@" in name else f"{name}@example.com"
        self.events = {}
        self.exceptions = {}
        self.uids = set()
        self.log = []

    @property
    def version(self):
        return len(self.log)

    def heading(self):
        return {"etag": f'"c{self.version}"', "summary": self.name, "timeZone": events.CALENDAR_ZONE}

    def changed(self, since):
        # Google promises no order. In this one, exceptions may come before their series.
        return [self.events[key] for key in dict.fromkeys(reversed(self.log[since:]))]

    def deleted(self, event):
        return cancelled(self.events[event.get("recurringEventId", event["id"])])

    def find(self, key):
        if key in self.events:
            return self.events[key]
        found = re.fullmatch(r"(.+)_(\d{8}(T\d{6}Z)?)", key)
        if found and found[1] in self.events:
            master, start = self.events[found[1]], parsed(datetime.fromisoformat, found[2])
            if events.occurs(master, start):
                return events.instance(master, start)
        raise Refusal(404, "notFound", "No such event.")

    def insert(self, body):
        fields = events.settled(body, self.owner)
        if "recurringEventId" in body:
            raise Invalid("Not built: change the instance instead.")
        if "id" in body and ("iCalUID" in body or not re.fullmatch("[0-9a-v]{5,1024}", body["id"])):
            raise Invalid("An id is 5 to 1024 characters of base32hex, and comes without iCalUID.")
        if uid := body.get("iCalUID"):
            key = events.imported_id(uid)
        else:
            key = body.get("id", secrets.token_hex(13))
            uid = f"{key}@google.com"
        if key in self.events or uid in self.uids:
            raise Refusal(409, "duplicate", "The identifier is taken.")
        self.uids.add(uid)
        fixed = {
            "kind": "calendar#event",
            "id": key,
            "iCalUID": uid,
            "htmlLink": f"https://calendar.example/event?eid={key}",
            "created": now(),
            "eventType": body.get("eventType", "default"),
            **dict.fromkeys(["creator", "organizer"], {"email": self.owner, "self": True}),
        }
        return self.store(fixed | fields)

    def replace(self, old, fields):
        new = only(old, events.FIXED) | events.settled(fields, self.owner)
        if "recurringEventId" in new:
            if "recurrence" in new:
                raise Invalid("An instance can't recur.")
            master = self.events[new["recurringEventId"]]
            if cancelled(master) or not events.occurs(master, events.moment(new["originalStartTime"])):
                raise Refusal(404, "notFound", "The series no longer has this instance.")
        if new["sequence"] < old["sequence"]:
            raise Invalid("The sequence may not fall.")
        if only(new, TIMING) != only(old, TIMING):
            new["sequence"] = max(new["sequence"], old["sequence"] + 1)
        for exception in list(self.exceptions.get(new["id"], {}).values()):
            if not cancelled(exception) and (changed := followed(exception, old, new)) != exception:
                self.store(changed)
        return self.store(new)

    def leave_stub(self, uid: str) -> None:
        self.uids.discard(uid)
        for event in [event for event in self.events.values() if event.get("iCalUID") == uid]:
            self.store(only(event, TOMBSTONE) | {"status": "cancelled"})
        self.exceptions = {key: found for key, found in self.exceptions.items() if "start" in self.events[key]}

    def store(self, event):
        self.log.append(event["id"])
        event = event | {"etag": f'"{3 * 10**15 + self.version}"', "updated": now()}
        self.events[event["id"]] = event
        if "recurringEventId" in event:
            self.exceptions.setdefault(event["recurringEventId"], {})[event["id"]] = event
        return event


def followed(exception, old, new):
    """An exception after its master changed from old to new."""
    if cancelled(new) or not events.occurs(new, events.moment(exception["originalStartTime"])):
        return exception | {"status": "cancelled"}
    agreed = [name for name in without(events.WRITABLE, TIMING) if exception.get(name) == old.get(name)]
    return without(exception, agreed) | only(new, agreed)


def passes(event, name, wanted):
    if name == "iCalUID":
        return event.get("iCalUID") == wanted
    key, equals, value = wanted.partition("=")
    if not equals:
        raise Invalid(f"{name} is written as name=value.")
    return event.get("extendedProperties", {}).get(name.removesuffix("ExtendedProperty"), {}).get(key) == value


def within(event, query):
    def at(side):
        moment = events.moment(event[side])
        return moment.replace(tzinfo=moment.tzinfo or events.zone(events.CALENDAR_ZONE))

    if "timeMin" in query and at("end") < events.timestamp(query["timeMin"]):
        return False
    return "timeMax" not in query or at("start") < events.timestamp(query["timeMax"])


def recipients(request, *versions):
    unsaid = "all" if request.query.get("sendNotifications") == "true" else "none"
    if request.query.get("sendUpdates", unsaid) == "none":
        return 0
    guests = {one["email"] for event in versions for one in event.get("attendees", []) if "self" not in one}
    if request.query.get("sendUpdates") == "externalOnly":
        # This domain stands for guests who do not use Google Calendar.
        return sum(address.endswith("@outside.example") for address in guests)
    return len(guests)


def cancelled(event):
    return event["status"] == "cancelled"


def now():
    return datetime.now(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
