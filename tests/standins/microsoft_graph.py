"""A stand-in for the calendars of Microsoft Graph v1.0. It has never met the real service.

Every user and calendar exists but `missing`. A user's own calendar has the id `default`.

Documented, in the reference or the models of the SDK:

- Delta needs a window, which its links carry on, and takes no `$select`, `$expand` or `$filter`.
- A delta link gives 410 after a reset. An expired one gives some 40X with a code such as `syncStateNotFound`
  ("Use delta query to track changes", "Token duration"). Here that is 400, with the control `expire_delta`.
- `cancelledOccurrences` (`OID.{master}.{day}`) needs `$select`; `exceptionOccurrences` needs `$select` and `$expand`,
  and has the fields selected for the master. Both come only with a GET of the master.
- The US government clouds have neither, nor `occurrenceId` (`v1.0-Fairfax.csdl` in microsoftgraph/msgraph-metadata).
  The global schema lacks `occurrenceId` too, but the reference's examples have it.
- `iCalUId` is read-only and differs for each occurrence. `transactionId` guards a retry, and can't be changed.
- Times come in UTC and bodies as HTML, unless `Prefer` says otherwise. Whole days go from midnight to midnight.
- `startDate` is the day of `start`. Fields that a pattern ignores are still checked, and answered with fillers.
- An occurrence can't move to or past the day of a neighbour.
- Attendees get mail, with no way to hold it back; only those added or removed, if nothing but `attendees` is sent.
- A body without its meeting blob disables an online meeting ("Update event").
- A zone is one of Windows, or one of about 100 IANA zones ("dateTimeTimeZone resource type").
- `originalStartTimeZone` is `tzone://Microsoft/Custom` for a legacy zone of desktop Outlook ("event resource type").

Documented for Exchange or Outlook, and assumed for Graph:

- An item lasts at most five years, here 1825 days (EWS reference, "ResponseCode": `ErrorCalendarDurationIsTooLong`).
- A subject or location has at most 255 characters ("Limits for activation and JavaScript API for Outlook add-ins").
  Here longer ones are cut.
- A list cuts an extended property at 255 characters (EWS reference, "FindItem operation").

`microsoft_meetings.py` has the attendees' and rooms' copies.

Reported by users:

- If a series has more occurrences than `odata.maxpagesize`, delta repeats a page forever, each time with a new link
  (msgraph-sdk-dotnet, issues 3070 and 3082). Here pages under ten items are exempt, so that tests can page cheaply.
- An event that is created without `isReminderOn` has a reminder 15 minutes before it (msgraph-sdk-php, issue 142).
- DELETE ignores `If-Match`.
- A deleted occurrence gets no `@removed`: delta repeats the master and the occurrences that are left.
- A `transactionId` used for a different event gives `ErrorDuplicateTransactionId`, but can be reused after a while
  (blog.rykoma.net/2020/10/05/1559).

Assumed:

- Delta gives masters and exceptions whole, occurrences slim, and no extended properties. An event that changes
  outside the window, or leaves it, comes as `@removed` although it exists. Pages show the state at the first.
- The same POST again answers 201 with the event. Deleting the event frees its `transactionId`.
- `isDraft` can be written, which stands for saving a meeting in Outlook without sending it.
- Events can be filtered by `iCalUId`.
- A stale `If-Match` gives 412. A series and its occurrences have one `changeKey`, which a change of any renews.
- A new time, pattern or range drops exceptions and cancellations; sending the same again doesn't. Exceptions follow
  the master in fields not set on them. A cancelled occurrence is 404, and no neighbour.
- A master's start moves to the first day that fits. The 31st falls on the last day of shorter months.
- `originalStart` needs `$select`. An `occurrenceId` serves as an id, and has the day in the series' zone.
- All-day events are at midnight in any zone asked for, but their `originalStart` is converted.
- Text comes back with CRLF, and one more at its end. The GUID of an extended
  property comes back in lower case. Read-only fields, the organizer and attendees' answers are ignored when sent.
- Filters ignore case. Lists and delta have ten items on a page unless more are asked for.
- `instances` spans at most five years. Delta has no such limit here; whether it really has none is not known.
- Ids never change, with or without `ImmutableId`. Most error codes, and which changes cause no mail.

Stricter than Graph may be: unknown fields and parameters give 400, as do a wrong `startDate`, an event without times,
and what isn't built here, such as other filters and `$orderby`.
"""

