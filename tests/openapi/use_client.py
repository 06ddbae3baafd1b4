"""Uses a client from openapi-python-client against the node in FASTI_URL and FASTI_TOKEN."""

import importlib
import os
import pkgutil
import sys
from datetime import date

import fasti_client
from fasti_client import models
from fasti_client.api.default import (
    cancel_event,
    create_event,
    list_events,
    list_policies,
    patch_event,
    publish,
    put_event,
    read_event,
    read_history,
    read_status,
)

# A module can be generated without a warning and still fail to import.
for module in pkgutil.walk_packages(fasti_client.__path__, "fasti_client."):
    importlib.import_module(module.name)

client = fasti_client.AuthenticatedClient(os.environ["FASTI_URL"], os.environ["FASTI_TOKEN"], raise_on_unexpected_status=True)
START = models.PolicyType.POLICY_START


def publication(policy, start):
    return models.Publication(type_=START, payload=models.PolicyPayload(policy_id=policy, start_date=start))


def publish_policies():
    written = publish.sync(client=client, body=publication("YSP-2024", date(2024, 4, 1)))
    assert isinstance(written, models.Written), written
    assert written.uid == "policy-YSP-2024", written

    payload = models.PolicyPayload(policy_id="HR-7", start_date=date(2024, 5, 1))
    cloud_event = models.CloudEvent(specversion="1.0", id="1", source="/hr", type_=START, data=payload)
    assert publish.sync(client=client, body=cloud_event).uid == "policy-HR-7"

    batch = publish.sync_detailed(client=client, body=[publication("IT-1", date(2024, 6, 1)), publication("IT-2", None)])
    accepted, refused = batch.parsed
    assert batch.status_code == 207, batch
    assert (accepted.status, accepted.uid) == (201, "policy-IT-1"), accepted
    assert (refused.status, refused.path) == (422, "payload/start_date"), refused


def list_with_defaults():
    page = list_events.sync(client=client)
    assert [view.uid for view in page.events] == ["policy-HR-7", "policy-IT-1", "policy-YSP-2024"], page
    policies = list_policies.sync(client=client)
    assert [policy.policy for policy in policies.policies] == ["HR-7", "IT-1", "YSP-2024"], policies
    agenda = list_events.sync(client=client, expand=True, from_="2024-04-01", to="2024-04-30")
    assert [occurrence.uid for occurrence in agenda.occurrences] == ["policy-YSP-2024"], agenda
    assert read_status.sync(client=client, policy="HR-7").policy.held_by == 1


def edit_events():
    event = models.Event(title="Planning", start="2024-04-02T09:00:00")
    created = put_event.sync_detailed("planning", client=client, body=event, if_none_match="*")
    assert created.status_code == 201, created

    patch = models.EventPatch.from_dict({"title": "Budget planning"})
    etag = created.headers["ETag"]
    assert isinstance(patch_event.sync("planning", client=client, body=patch, if_match=etag), models.Written)
    stale = patch_event.sync("planning", client=client, body=patch, if_match=etag)
    assert stale.type_ == "urn:fasti:problem:precondition-failed", stale
    assert read_event.sync("planning", client=client).title == "Budget planning"
    assert len(read_history.sync("planning", client=client).edits) == 2

    other = create_event.sync(client=client, body=event)
    assert cancel_event.sync(other.uid, client=client).status == models.EventStatus.CANCELLED


publish_policies()
list_with_defaults()
edit_events()
sys.stdout.write("ok\n")
