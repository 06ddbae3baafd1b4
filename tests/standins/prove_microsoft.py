"""Stories of Microsoft's SDK and the stand-in, for `prove.py`. Each answer is held against the SDK's models."""

import re
from contextlib import contextmanager
from datetime import UTC, date, datetime
from enum import Enum
from types import SimpleNamespace

import httpx
import msal
import requests
from azure.core.credentials import AccessToken
from kiota_abstractions.api_error import APIError
from kiota_abstractions.base_request_configuration import RequestConfiguration
from kiota_abstractions.headers_collection import HeadersCollection
from kiota_authentication_azure.azure_identity_authentication_provider import AzureIdentityAuthenticationProvider
from kiota_serialization_json.json_parse_node import JsonParseNode
from msgraph import GraphRequestAdapter, GraphServiceClient
from msgraph.generated.models.event import Event
from msgraph_core import GraphClientFactory

SCOPE = "https://graph.microsoft.com/.default"
AUTHORITY = "https://login.example/tenant"
PROPERTY = "String {0f1e2d3c-4b5a-4978-8695-a4b3c2d1e0f9} Name uid"
EXPAND = f"singleValueExtendedProperties($filter=id eq '{PROPERTY}')"
WINDOW = {"start_date_time": "2027-01-01T00:00:00Z", "end_date_time": "2031-01-01T00:00:00Z"}
BERLIN = "W. Europe Standard Time"


def span(start, end, zone=BERLIN):
    return {side: {"dateTime": f"{at}:00:00", "timeZone": zone} for side, at in (("start", start), ("end", end))}


def hour(day):
    return span(f"{day}T09", f"{day}T10")


def recurring(kind, count, **pattern):
    bounds = {"type": "numbered", "startDate": "2027-03-22", "numberOfOccurrences": count}
    return {"recurrence": {"pattern": {"type": kind, "interval": 1} | pattern, "range": bounds}}


MEETING = {"subject": "Review", **hour("2027-03-22")}
WEEKLY = recurring("weekly", 4, daysOfWeek=["monday"])
MARKED = {"singleValueExtendedProperties": [{"id": PROPERTY, "value": "it's"}]}


async def story_calendars_are_apart_and_one_is_missing(client):
    user = client.user
    team = user.calendars.by_calendar_id("team")
    assert (await client.call(user.calendar.get)).is_default_calendar and (await client.call(team.get)).can_edit
    event = await client.call(team.events.post, MEETING)
    await client.call(team.events.by_event_id(event.id).get)
    await client.call(client.at(event).get)
    assert len((await client.pages(team.calendar_view.delta, **WINDOW))[0]) == 1
    assert (await client.pages(user.calendar.calendar_view.delta, **WINDOW))[0] == []
    for missing in (user.calendars.by_calendar_id("missing"), client.graph.users.by_user_id("missing").calendar):
        with refused(404):
            await client.call(missing.get)


def story_a_wrong_secret_or_scope_is_refused(client):
    assert client.sign_in("wrong", SCOPE)["error"] == "invalid_client"
    assert client.sign_in("secret", "Calendars.Read")["error"] == "invalid_scope"


async def story_an_event_is_read_as_preferred_and_changed_by_its_tag(client):
    body = {"contentType": "text", "content": "a < b\nc"}
    event = await client.create(body=body, iCalUId="mine", location={"displayName": "Attic"})
    assert (event.start.date_time, event.start.time_zone) == ("2027-03-22T08:00:00.0000000", "UTC")
    assert event.original_start_time_zone == BERLIN and event.i_cal_u_id != "mine" and "&lt;" in event.body.content
    item, etag = client.at(event), event.additional_data["@odata.etag"]
    prefer = 'outlook.timezone="Asia/Tokyo", outlook.body-content-type="text", IdType="ImmutableId"'
    seen = await client.call(item.get, prefer=prefer, select=["start", "body"])
    assert "T17:00" in seen.start.date_time and seen.body.content == "a < b\r\nc\r\n" and seen.subject is None
    changed = await client.call(item.patch, {"subject": "x" * 300}, etag=etag)
    assert len(changed.subject) == 255 and changed.locations[0].display_name == "Attic"
    with refused(412):
        await client.call(item.patch, MEETING, etag=etag)
    await client.call(item.delete, etag=etag)
    with refused(404, "ErrorItemNotFound"):
        await client.call(item.get)