import re
import uuid
from collections import Counter
from datetime import UTC, datetime, timedelta
from urllib.parse import urlencode

import microsoft_event as events
from microsoft_event import PROPERTIES, Event
from microsoft_meetings import RESPONSES, Exchange
from microsoft_time import zone
from service import Answer, Invalid, Refusal, Request, Service, check_client, number, only, parsed, without

SCOPE = "https://graph.microsoft.com/.default"
WINDOW = ["startdatetime", "enddatetime"]
SHAPING = ["$select", "$expand"]
GLOBAL_ONLY = ["exceptionOccurrences", "cancelledOccurrences", "occurrenceId"]
PAGING = ["$top", "$skip"]
SLIM = ("@odata.etag", "id", "seriesMasterId", "type", "start", "end")
# These concern only the owner, so no attendee hears of them.
PERSONAL = (PROPERTIES, "categories", "showAs", "isReminderOn", "reminderMinutesBeforeStart")
QUOTED = r"'((?:[^']|'')*)'"
TYPE = {"@odata.type": "#microsoft.graph.event"}


class Microsoft(Service):
    CODES = {
        400: "BadRequest",
        401: "InvalidAuthenticationToken",
        410: "SyncStateNotFound",
        429: "ApplicationThrottled",
    }

    def __init__(self, *options):
        super().__init__(*options)
        self.mailboxes = {}
        self.exchange = Exchange(lambda address: self.locate(["v1.0", "users", address, "calendar"])[0])

    def invite(self, request: Request) -> None:
        self.exchange.invite(request.query["to"], request.query["organizer"], request.query["uid"], events.read(request))

    def route(self, request):
        calendar, rest = self.locate(request.segments)
        match request.method, *(word.lower() for word in rest):
            case ["GET"]:
                method, parameters = self.describe, ["$select"]
            case "GET", "calendarview", "delta" | "delta()":
                method, parameters = self.delta, [*WINDOW, "$skiptoken", "$deltatoken"]
            case "GET", "events":
                method, parameters = self.list, [*SHAPING, *PAGING, "$filter"]
            case "POST", "events":
                method, parameters = self.create, SHAPING
            case "GET", "events", _:
                method, parameters = self.get, SHAPING
            case "PATCH" | "DELETE", "events", _:
                method, parameters = self.change, SHAPING
            case "GET", "events", _, "instances":
                method, parameters = self.instances, SHAPING + PAGING + WINDOW
            case "POST", "events", _, action if action in RESPONSES:
                self.exchange.respond(calendar, calendar.find(rest[1]), action)
                return Answer(202)
            case _:
                raise Invalid("No such method.")
        request.query = {name.lower(): value for name, value in request.pairs}
        if without(request.query, parameters) or len(request.query) < len(request.pairs):
            raise Refusal(400, "ErrorInvalidUrlQuery", f"This takes only {', '.join(parameters)}, each once.")
        shape = ",".join(request.query.get(name, "") for name in SHAPING)
        if self.switches["government_cloud"] and (found := re.search("(?i)" + "|".join(GLOBAL_ONLY), shape)):
            raise Refusal(400, "RequestBroker--ParseUri", f"There is no field {found[0]}.")
        view = View(request, of_events=bool(rest))
        view.undeclared = GLOBAL_ONLY if self.switches["government_cloud"] else []
        named = [calendar.find(rest[1])] if len(rest) > 1 and rest[0].lower() == "events" else []
        body = method(request, view, calendar, *named)
        if body is None:
            return Answer(204)
        body = {"@odata.context": f"{self.origin}/v1.0/$metadata#{'events' if rest else 'calendars'}"} | body
        return Answer(201 if request.method == "POST" else 200, body, view.applied)

    def locate(self, segments):
        """The calendar that a path means, and the rest of the path."""
        if segments[:2] != ["v1.0", "users"] or len(segments) < 4:
            raise Invalid("No such resource.")
        user, name, rest = segments[2].lower(), "default", segments[3:]
        if user == "missing":
            raise Refusal(404, "ErrorInvalidUser", "No such user.")
        mailbox = self.mailboxes.setdefault(user, {})
        match rest:
            case ["calendars", "missing", *_]:
                raise Refusal(404, "ErrorItemNotFound", "No such calendar.")
            case ["calendars", _, *_]:
                name, rest = rest[1], rest[2:]
            case ["calendar", *_]:
                rest = rest[1:]
            case ["events", key, *_]:
                serial, _ = events.split_id(key)
                name = next((one.name for one in mailbox.values() if serial in one.events), name)
        return mailbox.setdefault(name, Calendar(name, user)), rest

    def describe(self, request, view, calendar):
        is_default = calendar.name == "default"
        body = {
            **dict.fromkeys(["canEdit", "canShare", "canViewPrivateItems"], True),
            "id": calendar.name,
            "name": "Calendar" if is_default else calendar.name,
            "color": "auto",
            "hexColor": "",
            "changeKey": "AAAAAA==",
            "isDefaultCalendar": is_default,
            "isRemovable": not is_default,
            "owner": {"name": calendar.owner.partition("@")[0], "address": calendar.owner},
        }
        selected = selection(request.query.get("$select", "*"), body)
        return body if "*" in selected else only(body, ["id", *selected])

    def delta(self, request, view, calendar):
        query = request.query

        def begin():
            token = query.get("$deltatoken")
            span, since = self.recall(calendar, token) if token else (window(query), None)
            return [*calendar.changes(span, since)], (span, len(calendar.log))

        purpose = (calendar, "page")
        token = query.get("$skiptoken") or self.remember(purpose, (*begin(), 0))
        items, following, mark = self.page(purpose, token, view.page_size, begin)
        state = self.recall(purpose, token)
        occurrences = Counter(item.serial for item in state[0] if isinstance(item, Event) and item.day)
        if any(isinstance(item, Event) and occurrences[item.serial] > view.page_size >= 10 for item in items):
            following = self.remember(purpose, state)
        body = {"value": [TYPE | view.change(item) for item in items]}
        if following:
            return body | {"@odata.nextLink": self.link(request, {"$skiptoken": following})}
        return body | {"@odata.deltaLink": self.link(request, {"$deltatoken": self.remember(calendar, mark)})}

    def list(self, request, view, calendar):
        found = [*calendar.events.values()]
        if "$filter" in request.query and self.switches["stale_searches"]:
            found = []
        elif by_uid := re.fullmatch(f"iCalUId eq {QUOTED}", request.query.get("$filter", "")):
            found = [event for event in found if event.shown("UTC", "text")["iCalUId"] == by_uid[1]]
        elif "$filter" in request.query:
            key, value = property_filter(request.query["$filter"])
            found = [event for event in found if key in event.fields[PROPERTIES]]
            # Exchange compares text without regard to case.
            found = [event for event in found if event.fields[PROPERTIES][key].lower() == value.lower()]
        if self.switches["empty_pages"] and "$filter" in request.query and "$skip" not in request.query:
            return {"value": [], "@odata.nextLink": self.link(request, request.query | {"$skip": 0})}
        return self.listing(request, view, found)

    def instances(self, request, view, calendar, master):
        start, end = window(request.query)
        if master.type != "seriesMaster" or end - start > timedelta(days=1825):
            raise Refusal(400, "ErrorInvalidRequest", "Only a series has instances, and for 1825 days at a time.")
        return self.listing(request, view, master.within(start, end))

    def listing(self, request, view, found):
        skip = number(request.query.get("$skip", 0), least=0)
        end = skip + min(number(request.query.get("$top", view.page_size)), self.page_max, 1000)
        body = {"value": [view.show(event) for event in found[skip:end]]}
        for item in body["value"]:
            for extended in item.get(PROPERTIES, []):
                extended["value"] = extended["value"][:255]
        if end < len(found):
            body["@odata.nextLink"] = self.link(request, request.query | {"$skip": end})
        return body

    def link(self, request, query):
        return f"{self.origin}{request.path}?{urlencode(query, safe='$')}"

    def get(self, request, view, calendar, event):
        return view.show(event, with_series=True)

    def create(self, request, view, calendar):
        changes = events.read(request)
        transaction = changes.get("transactionId")
        serial, earlier = calendar.transactions.get(transaction, (None, None))
        if serial in calendar.events and not self.switches["forget_transactions"]:
            if changes != earlier:
                raise Refusal(400, "ErrorDuplicateTransactionId", "This transactionId has made another event.")
            return view.show(calendar.events[serial], with_properties=False)
        event = Event.create(calendar.owner, changes)
        calendar.store(event)
        if transaction:
            calendar.transactions[transaction] = (event.serial, changes)
        request.mails = len(event.guests)
        self.exchange.update(calendar, None, event)
        return view.show(calendar.events[event.serial], with_properties=False)

    def change(self, request, view, calendar, old):
        if request.method != "DELETE" and not request.matches(old.etag):
            raise Refusal(412, "ErrorIrresolvableConflict", "The event has changed.")
        master = calendar.events[old.serial]
        if request.method == "DELETE":
            calendar.delete(old)
            if not old.organizer:
                request.mails = len(old.guests)
                self.exchange.update(calendar, master, calendar.events.get(old.serial))
            return None
        changes = events.read(request)
        calendar.store(master.with_exception(old.day, changes) if old.day else master.changed(changes))
        if old.organizer:
            return view.show(calendar.find(old.id), with_properties=False)
        if without(changes, PERSONAL):
            self.exchange.update(calendar, master, calendar.events[old.serial])
        new = calendar.find(old.id)
        if changes.keys() == {"attendees"}:
            request.mails = len(old.guests ^ new.guests)
        elif without(changes, PERSONAL):
            request.mails = len(old.guests | new.guests) * (1 if new.day else 1 + len(new.exceptions))
        return view.show(new, with_properties=False)

    def grant(self, form):
        if form.get("grant_type") != "client_credentials":
            raise Refusal(400, "unsupported_grant_type", "No such grant.")
        check_client(form)
        if form.get("scope") != SCOPE:
            raise Refusal(400, "invalid_scope", f"The scope must be {SCOPE}.")
        return {SCOPE}

    def error_body(self, status, code, message):
        return {"error": {"code": code, "message": message, "innerError": {"request-id": str(uuid.uuid4())}}}


