#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Imitates the S3 configurations that no local server offers. Usage: s3_server.py PORT_FILE RULES

It serves one bucket from memory on a free port of 127.0.0.1, and prints each request. The file
RULES is read for every request, and has one rule per line:

    kms             the default encryption is a KMS key, so an ETag is not the object's MD5
    archived TEXT   objects whose key contains TEXT are in Glacier
    denied TEXT     a policy forbids reading such objects
    locked          a policy forbids deletes
    down            every request for an object or a listing fails
    unavailable     every request gets the status 503
    lost-reply      an upload is stored, but answered with an error
"""
import hashlib
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, unquote, urlsplit
from xml.sax.saxutils import escape

objects: dict[str, tuple[bytes, dict[str, str]]] = {}
parts: dict[str, dict[int, bytes]] = {}


def applies(rule: str, key: str = '') -> bool:
    lines = (line.partition(' ') for line in Path(sys.argv[2]).read_text().splitlines())
    return any(name == rule and text in key for name, _, text in lines)


def etag(data: bytes) -> str:
    return hashlib.md5(data + b'kms' * applies('kms')).hexdigest()


class Handler(BaseHTTPRequestHandler):
    def log_request(self, code: object = '-', size: object = '-') -> None:
        print(self.command, self.path, code, self.headers['Authorization'], flush=True)

    def reply(self, status: int, body: bytes = b'', headers: dict[str, str] | None = None) -> None:
        self.send_response(status)
        for name, value in {'Content-Length': str(len(body)), **(headers or {})}.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != 'HEAD':
            self.wfile.write(body)

    def refuse(self, status: int, code: str) -> None:
        self.reply(status, f'<Error><Code>{code}</Code><Message>no</Message></Error>'.encode())

    def store(self, key: str, data: bytes, suffix: str = '') -> dict[str, str]:
        objects[key] = data, {'ETag': f'"{etag(data)}{suffix}"',
                              'Last-Modified': self.date_time_string()}
        return objects[key][1]

    def list_objects(self, prefix: str) -> None:
        rows = ''.join(f'<Contents><Key>{escape(key)}</Key><Size>{len(data)}</Size>'
                       f'<ETag>{headers["ETag"]}</ETag></Contents>'
                       for key, (data, headers) in sorted(objects.items())
                       if key.startswith(prefix) and '/' not in key[len(prefix):])
        self.reply(200, f'<ListBucketResult>{rows}</ListBucketResult>'.encode())

    def upload(self, key: str, query: dict[str, str], body: bytes) -> None:
        if 'uploads' in query:
            parts[key] = {}
            self.reply(200, b'<Result><UploadId>1</UploadId></Result>')
        elif 'partNumber' in query:
            parts[key][int(query['partNumber'])] = body
            self.reply(200, b'', {'ETag': f'"{etag(body)}"'})
        elif 'uploadId' in query:
            data = b''.join(part for _, part in sorted(parts[key].items()))
            tag = self.store(key, data, f'-{len(parts[key])}')['ETag']
            self.reply(200, f'<Result><ETag>{tag}</ETag></Result>'.encode())
        elif applies('lost-reply'):
            self.store(key, body)
            self.refuse(503, 'SlowDown')
        else:
            self.reply(200, b'', self.store(key, body))

    def download(self, key: str) -> None:
        data, headers = objects[key]
        first = int(self.headers.get('Range', 'bytes=0-')[6:].partition('-')[0])
        if applies('denied', key):
            self.refuse(403, 'AccessDenied')
        elif applies('archived', key) and self.command == 'GET':
            self.refuse(403, 'InvalidObjectState')
        elif 'Range' in self.headers:
            span = f'bytes {first}-{len(data) - 1}/{len(data)}'
            self.reply(206, data[first:], {**headers, 'Content-Range': span})
        else:
            self.reply(200, data, headers)

    def serve(self) -> None:
        body = self.rfile.read(int(self.headers.get('Content-Length', 0)))
        url = urlsplit(self.path)
        query = dict(parse_qsl(url.query, keep_blank_values=True))
        key = unquote(url.path)[1:].partition('/')[2]
        if applies('down'):
            self.refuse(403, 'ExpiredToken')
        elif applies('unavailable'):
            self.refuse(503, 'ServiceUnavailable')
        elif not key:
            self.list_objects(query.get('prefix', ''))
        elif self.command in ('PUT', 'POST'):
            self.upload(key, query, body)
        elif self.command == 'DELETE' and applies('locked'):
            self.refuse(403, 'AccessDenied')
        elif self.command == 'DELETE':
            objects.pop(key, None)
            self.reply(204)
        elif key in objects:
            self.download(key)
        else:
            self.refuse(404, 'NoSuchKey')

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve


server = ThreadingHTTPServer(('127.0.0.1', 0), Handler)
Path(sys.argv[1]).write_text(str(server.server_port))
server.serve_forever()