async def story_bad_requests_are_refused(client):
    await client.user.events.post(Event(additional_data=MEETING | WEEKLY | MARKED))
    for flaw in (
        {"title": "x"},
        {"showAs": "away"},
        {"isAllDay": True},
        span("2027-03-22T09", "2027-03-22T08"),
        span("2027-03-22T09", "2027-03-22T10", "Mars"),
        recurring("weekly", 2),
        recurring("daily", 0),
        recurring("daily", 2, index="fifth"),
        WEEKLY | hour("2027-03-23"),
        {"singleValueExtendedProperties": [{"id": "uid", "value": "x"}]},
    ):
        with refused(400):
            # Past the models, which would drop some of these.
            await client.user.events.post(Event(additional_data=MEETING | flaw))
    for query in ({"select": ["title"]}, {"expand": ["singleValueExtendedProperties"]}, {"search": "x"}):
        with refused(400):
            await client.call(client.user.events.get, **query)
    for query in ({"select": ["id"]}, {"expand": [EXPAND]}, {"filter": "isAllDay"}, {"end_date_time": ""}):
        with refused(400):
            await client.call(client.user.calendar_view.delta.get, **WINDOW | query)


async def story_events_are_found_by_an_extended_property(client):
    await client.create()
    for _ in range(3):
        assert not (await client.create(**MARKED)).single_value_extended_properties
    wanted = f"singleValueExtendedProperties/Any(ep: ep/id eq '{PROPERTY}' and ep/value eq 'it''s')"
    found, _ = await client.pages(client.user.calendar.events, filter=wanted, top=2, select=["id"], expand=[EXPAND])
    assert [event.single_value_extended_properties[0].value for event in found] == ["it's"] * 3


async def story_six_patterns_recur(client):
    for kind, pattern, days in (
        ("daily", {"interval": 3, "month": 5}, ["2027-03-22", "2027-03-25"]),
        ("weekly", {"interval": 2, "daysOfWeek": ["monday", "sunday"]}, ["2027-03-22", "2027-04-04"]),
        ("absoluteMonthly", {"dayOfMonth": 31}, ["2027-03-31", "2027-04-30"]),
        ("relativeMonthly", {"interval": 2, "daysOfWeek": ["thursday"]}, ["2027-04-01", "2027-06-03"]),
        ("absoluteYearly", {"month": 2, "dayOfMonth": 29}, ["2028-02-29", "2029-02-28"]),
        ("relativeYearly", {"month": 5, "daysOfWeek": ["monday"], "index": "last"}, ["2027-05-31", "2028-05-29"]),
    ):
        master = await client.create(**recurring(kind, 2, **pattern))
        assert [one.start.date_time[:10] for one in await client.instances(master)] == days, kind
        rule = master.recurrence
        assert (rule.range.end_date, rule.range.recurrence_time_zone) == (date.min, BERLIN)
        assert bool(rule.pattern.month) == ("Yearly" in kind) and rule.pattern.index and rule.pattern.first_day_of_week


async def story_whole_days_recur_at_midnight(client):
    for bounds, count in (({"type": "endDate", "endDate": "2028-03-22"}, 2), ({"type": "noEnd"}, 4)):
        yearly = recurring("absoluteYearly", 0, month=3, dayOfMonth=22)
        yearly["recurrence"]["range"] |= bounds
        master = await client.create(isAllDay=True, **span("2027-03-22T00", "2027-03-23T00"), **yearly)
        assert [one.start.date_time[5:13] for one in await client.instances(master)] == ["03-22T00"] * count