class Calendar:
    def __init__(self, name, user):
        self.name = name
        self.owner = user if "@" in user else f"{user}@example.com"
        self.events = {}
        self.transactions = {}
        self.log = []

    def find(self, key):
        serial, day = events.split_id(key)
        event = self.events.get(serial)
        if not event or day and not event.occurs(day):
            raise Refusal(404, "ErrorItemNotFound", "No such event.")
        return event.occurrence(day) if day else event

    def store(self, event):
        self.events[event.serial] = event
        self.log.append(event.serial)

    def delete(self, event):
        if event.day:
            self.store(self.events[event.serial].with_cancelled(event.day))
        else:
            del self.events[event.serial]
            self.log.append(event.serial)

    def changes(self, span, since):
        """What delta tells: events, and the bare ids of those that the window doesn't show."""
        for serial in dict.fromkeys(self.log[since:]):
            event = self.events.get(serial)
            inside = event.within(*span) if event else []
            if inside and event.type == "seriesMaster":
                yield event
            yield from inside
            if not inside and since is not None:
                yield events.event_id(serial)


class View:
    """How a request wants its answer. Read before a write, so that a refusal leaves nothing changed."""

    def __init__(self, request, of_events):
        header = ",".join(request.headers.get_all("Prefer", []))
        # RFC 7240: commas part preferences, and what follows a semicolon is none.
        pairs = (part.partition(";")[0].partition("=") for part in header.split(","))
        wishes = {name.strip().lower(): value.strip(' "') for name, _, value in pairs}
        self.zone_name = wishes.get("outlook.timezone", "UTC")
        zone(self.zone_name)
        self.body_type = "text" if wishes.get("outlook.body-content-type", "").lower() == "text" else "html"
        self.page_size = min(number(wishes.get("odata.maxpagesize", 10)), 1000)
        heeded = only(wishes, ["outlook.timezone", "outlook.body-content-type", "odata.maxpagesize", "idtype"])
        applied = ", ".join(f'{name}="{value}"' for name, value in heeded.items())
        self.applied = {"Preference-Applied": applied} if applied else {}
        self.property_ids, self.selected, self.selected_of_exceptions = [], {"*"}, None
        self.undeclared = []
        if of_events:
            self.read_options(request.query)

    def read_options(self, query):
        known = [*events.WRITABLE, *events.FIXED, "exceptionOccurrences"]
        self.selected = selection(query.get("$select", "*"), known)
        # Commas within brackets belong to the inner option.
        for part in re.split(r",\s*(?![^(]*\))", query["$expand"]) if "$expand" in query else []:
            if found := re.fullmatch(r"exceptionOccurrences(?:\(\$select=(.+)\))?", part):
                self.selected_of_exceptions = selection(found[1], known) if found[1] else self.selected
            elif re.fullmatch(rf"(?i){PROPERTIES}\(\$filter=id eq {QUOTED}( or id eq {QUOTED})*\)", part):
                self.property_ids = [events.property_id(key.replace("''", "'")) for key in re.findall(QUOTED, part)]
            else:
                raise Invalid(f"Can't expand {part}.")

    def show(self, event, with_series=False, with_properties=True):
        body = self.fields(event, self.selected if with_series else self.selected - {"cancelledOccurrences"})
        if with_properties and (found := only(event.fields[PROPERTIES], self.property_ids)):
            body[PROPERTIES] = [{"id": key, "value": value} for key, value in found.items()]
        asked = "exceptionOccurrences" in self.selected and self.selected_of_exceptions
        if asked and with_series and event.type == "seriesMaster":
            exceptions = map(event.occurrence, sorted(event.exceptions))
            body["exceptionOccurrences"] = [self.fields(one, self.selected_of_exceptions) for one in exceptions]
        return body

    def change(self, item):
        if isinstance(item, str):
            return {"id": item, "@removed": {"reason": "deleted"}}
        return self.fields(item, SLIM if item.type == "occurrence" else {"*"})

    def fields(self, event, selected):
        body = without(event.shown(self.zone_name, self.body_type), self.undeclared)
        if "*" in selected:
            return without(body, {"originalStart", "cancelledOccurrences"} - selected)
        return only(body, {"@odata.etag", "id", *selected})


def selection(text, known):
    spellings = {name.lower(): name for name in [*known, "*"]}
    try:
        return {spellings[name.strip().lower()] for name in text.split(",")}
    except KeyError as error:
        raise Refusal(400, "RequestBroker--ParseUri", f"There is no field {error}.") from error


def property_filter(text):
    found = re.fullmatch(rf"(?i){PROPERTIES}/any\((\w+): ?\1/id eq {QUOTED} and \1/value eq {QUOTED}\)", text)
    if not found:
        raise Refusal(400, "ErrorInvalidUrlQueryFilter", "This filter is not built.")
    return events.property_id(found[2].replace("''", "'")), found[3].replace("''", "'")


def window(query):
    if not all(map(query.get, WINDOW)):
        raise Refusal(400, "ErrorInvalidParameter", "This needs startDateTime and endDateTime.")
    times = (parsed(datetime.fromisoformat, query[name]) for name in WINDOW)
    start, end = (at.replace(tzinfo=at.tzinfo or UTC) for at in times)
    if end < start:
        raise Refusal(400, "ErrorInvalidParameter", "The window ends before it starts.")
    return start, end
