//go:build linux

package httpproxy

import "strings"

// question is an ordinary one.
const question = "GET / HTTP/1.1\nHost: www.example.com"

var answerPassages = []passage{
	{"204", question, "HTTP/1.1 204 No Content\nDate: Thu, 24 Dec 2026 08:00:00 GMT"},
	{"205", question, "HTTP/1.1 205 Reset Content\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Length: 0"},
	{"without Date", question, "HTTP/1.1 200 OK\nContent-Length: *\n\nhello"},
	{"without Server", question, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Length: *\n\nhello"},
	{"without a length", question, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Type: text/plain\n\nhello{end}"},
	{"without a length, in HTTP/1.0", question, "HTTP/1.0 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Type: text/plain\n\nhello{end}"},
	{"without a type", question, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Length: *\n\n<html><body>a page?</body></html>"},
	{"an empty type", question, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Type:\nContent-Length: *\n\nhello"},
	{"in chunks", question, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nTransfer-Encoding: chunked\n\n5\nhello\n0\n\n"},
	{"in chunks with extensions", question, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nTransfer-Encoding: chunked\n\n5;a=b\nhello\n0\n\n"},
	{"in chunks, but empty", question, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nTransfer-Encoding: chunked\n\n0\n\n"},
	{"with trailers", "GET / HTTP/1.1\nHost: www.example.com\nTE: trailers", `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Trailer: Server-Timing, Digest
Transfer-Encoding: chunked

5
hello
0
Server-Timing: total;dur=1.5
Digest: sha-256=X48E9qOokqqrvdts8nOJRJN3OWDUoyWxBf7kbu9DBPE=

`},
	{"with trailers that were not announced", question, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Transfer-Encoding: chunked

5
hello
0
X-Sum: 17

`},
	{"early hints", question, `HTTP/1.1 103 Early Hints
Link: </style.css>; rel=preload; as=style

` + usual},
	{"early hints twice", question, `HTTP/1.1 103 Early Hints
Link: </style.css>; rel=preload; as=style

HTTP/1.1 103 Early Hints
Link: </app.js>; rel=preload; as=script

` + usual},
	{"still at work", "MOVE /dav/big HTTP/1.1\nHost: www.example.com\nDestination: /dav/other", "HTTP/1.1 102 Processing\n\n" + usual},
	{"a reason of its own", question, "HTTP/1.1 200 Alles gut\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Length: 0"},
	{"a reason in UTF-8", question, "HTTP/1.1 404 Seite für Zürich fehlt\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Length: 0"},
	{"without a reason", question, "HTTP/1.1 200 \nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Length: 0"},
	{"without a reason and its blank", question, "HTTP/1.1 200\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Length: 0"},
	{"a status that nobody knows", question, "HTTP/1.1 299 Fine\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Length: 0"},
	{"418", question, "HTTP/1.1 418 I'm a teapot\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Length: *\n\nshort and stout"},
	{"nginx's 499 and 599", question, "HTTP/1.1 599 Network Timeout\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Length: 0"},
	{"300", question, "HTTP/1.1 300 Multiple Choices\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nAlternates: {\"a.en\" 0.8 {language en}}\nContent-Length: *\n\na.en"},
	{"425", "POST / HTTP/1.1\nHost: www.example.com\nEarly-Data: 1\nContent-Length: 0", "HTTP/1.1 425 Too Early\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Length: 0"},
	{"429", question, "HTTP/1.1 429 Too Many Requests\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nRetry-After: 30\nX-RateLimit-Reset: 1766563230\nContent-Length: *\n\nslow down"},
	{"500 with a page", question, "HTTP/1.1 500 Internal Server Error\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Type: text/html\nContent-Length: *\n\n<h1>Oops</h1>"},
	{"502 of the server's own", question, "HTTP/1.1 502 Bad Gateway\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nX-From: inner\nContent-Length: *\n\ninner"},
	{"503 with a time", question, "HTTP/1.1 503 Service Unavailable\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nRetry-After: Thu, 24 Dec 2026 09:00:00 GMT\nContent-Length: 0"},
	{"405", question, "HTTP/1.1 405 Method Not Allowed\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nAllow: POST\nContent-Length: 0"},
	{"many cookies", question, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\n" + strings.Repeat("Set-Cookie: a=1; Path=/; HttpOnly\nSet-Cookie: b=2; Expires=Thu, 23 Dec 2027 08:00:00 GMT; Secure\n", 20) + "Content-Length: 0"},
	{"odd cookies", question, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Set-Cookie: json={"a":1}; path=/app; domain=.example.com
Set-Cookie: empty=; Max-Age=0
Set-Cookie: __Host-id=1;Secure;Path=/;Partitioned;SameSite=None;Priority=High
Set-Cookie: ü=ö
Content-Length: 0`},
	{"a header of 16 kB", question, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Security-Policy: " + strings.Repeat("https://a.example ", 900) + "\nContent-Length: 0"},
	{"repeated headers", "GET / HTTP/1.1\nHost: www.example.com\nX-A: 1\nX-B: 2\nX-A: 3\nAccept: a/b\nAccept: c/d", "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nVary: Accept\nX-A: 1\nX-B: 2\nX-A: 3\nVary: Cookie\nContent-Length: 0"},
	{"empty headers", "GET / HTTP/1.1\nHost: www.example.com\nX-Empty:\nAccept-Encoding:\nX-Blank: ", "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nX-Empty:\nContent-Length: 0"},
	{"odd spelling", "GET / HTTP/1.1\nhost: www.example.com\nx-lower: 1\nX-UPPER: 2\nETag-ish: 3\nsoapACTION: 4", "HTTP/1.1 200 OK\ndate: Thu, 24 Dec 2026 08:00:00 GMT\netag: \"1\"\nWWW-authenticate: x\nx-UPPER: 2\ncontent-length: 0"},
	{"odd names", "GET / HTTP/1.1\nHost: www.example.com\n!#$%&'*+.^_`|~: 1\n1: 2", "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nX.Y~Z: 1\nContent-Length: 0"},
	{"blanks inside values", "GET / HTTP/1.1\nHost: www.example.com\nX-A: a  b\tc\nX-B:no blank", "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nX-A: a  b\tc\nX-B:no blank\nContent-Length: 0"},
	{"Latin-1 in values", "GET / HTTP/1.1\nHost: www.example.com\nX-Name: Z\xfcrich", "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nX-Name: Z\xfcrich\nContent-Length: 0"},
	{"what may be cached", question, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nAge: 17\nCache-Control: s-maxage=60, stale-while-revalidate=30\nCDN-Cache-Control: max-age=600\nETag: \"a\"\nContent-Length: *\n\nhello"},
	{"a date of long ago", question, "HTTP/1.1 200 OK\nDate: Mon, 01 Jan 2001 00:00:00 GMT\nExpires: 0\nContent-Length: 0"},
	{"another proxy before", "GET / HTTP/1.1\nHost: www.example.com\nVia: 1.1 cache.example.net (squid/6.10)\nX-Forwarded-For: 203.0.113.7\nX-Forwarded-Proto: https\nX-Real-IP: 203.0.113.7\nForwarded: for=203.0.113.7;proto=https", "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nVia: 1.1 varnish\nX-Cache: HIT\nContent-Length: 0"},
	{"another protocol is offered", question, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nAlt-Svc: h3=\":443\"; ma=86400\nContent-Length: 0"},
	{"a body of 1 MB", question, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Length: *\n\n" + strings.Repeat("0123456789abcdef", 1<<16)},
	{"a body that is cut", question, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Length: 100\n\nhello{end}"},
	{"chunks that are cut", question, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nTransfer-Encoding: chunked\n\n5\nhello\n{end}"},
	{"the server wants to end the connection", question, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nConnection: close\nContent-Length: *\n\nhello"},
	{"the server tells how long it waits", question, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nConnection: Keep-Alive\nKeep-Alive: timeout=5, max=100\nContent-Length: *\n\nhello"},
}