async def story_a_series_keeps_exceptions_until_its_time_changes(client):
    master = await client.create(**WEEKLY, **MARKED)
    item = client.at(master)
    first, second, third, _ = await client.instances(master)
    assert first.i_cal_u_id != second.i_cal_u_id and second.original_start is None
    for day in ("2027-03-22", "2027-04-05"):
        with refused(400, "ErrorOccurrenceCrossingBoundary"):
            await client.call(client.at(second).patch, hour(day))
    await client.call(client.at(second).patch, hour("2027-03-30"))
    await client.call(client.at(third).delete)
    with refused(404):
        await client.call(client.at(third).patch, {"subject": "Back"})
    expand = ["exceptionOccurrences", EXPAND]
    seen = await client.call(item.get, expand=expand)
    assert seen.change_key != master.change_key and not seen.exception_occurrences and not seen.cancelled_occurrences
    await client.call(item.patch, MEETING | WEEKLY | {"subject": "Retro"})
    select = ["subject", "originalStart", "occurrenceId", "exceptionOccurrences", "cancelledOccurrences"]
    seen = await client.call(item.get, select=select, expand=expand)
    (moved,) = seen.exception_occurrences
    assert (moved.subject, moved.original_start, moved.start) == ("Retro", datetime(2027, 3, 29, 7, tzinfo=UTC), None)
    assert seen.cancelled_occurrences == [f"OID.{master.id}.2027-04-05"] and seen.single_value_extended_properties
    await client.call(item.patch, span("2027-03-22T11", "2027-03-22T12"))
    seen = await client.call(item.get, select=select, expand=expand)
    assert not seen.exception_occurrences and not seen.cancelled_occurrences


async def story_delta_tells_what_changed_until_it_is_forgotten(client):
    delta = client.user.calendar_view.delta
    gone, leaving, master = [await client.create(**fields) for fields in (MARKED, {}, WEEKLY)]
    await client.create(**hour("2020-01-01"))
    with client.stand_in.counting(requests=4):
        items, link = await client.pages(delta, prefer="odata.maxpagesize=2", **WINDOW)
    assert [item.subject for item in items] == ["Review"] * 3 + [None] * 4
    assert items[3].series_master_id == master.id and not items[0].single_value_extended_properties
    await client.call(client.at(gone).delete)
    await client.call(client.at(leaving).patch, hour("2020-01-01"))
    await client.call(client.at(items[3]).delete)
    await client.call(client.at(items[4]).patch, {"subject": "Retro"})
    items, link = await client.pages(delta.with_url(link))
    assert [item.id for item in items if "@removed" in item.additional_data] == [gone.id, leaving.id]
    assert [item.type for item in items[2:]] == ["seriesMaster", "exception", "occurrence", "occurrence"]
    assert (await client.pages(delta.with_url(link)))[0] == []
    client.stand_in.control(forget_sync=True)
    with refused(410):
        await client.pages(delta.with_url(link))
    client.stand_in.control(expire_delta=True)
    with refused(400, "syncStateNotFound"):
        await client.pages(delta.with_url(link))
    client.stand_in.control(expire_delta=False)


async def story_attendees_get_mail(client):
    bob, carol = ({"emailAddress": {"address": f"{name}@example.com"}} for name in ("bob", "carol"))
    with client.stand_in.counting(mails=1):
        item = client.at(await client.create(attendees=[bob]))
    for change, mails in (({"attendees": [bob, carol]}, 1), (MARKED, 0), ({"subject": "Retro"}, 2)):
        with client.stand_in.counting(mails=mails):
            await client.call(item.patch, change)


async def story_the_client_meets_trouble(client):
    client.stand_in.control(throttle=1, lose_answers=1)
    # The SDK waits out the 429 by itself.
    with client.stand_in.counting(requests=2, writes=1):
        try:
            await client.create(transactionId="once")
        except httpx.TransportError:
            pass
        else:
            raise AssertionError("the answer came")
    event = await client.create(transactionId="once")
    assert [one.id for one in (await client.pages(client.user.events))[0]] == [event.id]
    with refused(400, "ErrorDuplicateTransactionId"):
        await client.create(transactionId="once", subject="Another")
    client.stand_in.control(revoke=True)
    await an_expired_token_is_refused(client)
    client.token = "person"
    await client.create()


