"""What both stand-ins share: access tokens, pages, the checking of JSON, and the controls by which tests make trouble.

`POST /token` serves the client `fasti` with the secret `secret`. The bearer token `person` is always good, and tests
edit with it as people do: it meets no trouble, and nothing it does is counted.

`POST /control` takes a JSON object with any of:

- `"forget_sync": true`: the sync, delta and page tokens issued so far give 410.
- `"expire_delta": true`: Graph's unknown tokens give 400 instead, until it is set to false.
- `"revoke": true`: the access tokens issued so far give 401.
- `"throttle": n`: the next n API requests give 429.
- `"lose_answers": n`: the next n writes that succeed are applied, and then the connection is dropped.
- `"delay_creates": n`: the next n POSTs give 504, and take effect only with `"commit": true`.
- `"delay_writes": true`: so do all writes, until it is set to false.
- `"swallow_writes": status`: writes get this status and have no effect, until it is set to 0.
- `"throttle_after_create": n`: after each of the next n POSTs, one API request gives 429.
- `"edit_after_create": n`: the person's next n PATCHes get 202, and take effect right after the next POST.
- `"item_ms": n`: a list takes n milliseconds for each event that it gives in full.
- `"stale_searches": true`: Graph's filtered lists are empty, as for clients that all search before any of them creates.
- `"empty_pages": true`: Graph's filtered lists start with an empty page (learn.microsoft.com/graph/paging).
- `"forget_transactions": true`: Graph ignores `transactionId`, as it does after a while.
- `"government_cloud": true`: Graph has the schema of the US government clouds.
- `"over_quota": true`: API requests meet the service's rate limit, until it is set to false.
- `"ignore_if_match": true`: writes succeed whatever their `If-Match` says, until it is set to false.

`POST /control/invite?to=&organizer=&uid=` delivers the event in its body as another system's invitation.
`GET /control/log` lists the latest API `requests`, each as its method and path.
`GET /control` counts API `requests`, successful `writes`, and the `mails` they would have sent, one for each recipient.
It also counts the events that lists gave in full, as `listed`.
"""

import base64
import json
import secrets
import threading
import time
from collections import deque
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from urllib.parse import parse_qsl, unquote, urlsplit
from zoneinfo import ZoneInfo


class Request:
    def __init__(self, method, target, headers, body):
        url = urlsplit(target)
        self.method, self.path, self.headers, self.body = method, url.path, headers, body
        self.segments = [unquote(segment) for segment in url.path.strip("/").split("/")]
        self.pairs = parse_qsl(url.query, keep_blank_values=True)
        self.query = dict(self.pairs)
        self.mails = 0
        self.latency = 0.0

    def json(self):
        if self.headers.get_content_type() != "application/json":
            raise Invalid("The body must be sent as application/json.")
        body = parsed(json.loads, self.body)
        if not isinstance(body, dict):
            raise Invalid("The body must be an object.")
        return body

    def matches(self, etag):
        return self.headers.get("If-Match", "*") in ("*", etag)


@dataclass
class Answer:
    status: int
    body: dict | None = None
    headers: dict = field(default_factory=dict)


class Refusal(Exception):
    """An error answer. Status and code follow the real service; the message is ours."""

    def __init__(self, status, code, message):
        self.status, self.code, self.message = status, code, message


class Invalid(Refusal):
    """A 400 with the service's most general code."""

    def __init__(self, message):
        super().__init__(400, None, message)


