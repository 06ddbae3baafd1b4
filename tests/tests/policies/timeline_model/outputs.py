"""Reads every output of one office, and pairs it with the model's value."""

from collections.abc import Iterator
from functools import cache
from typing import Any

import calendars
from calendars import DAYS, Check
from history import OFFICES, STAY, History
from model import Terms, after
from network import ZONE, Network


class Outputs:
    """One office's outputs at one moment."""

    def __init__(self, network: Network, office: str) -> None:
        self.network, self.office, self.today = network, office, network.today
        self.get = cache(lambda path: network.send(office, f"GET {path}"))
        readers = calendars.agenda, calendars.feed, calendars.caldav
        self.calendars = {read.__name__: list(read(network, office)) for read in readers}

    def compare(self, history: History) -> Iterator[Check]:
        for output in (self.terms, self.lists, self.report, self.overview):
            yield from output(history)
        for source, calendar in self.calendars.items():
            for name, expected, actual in calendars.compare(history, self.office, calendar):
                yield f"{source}: {name}", expected, actual

    def terms(self, history: History) -> Iterator[Check]:
        model, path = history.model, f"/v1/policies/{history.id}/terms"
        queries = {path: (self.office, self.today)}
        # Each node also answers for another office, around the latest amendment.
        other, latest = min(self.network.offices.keys() - {self.office}), max(model.periods) or history.start
        queries |= {f"{path}?office={other}&on={day}": (other, day) for day in (after(latest, -1), latest)}
        for query, (office, day) in queries.items():
            found = self.get(query)
            yield (
                query,
                (history.standing(office, day), plain(model.terms(day))),
                (found["standing"], plain(found["payload"])),
            )
        timeline = self.get(path)["timeline"]
        actual = [
            (day, item["standing"])
            for item in timeline
            for day in DAYS
            if item["from"] <= day <= (item["until"] or day)
        ]
        yield "timeline", [(day, history.standing(self.office, day)) for day in DAYS if day >= history.start], actual

    def lists(self, history: History) -> Iterator[Check]:
        for day in (after(self.today, offset) for offset in (-11, 0, 20)):
            listed = self.find(f"/v1/policies?from={day}&to={day}&zone={ZONE}", history)
            standing = history.standing(self.office, day)
            # The list has always included policies that are scheduled for other offices.
            if standing != "not_applicable":
                yield f"listed on {day}", standing == "in_force", listed is not None

    def report(self, history: History) -> Iterator[Check]:
        compliance = self.find("/v1/report", history)["compliance"]
        yield "report", (self.today, history.model.terms(self.today)["title"]), (compliance["day"], compliance["title"])
        rows = {row["name"]: row for row in compliance["offices"]}
        yield "offices missing in the report", set(), set(history.audience()) - rows.keys()
        for office, row in rows.items():
            expected = history.standing(office, self.today), history.duties(office)
            yield f"report on {office}", expected, (row["standing"], [duty["state"] for duty in row["duties"]])

    def overview(self, history: History) -> Iterator[Check]:
        path = "/v1/report/overview"
        row, names = self.find(path, history), [office["name"] for office in self.get(path)["offices"]]
        for state in ("overdue", "open", "missed"):
            expected = {office for office in self.network.offices if state in history.duties(office)}
            yield f"overview: {state}", expected, {names[index] for index in row[state]}
        standings = [history.standing(names[index], self.today) for index in row["applies_to"]]
        yield "overview: standings", standings, row["standings"]
        is_in_force = any(history.standing(office, self.today) == "in_force" for office in self.network.offices)
        yield "overview: in force", is_in_force, row["standing"] == "in_force"

    def find(self, path: str, history: History) -> Any:
        return next((item for item in self.get(path)["policies"] if item["policy"] == history.id), None)


