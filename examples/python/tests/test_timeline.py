"""Amendments, stays, drafts and sign-off requests, at Ohio's node in $FASTI_DIR.

Run with `.ci/test --test publish_subscribe`, which also starts a node for Texas.
"""

import os
import unittest
import warnings
from datetime import date

from sync_engine import PublishWarning, RequestError, SignOffRequest, SyncEngine

engine = SyncEngine(directory=os.environ["FASTI_DIR"])


def publish(policy_id, day="2020-01-01", **fields):
    payload = {"policy_id": policy_id, "start_date": day, **fields}
    return engine.publish_event("policy_start", payload)


def limit(policy_id, **query):
    terms = engine.terms(policy_id, **query)
    return terms.standing, terms.payload["limit"]


class TimelineTest(unittest.TestCase):
    def setUp(self):
        warnings.simplefilter("ignore", PublishWarning)

    def test_an_amendment_replaces_a_document(self):
        content = os.urandom(300_000)
        old, new = engine.upload(content, "Règles 1.pdf"), engine.upload(__file__)
        payload = {"policy_id": "DOC/1", "start_date": "2020-01-01"}
        engine.publish_event("policy_start", payload, documents=[old])
        engine.amend("DOC/1", date(2021, 1, 1), {}, documents=[new])
        engine.amend("DOC/1", date(2022, 1, 1), {}, documents=[])
        self.assertEqual((old.name, new.name), ("Règles 1.pdf", "test_timeline.py"))
        for year, expected in [(2020, (old,)), (2021, (new,)), (2022, ())]:
            terms = engine.terms("DOC/1", on=date(year, 6, 1))
            self.assertEqual(terms.documents, expected)
        self.assertEqual(engine.documents("DOC/1"), (old, new))
        self.assertEqual(engine.download(old), content)
        with self.assertRaisesRegex(RequestError, "HTTP 404"):
            engine.download("0" * 64)

    def test_a_dry_run_returns_effects_and_changes_nothing(self):
        first = publish("DRY", limit=50)
        engine.suspend("DRY", date(2021, 1, 1), offices=["Texas"])
        etag = engine.policy("DRY").etag
        stay = engine.suspend("DRY", date(2022, 1, 1), offices=["Ohio"], dry_run=True)
        (added,) = (effect for effect in stay.effects if effect.kind == "standing")
        self.assertEqual(
            (added.after, added.offices, added.from_day, added.until),
            ("suspended", ("Ohio",), date(2022, 1, 1), None),
        )
        self.assertEqual((first.dry_run, stay.dry_run, stay.etag), (False, True, etag))
        revoked = engine.revoke("DRY", dry_run=True)
        self.assertEqual({effect.after for effect in revoked.effects}, {"canceled"})
        self.assertEqual(limit("DRY"), ("in_force", 50))

    def test_an_unnamed_effect_needs_a_confirmation(self):
        publish("AUDIT", **{"fasti:deadlines": {"Audit": "2090-01-18"}})
        day, deadlines = date(2090, 2, 1), {"Audit": date(2091, 1, 18)}
        with self.assertRaisesRegex(RequestError, "HTTP 409") as refused:
            engine.amend("AUDIT", day, {"limit": 5}, deadlines=deadlines)
        codes = refused.exception.problem["warning_codes"]
        self.assertEqual(codes, ["deadline_canceled"])

        confirmed = engine.amend(
            "AUDIT", day, {"limit": 5}, deadlines=deadlines, confirm=True
        )
        self.assertEqual(confirmed.warnings, ())
        self.assertEqual(limit("AUDIT", on=day), ("in_force", 5))

    def test_changes_and_decisions_have_reasons(self):
        def reasons(policy):
            return [(reason.decision, reason.text) for reason in policy.reasons]

        publish("WHY", limit=50)
        engine.amend("WHY", date(2021, 1, 1), {"limit": 60}, reason="Prices rose")
        self.assertEqual(reasons(engine.policy("WHY")), [(None, "Prices rose")])
        proposed = engine.propose("WHY", reason="Q&A done")
        self.assertIn(("proposed", "Q&A done"), reasons(proposed))
        approved = engine.approve("WHY", reason="Budgeted")
        self.assertEqual(reasons(approved), [("approved", "Budgeted")])
        engine.revoke("WHY", dry_run=True, reason="Tried")
        revoked = engine.revoke("WHY", reason="Repealed")
        self.assertEqual(reasons(revoked), [("withdrawn", "Repealed")])
        self.assertEqual((revoked.stage, revoked.standing), ("revoked", "cancelled"))
        with self.assertRaisesRegex(RequestError, "at most 2000 bytes"):
            engine.suspend("WHY", reason="x" * 2001)

    def test_a_rule_rises_in_stages_and_is_stayed(self):
        july, november, january = date(2024, 7, 1), date(2024, 11, 15), date(2025, 1, 1)
        first = publish("OT/24", july, limit=844)
        engine.amend("OT/24", january, {"limit": 1128}, if_match=first.etag)
        with self.assertRaisesRegex(RequestError, "HTTP 412"):
            engine.suspend("OT/24", if_match=first.etag)
        self.assertEqual(limit("OT/24", on=date(2024, 6, 30)), ("upcoming", 844))
        self.assertEqual(limit("OT/24"), ("in_force", 1128))

        engine.suspend("OT/24", july, offices=["Texas"])
        self.assertEqual(limit("OT/24", on=july), ("in_force", 844))
        self.assertEqual(limit("OT/24", on=july, office="Texas"), ("suspended", 844))
        engine.suspend("OT/24", november)
        timeline = engine.terms("OT/24").timeline
        self.assertEqual(
            [(item.first_day, item.last_day, item.standing) for item in timeline],
            [
                (july, date(2024, 11, 14), "in_force"),
                (november, date(2024, 12, 31), "suspended"),
                (january, None, "suspended"),
            ],
        )
        self.assertEqual(timeline[-1].changes, {"limit": "1128"})

        engine.resume("OT/24")
        engine.remove_amendment("OT/24", january)
        self.assertEqual(limit("OT/24", office="Texas"), ("in_force", 844))
        self.assertEqual(limit("OT/24", on=january), ("suspended", 844))
        with self.assertRaisesRegex(RequestError, "did not exist"):
            engine.terms("OT/24", as_of=july)
        with self.assertRaises(ValueError):
            engine.suspend("OT/24", offices=[])

    def test_a_draft_binds_from_its_approval_until_it_is_revoked(self):
        engine.draft({"policy_id": "D", "start_date": "2020-01-01", "limit": 1})
        self.assertEqual(limit("D"), ("draft", 1))
        self.assertIsNone(engine.effective_version("D"))
        engine.approve("D")
        with self.assertRaises(RequestError):
            engine.retract("D")
        self.assertEqual(limit("D"), ("in_force", 1))
        engine.revoke("D")
        self.assertEqual(limit("D"), ("cancelled", 1))
        self.assertEqual(limit("D", on=date(2021, 1, 1)), ("in_force", 1))

    def test_a_proposal_leaves_the_published_terms_in_force(self):
        publish("P", limit=1)
        published = engine.policy("P").version
        change = {"policy_id": "P", "limit": 2}
        self.assertTrue(engine.propose_event("policy_update", change).pending)
        self.assertEqual(limit("P"), ("in_force", 1))
        self.assertEqual(engine.sign_off("P").version, published)
        engine.retract("P")
        self.assertEqual(limit("P"), ("in_force", 1))

    def test_sign_offs_answer_requests_and_can_be_retracted(self):
        def states():
            (report,) = engine.report("S")
            self.assertEqual(report.standing, "in_force")
            (ohio,) = (office for office in report.offices if office.office == "Ohio")
            return [duty.state for duty in ohio.duties]

        original = SignOffRequest("original", date(2020, 1, 15))
        later = SignOffRequest("2090-07-01", date(2090, 6, 20))
        publish("S", **{"fasti:implement_by": original.due})
        engine.amend("S", date(2090, 7, 1), {"limit": 75}, implement_by=later.due)
        self.assertEqual(states(), ["overdue", "open"])
        signed = engine.sign_off("S")
        self.assertEqual((signed.answered, signed.open), ((original,), (later,)))
        engine.sign_off("S", requests=[date(2090, 7, 1)], note="Early")
        self.assertEqual(states(), ["late", "signed"])
        self.assertEqual(engine.retract_sign_off("S", note="Not yet").note, "Early")
        self.assertEqual(states(), ["late", "open"])


if __name__ == "__main__":
    unittest.main()
