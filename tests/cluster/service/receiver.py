"""Stands in for chats and pagers. It accepts every POST, and `GET /TEXT` returns those with TEXT by path."""

import json
import os
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

RECEIVED = {}


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        RECEIVED.setdefault(self.path, []).append(self.rfile.read(int(self.headers["Content-Length"])).decode())
        if self.path.startswith("/slack/"):
            self.answer(200, {"ok": True, "channel": "C0123456789", "ts": f"{time.time():.6f}"})
        else:
            self.answer(202, {"status": "success"})

    def do_GET(self):
        found = {path: [one for one in bodies if self.path[1:] in one] for path, bodies in list(RECEIVED.items())}
        self.answer(200, {path: bodies for path, bodies in found.items() if bodies})

    def answer(self, status, document):
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(document).encode())


if __name__ == "__main__":
    ThreadingHTTPServer((os.environ["POD_IP"], 8080), Receiver).serve_forever()
