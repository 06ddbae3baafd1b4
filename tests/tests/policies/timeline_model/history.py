"""Random steps, each applied to the reference model and to the network."""

from functools import cache
from random import Random
from typing import Any

from model import DUE, ORIGINAL, Policy, Terms, after
from network import ZONE, Network

WEEKDAYS = ["MO", "TU", "WE", "TH", "FR", "SA", "SU"]
OFFICES, MEETING, STAY, DEADLINES = "fasti:offices", "fasti:meeting", "fasti:suspended", "fasti:deadlines"
# Days are multiples of this apart, give or take one, so that they often coincide or are adjacent.
STRIDE = 10


class History:
    """One policy. Core writes it, and approves each change if `is_approved`."""

    def __init__(self, network: Network, random: Random, name: str, predecessor: "History | None") -> None:
        self.network, self.random, self.id = network, random, name
        self.model = Policy()
        self.standing = cache(self.model.standing)  # Cleared after each round of changes.
        self.log: list[str] = []
        self.sign_offs: dict[str, list[dict[int, str]]] = {}
        self.is_approved = self.is_revoked = False
        start = self.day(-2, 4)
        fields = {"start_date": start, **self.fields("title", "limit")}
        fields |= self.fields(*random.sample([OFFICES, MEETING, MEETING, DUE, DUE, "description"], 3))
        fields[DEADLINES] = {f"Due {number}": after(start, random.randrange(90)) for number in range(3)}
        if random.random() < 0.5:
            fields["end_date"] = after(start, STRIDE * random.randint(3, 9))
        self.publish({name: value for name, value in fields.items() if value is not None}, "policy_start")
        self.added: dict[str, str | None] = dict.fromkeys(self.audience())
        self.is_approved = predecessor is not None or random.random() < 0.6
        if self.is_approved:
            self.decide("Core", "approve", {"supersedes": [predecessor.id] if predecessor else []})
        if predecessor:
            predecessor.model.successors.append(self.model)
            predecessor.log.append(f"{network.today} superseded by {name}")

    @property
    def start(self) -> str:
        return str(self.model.periods[ORIGINAL]["start_date"])

    def change(self) -> None:
        if not self.model.is_canceled(self.network.today):
            steps = [self.amend, self.correct, self.stay, self.remove_amendment, self.end, self.cancel]
            self.random.choices(steps, [8, 5, 4, 1, 1, 1])[0]()
        elif self.random.random() < 0.4:
            self.reinstate()
        self.note_audience()

    def note_audience(self) -> None:
        for office in self.audience():
            # An amendment that adds the office does so on its own day.
            entered = min(day for day in self.model.periods if self.model.covers(office, day))
            self.added.setdefault(office, max(entered, self.network.today))

    def audience(self) -> list[str]:
        """The members that the policy applies to on any day."""
        return [
            name for name in self.network.offices if any(self.model.covers(name, day) for day in self.model.periods)
        ]

    def amend(self) -> None:
        self.publish({"fasti:from": self.day(-2, 4), **self.some_fields()})

    def correct(self) -> None:
        self.publish(self.some_fields())

    def stay(self) -> None:
        dated = {"fasti:from": self.day(-1, 3)} if self.random.random() < 0.6 else {}
        is_stayed = self.model.terms(dated.get("fasti:from", self.network.today)).get(STAY)
        self.publish({**dated, STAY: False if is_stayed else self.random.choice([True, self.some_offices()])})

    def remove_amendment(self) -> None:
        if day := self.random.choice(sorted(self.model.periods)):
            del self.model.periods[day]
            removed = self.model.requests.pop(day, 0)
            # The model can reuse the number of a removed request.
            for sign_offs in self.sign_offs.values():
                for answers in sign_offs:
                    answers.pop(removed, None)
            self.write("policy_update", {"fasti:amendments": {day: None}})

    def end(self) -> None:
        self.publish({"end_date": max(self.day(-1, 4), self.start)}, "policy_end")

    def cancel(self) -> None:
        self.model.cancellations[self.network.today] = True
        # Approving a superseded version again would end its supersession, which is outside the model.
        self.is_revoked = self.is_approved and self.random.random() < 0.5 and not self.model.successors
        if self.is_revoked:
            self.decide("Core", "revoke", {})
        else:
            self.write("policy_cancel", {})

    def reinstate(self) -> None:
        self.model.cancellations[self.network.today] = False
        if self.is_revoked:
            self.decide("Core", "approve", {})
        else:
            self.write("policy_start", {"start_date": self.start})

    def sign_or_retract(self, office: str) -> None:
        today, sign_offs = self.network.today, self.sign_offs.setdefault(office, [])
        answers = self.model.sign_off(today)
        if answers.keys() - self.signed(office) and self.model.standing(office, today) in ("in_force", "upcoming"):
            sign_offs.append(answers)
            self.decide(office, "sign-off", {})
        elif sign_offs and self.random.random() < 0.2:
            sign_offs.pop()
            self.decide(office, "sign-off/retract", {})

    def signed(self, office: str) -> dict[int, str]:
        """The day of the first answer to each request."""
        return {
            request: day for answers in reversed(self.sign_offs.get(office, [])) for request, day in answers.items()
        }

    def duties(self, office: str) -> list[str]:
        return self.model.duties(office, self.network.today, self.signed(office), self.added.get(office))

    def publish(self, fields: Terms, kind: str = "policy_update") -> None:
        self.model.publish(fields, self.network.today)
        self.write(kind, fields)

    def write(self, kind: str, fields: Terms) -> None:
        self.log.append(f"{self.network.today} {kind} {fields}")
        body = {"type": kind, "payload": {"policy_id": self.id, **fields}}
        if self.insist("Core", "POST /v1/publish", body).get("pending"):
            assert self.is_approved, f"a change to the published policy {self.id} is pending"
            self.decide("Core", "approve", {})

    def decide(self, office: str, action: str, body: Terms) -> None:
        self.log.append(f"{self.network.today} {action} at {office}")
        self.insist(office, f"POST /v1/policies/{self.id}/{action}", body)

    def insist(self, office: str, request: str, body: Terms) -> Any:
        """The generated acts rewrite the past on purpose, so they confirm the effects that a refusal lists."""
        try:
            return self.network.send(office, request, body)
        except RuntimeError as refusal:
            if "urn:fasti:problem:needs-confirmation" not in str(refusal):
                raise
        self.log.append("confirmed")
        return self.network.send(office, f"{request}?confirm=true", body)

    def some_fields(self) -> Terms:
        names = ["title", "description", "limit", "limit", OFFICES, MEETING, DUE, DUE]
        return self.fields(*self.random.sample(names, self.random.randint(1, 2)))

    def fields(self, *names: str) -> Terms:
        """Values come from small sets, so that some repeat the previous one.

        Texts are unique, because a repeated text would follow a correction of the earlier one.
        """
        unique = self.random.randrange(10**9)
        choice = self.random.choice
        rule = f"FREQ=WEEKLY;BYDAY={choice(WEEKDAYS)}"
        meeting = {"time": choice(["09:00", "19:30"]), "timeZone": ZONE, "duration": "PT1H", "rule": rule}
        values: dict[str, list[Any]] = {
            "title": [f"{self.id} title {unique}"],
            "description": [f"Text {unique}", f"Wording {unique}", None],
            "limit": [50, 75, 80, None],
            OFFICES: [self.some_offices(), None],
            MEETING: [meeting, meeting, meeting, None],
            DUE: [self.day(-1, 4)],
        }
        return {name: choice(values[name]) for name in names}

    def some_offices(self) -> list[str]:
        offices = sorted(self.network.offices)
        return sorted(self.random.sample(offices, self.random.randrange(1, len(offices))))

    def day(self, earliest: int, latest: int) -> str:
        offset = STRIDE * self.random.randint(earliest, latest) + self.random.choice([-1, 0, 0, 1])
        return after(self.network.today, offset)