async def an_expired_token_is_refused(client):
    with refused(401, "InvalidAuthenticationToken"):
        await client.call(client.user.calendar.get)


class Client:
    def __init__(self, stand_in, name):
        self.stand_in = stand_in
        self.token = self.sign_in("secret", SCOPE)["access_token"]
        credential = SimpleNamespace(get_token=lambda *_, **__: AccessToken(self.token, 0))
        hooks = {"response": [self.overhear]}
        http = httpx.AsyncClient(base_url=f"{stand_in.origin}/v1.0", event_hooks=hooks, trust_env=False, timeout=60)
        http = GraphClientFactory.create_with_default_middleware(client=http)
        adapter = GraphRequestAdapter(AzureIdentityAuthenticationProvider(credential, scopes=[SCOPE]), http)
        adapter.base_url = f"{stand_in.origin}/v1.0"
        self.graph = GraphServiceClient(request_adapter=adapter)
        self.user = self.graph.users.by_user_id(f"{name}@example.com")

    def sign_in(self, secret, scope):
        http = Directory(self.stand_in.origin)
        application = msal.ConfidentialClientApplication("fasti", secret, oidc_authority=AUTHORITY, http_client=http)
        return application.acquire_token_for_client([scope])

    async def overhear(self, response):
        self.response = response

    def at(self, event):
        return self.user.events.by_event_id(event.id)

    async def create(self, **fields):
        return await self.call(self.user.calendar.events.post, MEETING | fields)

    async def instances(self, master):
        return (await self.pages(self.at(master).instances, **WINDOW))[0]

    async def pages(self, builder, prefer=None, **query):
        page = await self.call(builder.get, prefer=prefer, **query)
        items = page.value
        while page.odata_next_link:
            page = await self.call(builder.with_url(page.odata_next_link).get, prefer=prefer)
            items += page.value
        return items, getattr(page, "odata_delta_link", None)

    async def call(self, method, body=None, prefer=None, etag=None, **query):
        configuration = RequestConfiguration(headers=HeadersCollection())
        for name, value in (("Prefer", prefer), ("If-Match", etag)):
            if value:
                configuration.headers.add(name, value)
        if query:
            builder = type(method.__self__)
            configuration.query_parameters = getattr(builder, f"{builder.__name__}GetQueryParameters")(**query)
        bodies = [JsonParseNode(body).get_object_value(Event)] if body else []
        answer = await method(*bodies, request_configuration=configuration)
        if answer is not None:
            conform(self.response.json(), answer)
        return answer


class Directory:
    """MSAL's HTTP client. MSAL wants HTTPS and a discovery document, and the stand-in has neither."""

    def __init__(self, origin):
        self.origin = origin

    def get(self, url, **_):
        document = {"issuer": AUTHORITY, "authorization_endpoint": AUTHORITY, "token_endpoint": f"{AUTHORITY}/token"}
        return httpx.Response(200, json=document)

    def post(self, url, **options):
        return requests.post(url.replace(AUTHORITY, self.origin), **options)


def conform(raw, model):
    """The SDK passes over what it can't read, so all that was sent must be found again in the model."""
    if isinstance(raw, dict):
        known = model.get_field_deserializers()
        for name, value in raw.items():
            # The reference's examples have occurrenceId, and the models lack it.
            if not name.startswith("@") and name != "occurrenceId":
                assert name in known, name
                conform(value, getattr(model, re.sub("(?=[A-Z])", "_", name).lower()))
    elif isinstance(raw, list):
        for pair in zip(raw, model, strict=True):
            conform(*pair)
    elif isinstance(model, date):
        assert type(model).fromisoformat(raw) == model, (raw, model)
    else:
        value = model.value if isinstance(model, Enum) else model
        assert type(raw) is type(value) and raw == value, (raw, model)


@contextmanager
def refused(status, code=None):
    try:
        yield
    except APIError as error:
        assert error.response_status_code == status and code in (None, error.error.code)
    else:
        raise AssertionError(f"not refused with {status}")
