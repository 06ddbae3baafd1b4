"""Verifies Standard Webhooks signatures (https://www.standardwebhooks.com)."""

import base64
import hmac
import re
import time
from collections.abc import Mapping, Sequence

TOLERANCE_SECONDS = 300
# At least 24 bytes in Base64.
SECRET = re.compile(r"whsec_([A-Za-z0-9+/]{32,}={0,2})")
TIMESTAMP = re.compile(r"[0-9]{1,18}")


class SignatureError(Exception):
    """The request is not a recent one from the node."""


def parse_secret(secret: str) -> bytes:
    """Returns the signing key in a subscription's secret."""
    match = SECRET.fullmatch(secret.strip())
    if match is None:
        raise ValueError("a secret is `whsec_` followed by 24 or more bytes in Base64")
    return base64.b64decode(match[1])


def verify(keys: Sequence[bytes], body: bytes, headers: Mapping[str, str]) -> None:
    """Raises SignatureError unless one of the keys signed it. Header names are lowercase."""
    message_id = headers.get("webhook-id", "")
    timestamp = headers.get("webhook-timestamp", "")
    # With dots in the ID, one signature would fit several divisions of the signed text.
    if not message_id or "." in message_id or not TIMESTAMP.fullmatch(timestamp):
        raise SignatureError("webhook-id or webhook-timestamp is missing or invalid")

    signed = f"{message_id}.{timestamp}.".encode(errors="replace") + body
    expected = [b"v1," + base64.b64encode(hmac.digest(key, signed, "sha256")) for key in keys]
    # During a rotation, the node signs with two secrets.
    given = headers.get("webhook-signature", "").encode(errors="replace").split()
    if not any(hmac.compare_digest(ours, theirs) for ours in expected for theirs in given):
        raise SignatureError("no valid signature: check the secret, and pass the raw body")

    if abs(time.time() - int(timestamp)) > TOLERANCE_SECONDS:
        raise SignatureError(
            f"the timestamp is over {TOLERANCE_SECONDS} s off: check both machines' clocks"
        )