class Past:
    """The model's answers at one moment, which `as_of` must return after any later change."""

    def __init__(self, network: Network, histories: list[History]) -> None:
        self.network, self.moment, self.day = network, network.now(), network.today
        days = {"": self.day, f"&on={after(self.day, 25)}": after(self.day, 25)}
        self.terms = {
            f"{history.id}/terms?office=Denver{query}": (history.standing("Denver", day), plain(history.model.terms(day)))
            for history in histories
            for query, day in days.items()
        }
        self.rows = {
            (history.id, office): (history.standing(office, self.day), history.duties(office))
            for history in histories
            for office in history.audience()
        }

    def compare(self, office: str) -> Iterator[Check]:
        for query, expected in self.terms.items():
            found = self.network.send(office, f"GET /v1/policies/{query}&as_of={self.moment}")
            yield query, expected, (found["standing"], plain(found["payload"]))
        report = self.network.send(office, f"GET /v1/report?as_of={self.moment}")["policies"]
        yield "policies", {policy for policy, _ in self.rows}, {item["policy"] for item in report}
        rows = {
            (item["policy"], row["name"]): (row["standing"], [duty["state"] for duty in row["duties"]])
            for item in report
            for row in item["compliance"]["offices"]
        }
        for key, row in self.rows.items():
            yield f"report on {key}", row, rows.get(key)


def delivery(history: History, office: str) -> Iterator[Check]:
    """Checks each subscriber's last payload. It sends no request, which could wake the node."""
    for subscription, check in (("effective", effective), ("approved", approved), ("working", working_copy)):
        last = history.network.deliveries.get((f"{office}/{subscription}", f"policy-{history.id}"))
        for name, expected, actual in check(history, office, last):
            yield f"{subscription} {name}", expected, actual


def approved(history: History, office: str, last: Any) -> Iterator[Check]:
    if history.is_approved:
        yield from effective(history, office, last)
    else:
        yield "delivery", None, last


def working_copy(history: History, office: str, last: Any) -> Iterator[Check]:
    """It has today's terms, also during a stay and after a successor has started. Its status then says so."""
    model, today = history.model, history.network.today
    # A policy that has ended keeps the audience of its last day.
    day = min(today, model.terms(today).get("end_date", today))
    if model.is_canceled(today) or not model.covers(office, day):
        yield "delivery", "policy_cancel", last["type"] if last else "policy_cancel"
    else:
        actual = last and (last["type"] == "policy_cancel", plain(last["payload"]))
        expected = plain(model.terms(today))
        standing = history.standing(office, max(history.start, day))
        if standing in ("suspended", "superseded"):
            expected["fasti:status"] = standing
        yield "delivery", (False, expected), actual


def effective(history: History, office: str, last: Any) -> Iterator[Check]:
    model, today = history.model, history.network.today
    terms = model.terms(today)
    # A subscriber reads from the dates that a policy is upcoming or has ended.
    day = max(history.start, min(today, terms.get("end_date", today)))
    standing = history.standing(office, day)
    if day != today and model.is_canceled(day) != model.is_canceled(today):
        if not model.is_canceled(today):
            return  # The model does not cover a reinstatement after the last day.
        standing = "cancelled" if model.covers(office, day) else standing
    if standing == "in_force":
        expected, actual = plain(terms), plain(last["payload"]) if last else {}
        # A successor that is still to come shortens the term.
        takeover = next((on for on in DAYS if on > day and history.standing(office, on) == "superseded"), None)
        if takeover:
            expected["end_date"] = after(takeover, -1)
        yield "delivery", (False, expected), (last and last["type"] == "policy_cancel", actual)
    elif last and standing == "not_applicable":
        # An office outside the audience gets no second cancellation, so an earlier reason can remain.
        yield "delivery", "policy_cancel", last["type"]
    elif last:
        yield "delivery", ("policy_cancel", standing), (last["type"], last["payload"].get("fasti:status"))


def plain(payload: Terms) -> Terms:
    """A payload without its ID and empty fields, and with offices as sorted names."""
    terms = {name: value for name, value in payload.items() if value and name != "policy_id"}
    for name in (OFFICES, STAY):
        if isinstance(terms.get(name), list):
            terms[name] = sorted(office if isinstance(office, str) else office["name"] for office in terms[name])
    return terms
