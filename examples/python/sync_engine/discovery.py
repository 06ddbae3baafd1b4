"""Finds the node and opens connections to it."""

import hashlib
import json
import os
import socket
import ssl
import sys
import tomllib
from dataclasses import dataclass, field
from http.client import HTTPConnection, HTTPSConnection
from pathlib import Path
from urllib.parse import urlsplit

from .errors import SyncEngineError

SYSTEM_CONFIG = Path("/etc/fasti/fasti.toml")


@dataclass(frozen=True)
class Endpoint:
    """A node's address and credentials."""

    url: str
    token: str = field(repr=False)
    socket_path: str | None = None
    certificate_sha256: str | None = None

    def connect(self, timeout: float) -> HTTPConnection:
        """Opens a connection, through the node's private socket if it has one."""
        if self.socket_path:
            return _UnixConnection(self.socket_path, timeout)
        url = urlsplit(self.url)
        if url.scheme == "http":
            return HTTPConnection(url.netloc, timeout=timeout)
        if not self.certificate_sha256:
            return HTTPSConnection(url.netloc, timeout=timeout)
        # node.json pins the certificate, which is often self-signed.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
        connection = HTTPSConnection(url.netloc, timeout=timeout, context=context)
        connection.connect()
        certificate = connection.sock.getpeercert(binary_form=True) or b""
        if hashlib.sha256(certificate).hexdigest() != self.certificate_sha256:
            connection.close()
            raise ConnectionError("the certificate does not match the one in node.json")
        return connection


class Locator:
    """Resolves the node from arguments, then the environment, then the defaults."""

    def __init__(
        self, url: str | None, token: str | None, directory: str | Path | None
    ) -> None:
        if not directory:
            url = url or os.environ.get("FASTI_URL")
            token = token or os.environ.get("FASTI_TOKEN")
        if url and not url.startswith(("http://", "https://")):
            raise SyncEngineError(
                f"the node's URL must start with http:// or https://: {url!r}"
            )
        if url and not token:
            raise SyncEngineError(f"no token for {url}: set FASTI_TOKEN or pass token=")
        self._url = url
        self._token = token
        self._directory = directory or os.environ.get("FASTI_DIR")

    def locate(self) -> Endpoint:
        """Reads node.json on every call, because a restarted node may have moved."""
        if self._url and self._token:
            return Endpoint(self._url, self._token)
        directory = Path(self._directory or _default_directory())
        advice = "set FASTI_DIR to the node's data directory, or set FASTI_URL and FASTI_TOKEN"
        try:
            if not directory.is_dir():
                raise SyncEngineError(f"no Fasti node in {directory}: {advice}")
            node = json.loads((directory / "node.json").read_bytes())
        except FileNotFoundError:
            raise ConnectionError(
                f"no node is running in {directory}; start it with `fasti run`"
            ) from None
        except (PermissionError, ValueError) as error:
            raise SyncEngineError(
                f"cannot read node.json ({error}): {advice}"
            ) from error
        token = self._token or node["token"]
        return Endpoint(
            node["http"], token, node.get("socket"), node.get("certificate")
        )


class _UnixConnection(HTTPConnection):
    def __init__(self, path: str, timeout: float) -> None:
        super().__init__("localhost", timeout=timeout)
        self._path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self._path)


def _default_directory() -> Path:
    """The directory that the `fasti` command uses without --dir."""
    try:
        return Path(tomllib.loads(SYSTEM_CONFIG.read_text(encoding="utf-8"))["dir"])
    except (OSError, KeyError, tomllib.TOMLDecodeError):
        pass
    if sys.platform == "darwin":
        return Path.home() / "Library/Application Support/fasti"
    return (
        Path(os.environ.get("XDG_DATA_HOME") or Path.home() / ".local/share") / "fasti"
    )