class Service:
    """A subclass adds `grant`, `route`, `invite`, `error_body`, and in `CODES` its error codes for 400, 401, 410 and 429."""

    def __init__(self, origin, page_max, token_lifetime):
        self.origin, self.page_max, self.token_lifetime = origin, page_max, token_lifetime
        self.lock = threading.Lock()
        self.access_tokens = {}
        self.states = {}
        self.troubles = dict.fromkeys(
            ["throttle", "lose_answers", "delay_creates", "throttle_after_create", "edit_after_create", "item_ms"], 0
        )
        self.troubles["swallow_writes"] = 0
        self.racing: list[Request] = []
        self.delayed: list[Request] = []
        self.switches = dict.fromkeys(
            ["over_quota", "ignore_if_match", "stale_searches", "empty_pages", "forget_transactions", "delay_writes"]
            + ["government_cloud", "expire_delta"],
            False,
        )
        self.log = deque(maxlen=10_000)
        self.counts = {"writes": 0, "requests": 0, "mails": 0, "listed": 0}

    def handle(self, request):
        """The answer, or None if it is to be lost."""
        with self.lock:
            try:
                if (request.method, request.path) == ("POST", "/token"):
                    return self.token(request)
                if request.segments[0] == "control":
                    return self.control(request)
                return self.api(request)
            except Refusal as refusal:
                status = refusal.status
                headers = {401: {"WWW-Authenticate": 'Bearer realm="stand-in"'}, 429: {"Retry-After": "1"}}
                body = self.error_body(status, refusal.code or self.CODES[status], refusal.message)
                return Answer(status, body, headers.get(status, {}))

    def token(self, request):
        try:
            if request.headers.get_content_type() != "application/x-www-form-urlencoded":
                raise Invalid("The body must be a form.")
            form = dict(parse_qsl(request.body.decode()))
            scheme, _, basic = request.headers.get("Authorization", "").partition(" ")
            if scheme == "Basic":
                form["client_id"], _, form["client_secret"] = parsed(base64.b64decode, basic).decode().partition(":")
            scopes = self.grant(form)
        except Refusal as refusal:
            body = {"error": refusal.code or "invalid_request", "error_description": refusal.message}
            return Answer(refusal.status, body)
        token = secrets.token_urlsafe(24)
        self.access_tokens[token] = (time.monotonic() + self.token_lifetime, scopes)
        return Answer(200, {"access_token": token, "token_type": "Bearer", "expires_in": self.token_lifetime})

    def control(self, request):
        if request.path == "/control/log":
            return Answer(200, {"requests": list(self.log)})
        if request.path == "/control/invite":
            self.invite(request)
            return Answer(204)
        if request.path != "/control":
            raise Invalid("No such control.")
        if request.method == "POST":
            shape = {"forget_sync": bool, "revoke": bool, "commit": bool} | dict.fromkeys(self.troubles, int)
            orders = checked(parsed(json.loads, request.body), shape | dict.fromkeys(self.switches, bool))
            if orders.pop("forget_sync", False):
                self.states.clear()
            if orders.pop("revoke", False):
                self.access_tokens.clear()
            self.switches.update(only(orders, self.switches))
            self.troubles.update(only(orders, self.troubles))
            while orders.get("commit") and self.delayed:
                with suppress(Refusal):
                    self.route(self.delayed.pop(0))
        return Answer(200, dict(self.counts))

    def api(self, request):
        scheme, _, token = request.headers.get("Authorization", "").partition(" ")
        if (scheme, token) == ("Bearer", "person"):
            if request.method == "PATCH" and self.spend("edit_after_create"):
                self.racing.append(request)
                return Answer(202, {})
            return self.route(request)
        self.counts["requests"] += 1
        self.log.append(f"{request.method} /{'/'.join(request.segments)}")
        expiry, scopes = self.access_tokens.get(token, (0, None))
        if scheme != "Bearer" or expiry <= time.monotonic():
            raise Refusal(401, None, "The access token is missing, unknown or expired.")
        if self.spend("throttle"):
            raise Refusal(429, None, "Too many requests.")
        if self.switches["over_quota"]:
            raise self.quota_error()
        if self.switches["ignore_if_match"]:
            del request.headers["If-Match"]
        self.permit(request, scopes)
        if request.method != "GET" and (status := self.troubles["swallow_writes"]):
            return Answer(status, None if status == 204 else {"message": "Maintenance"})
        is_delayed = request.method != "GET" and self.switches["delay_writes"]
        if is_delayed or (request.method == "POST" and self.spend("delay_creates")):
            self.delayed.append(request)
            raise Refusal(504, "GatewayTimeout", "The request timed out, and may still take effect.")
        answer = self.route(request)
        if request.method == "GET":
            body = answer.body or {}
            listed = sum("subject" in item or "summary" in item for item in body.get("value", body.get("items", [])))
            self.counts["listed"] += listed
            request.latency = listed * self.troubles["item_ms"] / 1000
            return answer
        if request.method == "POST" and self.spend("throttle_after_create"):
            self.troubles["throttle"] += 1
        while request.method == "POST" and self.racing:
            self.route(self.racing.pop(0))
        self.counts["writes"] += 1
        self.counts["mails"] += request.mails
        return None if self.spend("lose_answers") else answer

    def quota_error(self) -> Refusal:
        return Refusal(429, None, "Too many requests.")

    def permit(self, request, scopes):
        """Refuses what the scopes that `grant` gave don't cover."""

    def spend(self, trouble):
        due = self.troubles[trouble] > 0
        self.troubles[trouble] -= due
        return due

    def remember(self, purpose, state):
        # Padded as real tokens are, so that clients meet a character to escape.
        token = secrets.token_urlsafe(17) + "="
        self.states[purpose, token] = state
        return token

    def recall(self, purpose, token):
        if (purpose, token) not in self.states:
            if self.switches["expire_delta"]:
                raise Refusal(400, "syncStateNotFound", "The token has expired: sync in full.")
            raise Refusal(410, None, "The token is no longer good: sync in full.")
        return self.states[purpose, token]

    def page(self, purpose, token, size, begin):
        """A page of what `begin` listed for the first: its items, the next page's token, and the listing's mark."""
        items, mark, offset = self.recall(purpose, token) if token else (*begin(), 0)
        end = offset + min(size, self.page_max)
        return items[offset:end], self.remember(purpose, (items, mark, end)) if end < len(items) else None, mark


