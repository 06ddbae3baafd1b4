"""Serves a stand-in for the calendar API of Google or of Microsoft 365, of which tests have no account.

Prints its port, and ends when its standard input closes. This file is HTTP only: `service.py` has the tokens and the
controls, `google_calendar.py` and `microsoft_graph.py` the APIs. `prove.py` holds them against the official clients.
"""

import argparse
import json
import sys
import threading
import time
import traceback
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

# Tests leave nothing in the source tree.
sys.dont_write_bytecode = True

from google_calendar import Google
from microsoft_graph import Microsoft
from service import Answer, Request

SERVICES = {"google": Google, "microsoft": Microsoft}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("service", choices=SERVICES)
    parser.add_argument("--page", type=int, default=2500, help="the most items on a page, whatever a client asks for")
    parser.add_argument("--token-lifetime", type=int, default=3599, help="the seconds an access token lasts")
    options = parser.parse_args()
    server = Server(("127.0.0.1", 0), Handler)
    origin = f"http://127.0.0.1:{server.server_port}"
    server.service = SERVICES[options.service](origin, options.page, options.token_lifetime)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    print(server.server_port, flush=True)
    sys.stdin.buffer.read()


class Server(ThreadingHTTPServer):
    request_queue_size = 128

    def handle_error(self, request, client_address):
        # Tests kill their clients.
        if not isinstance(sys.exc_info()[1], ConnectionError):
            super().handle_error(request, client_address)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def respond(self):
        request = Request(self.command, self.path, self.headers, self.read_body())
        try:
            answer = self.server.service.handle(request)
        except Exception:
            traceback.print_exc()
            answer = Answer(500, {"error": {"message": "A bug of the stand-in: see its standard error."}})
        time.sleep(request.latency)
        if answer is None:
            self.close_connection = True
            return
        body = b"" if answer.body is None else json.dumps(answer.body).encode()
        self.send_response(answer.status)
        for name, value in answer.headers.items():
            self.send_header(name, value)
        if body:
            self.send_header("Content-Type", "application/json; charset=utf-8")
        if answer.status != 204:
            self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = respond

    def read_body(self):
        if self.headers.get("Transfer-Encoding") != "chunked":
            return self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = b""
        while size := int(self.rfile.readline(), 16):
            body += self.rfile.read(size + 2)[:size]
        self.rfile.readline()
        return body

    def log_message(self, *_):
        pass


if __name__ == "__main__":
    main()
