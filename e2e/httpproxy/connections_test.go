//go:build linux

package httpproxy

import "strings"

// nothing is the shortest answer.
const nothing = "HTTP/1.1 204 No Content\nDate: Thu, 24 Dec 2026 08:00:00 GMT\n"

var connectionPassages = []passage{
	{"a client that has said all", "GET / HTTP/1.1\nHost: www.example.com\n\n{end}", ""},
	{"a client that has said all, with content", "POST / HTTP/1.1\nHost: www.example.com\nContent-Length: *\n\nhello{end}", ""},
	{"an old client that has said all", "GET / HTTP/1.0\nHost: www.example.com\n\n{end}", ""},
	{"two questions at once", "GET /1 HTTP/1.1\nHost: www.example.com\n\nGET /2 HTTP/1.1\nHost: www.example.com\n\n", "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Length: *\n\none{next}\n" + nothing},
	{"questions with content at once", "POST /1 HTTP/1.1\nHost: www.example.com\nContent-Length: 3\n\nonePOST /2 HTTP/1.1\nHost: www.example.com\nTransfer-Encoding: chunked\n\n3\ntwo\n0\n\nGET /3 HTTP/1.1\nHost: www.example.com\n\n", nothing + "{next}\n" + nothing + "{next}\n" + usual},
	{"an empty line behind the content", "POST /1 HTTP/1.1\nHost: www.example.com\nContent-Length: 3\n\none\nGET /2 HTTP/1.1\nHost: www.example.com\n\n", nothing + "{next}\n" + nothing},
	{"an upload in pieces", `POST /upload HTTP/1.1
Host: www.example.com
Transfer-Encoding: chunked

5
first
{seen}6
second
{seen}0

`, ""},
	{"an upload with trailers", `POST /upload HTTP/1.1
Host: www.example.com
Trailer: X-Sum
Transfer-Encoding: chunked

5
first
0
X-Sum: 17

`, ""},
	{"an upload in pieces with a length", "PUT /upload HTTP/1.1\nHost: www.example.com\nContent-Length: *\n\nfirst{seen}second{seen}third", ""},
	{"an upload of 1 MB", "PUT /upload HTTP/1.1\nHost: www.example.com\nContent-Length: *\n\n" + strings.Repeat("0123456789abcdef", 1<<16), ""},
	{"an upload that is cut", "PUT /upload HTTP/1.1\nHost: www.example.com\nContent-Length: 100\n\nhello{end}", "HTTP/1.1 400 Bad Request\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Length: 0"},
	{"a long poll", "GET /poll?since=7 HTTP/1.1\nHost: www.example.com", `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Content-Type: application/json
Content-Length: *

{seen}[8]`},
	{"events", "GET /events HTTP/1.1\nHost: www.example.com\nAccept: text/event-stream\nCache-Control: no-cache\nLast-Event-ID: 7", `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Content-Type: text/event-stream
Cache-Control: no-store
X-Accel-Buffering: no
Transfer-Encoding: chunked

f
retry: 1000

{seen}
11
data: Zürich

{seen}
0

`},
	{"events without chunks", "GET /events HTTP/1.1\nHost: www.example.com\nAccept: text/event-stream", `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Content-Type: text/event-stream
Connection: close

data: first

{seen}data: second

{end}`},
	{"logs that are followed", "GET /logs?follow=1 HTTP/1.1\nHost: www.example.com", `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Transfer-Encoding: chunked

5
line1
{seen}5
line2
{seen}0

`},
	{"an answer before the upload is complete", "POST /talk HTTP/1.1\nHost: www.example.com\nTransfer-Encoding: chunked\n\n5\nhello\n0\n\n", ""},
	{"a WebSocket", `GET /socket?room=1 HTTP/1.1
Host: www.example.com
Connection: keep-alive, Upgrade
Upgrade: websocket
Origin: http://www.example.com
Sec-WebSocket-Version: 13
Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==
Sec-WebSocket-Protocol: chat, superchat
Sec-WebSocket-Extensions: permessage-deflate; client_max_window_bits
Cookie: a=1`, "HTTP/1.1 101 Switching Protocols\nUpgrade: websocket\nConnection: Upgrade\nSec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\nSec-WebSocket-Protocol: superchat\nSet-Cookie: b=2\n\n\x81\x05hello{end}"},
	{"a WebSocket that is refused", `GET /socket HTTP/1.1
Host: www.example.com
Connection: Upgrade
Upgrade: websocket
Sec-WebSocket-Version: 13
Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==`, "HTTP/1.1 401 Unauthorized\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nWWW-Authenticate: Basic realm=\"x\"\nContent-Length: *\n\nwho are you?"},
	{"Docker attaches", `POST /containers/1/attach?stream=1 HTTP/1.1
Host: www.example.com
Connection: Upgrade
Upgrade: tcp
Content-Length: 0`, "HTTP/1.1 101 UPGRADED\nContent-Type: application/vnd.docker.raw-stream\nConnection: Upgrade\nUpgrade: tcp\n\nhello{end}"},
}