def check_client(form):
    if (form.get("client_id"), form.get("client_secret")) != ("fasti", "secret"):
        raise Refusal(401, "invalid_client", "Unknown client or wrong secret.")


def checked(value, shape, odata=False, path="body"):
    """The value, if it has the shape: a type, a tuple of words, a list of one shape, or a dict (key `str`: any key).

    Null fits any field. OData reads words in any case, and lets objects name their type.
    """
    if value is None:
        return None
    if isinstance(shape, dict) and isinstance(value, dict):
        fields = {}
        for name, inner in value.items():
            if odata and name.startswith("@odata."):
                continue
            if name not in shape and str not in shape:
                raise Invalid(f"{path} has no field {name}.")
            fields[name] = checked(inner, shape.get(name) or shape[str], odata, f"{path}.{name}")
        return fields
    if isinstance(shape, list) and isinstance(value, list) and None not in value:
        return [checked(inner, shape[0], odata, path) for inner in value]
    if isinstance(shape, tuple) and isinstance(value, str):
        for word in shape:
            if word == value or odata and word.lower() == value.lower():
                return word
    if type(value) is shape:
        return value
    raise Invalid(f"{path} can't be {value!r}.")


def parsed(parse, text):
    try:
        return parse(text)
    except (ValueError, TypeError) as error:
        raise Invalid(f"Can't read {text!r}: {error}") from error


def number(text, least=1):
    if parsed(int, text) < least:
        raise Invalid(f"{text} is less than {least}.")
    return int(text)


def only(fields, names):
    return {name: value for name, value in fields.items() if name in names}


def without(fields, names):
    return {name: value for name, value in fields.items() if name not in names}


def present(fields):
    return {name: value for name, value in (fields or {}).items() if value is not None}


@cache
def iana_zone(name):
    try:
        return ZoneInfo(name)
    except (KeyError, ValueError, OSError, TypeError):
        return None
