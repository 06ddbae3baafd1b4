"""A webhook that verifies with the reference library, and replies with its newest version."""

import os
from wsgiref.simple_server import make_server

from standardwebhooks import Webhook

webhook, versions = Webhook(os.environ["FASTI_SECRET"]), {}


def receive(request, start_response):
    headers = {
        name.removeprefix("HTTP_").replace("_", "-"): value
        for name, value in request.items()
        if name.startswith("HTTP_")
    }
    body = request["wsgi.input"].read(int(request["CONTENT_LENGTH"]))
    data = webhook.verify(body, headers)["data"]

    uid = data.get("uid")
    versions[uid] = max(versions.get(uid, 0), data.get("version", 0))
    start_response("200 OK", [])
    return [b'{"applied": "%d"}' % versions[uid]]


make_server("127.0.0.1", int(os.environ["PORT"]), receive).serve_forever()
