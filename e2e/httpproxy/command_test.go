//go:build linux

package httpproxy

import "strings"

// goOn is a server that lets a client send its content.
const goOn = "HTTP/1.1 100 Continue\n\n" + usual

var commandPassages = []passage{
	{"curl", `GET / HTTP/1.1
Host: www.example.com
User-Agent: curl/8.16.0
Accept: */*`, ""},
	{"curl without User-Agent", `GET / HTTP/1.1
Host: www.example.com
Accept: */*`, ""},
	{"the least there is", `GET / HTTP/1.1
Host: www.example.com`, ""},
	{"curl --path-as-is with two slashes", `GET //static//app.css HTTP/1.1
Host: www.example.com`, ""},
	{"curl --path-as-is with a slash at the end", `GET /folder/ HTTP/1.1
Host: www.example.com`, ""},
	{"curl with an escaped blank and plus", `GET /a%20b+c HTTP/1.1
Host: www.example.com`, ""},
	{"curl with escapes in small letters", `GET /caf%c3%a9/%7ejoe HTTP/1.1
Host: www.example.com`, ""},
	{"curl -I", `HEAD /big.iso HTTP/1.1
Host: www.example.com
User-Agent: curl/8.16.0
Accept: */*`, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Content-Type: application/octet-stream
Accept-Ranges: bytes
Content-Length: 4294967296`},
	{"curl -I of a page without a length", `HEAD / HTTP/1.1
Host: www.example.com`, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Content-Type: text/html`},
	{"curl -I of a page in chunks", `HEAD / HTTP/1.1
Host: www.example.com`, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Transfer-Encoding: chunked`},
	{"curl -I of nothing", `HEAD /none HTTP/1.1
Host: www.example.com`, `HTTP/1.1 404 Not Found
Date: Thu, 24 Dec 2026 08:00:00 GMT
Content-Length: 9`},
	{"curl -d", `POST /form HTTP/1.1
Host: www.example.com
User-Agent: curl/8.16.0
Accept: */*
Content-Length: *
Content-Type: application/x-www-form-urlencoded

a=1&b=2`, ""},
	{"curl -d of little, with Expect", `POST /form HTTP/1.1
Host: www.example.com
Content-Length: *
Expect: 100-continue

{answer}a=1`, goOn},
	{"curl -d of much, with Expect", "POST /form HTTP/1.1\nHost: www.example.com\nContent-Length: *\nExpect: 100-continue\n\n{answer}" + strings.Repeat("0123456789", 20_000), goOn},
	{"curl -T file", `PUT /files/a.txt HTTP/1.1
Host: www.example.com
User-Agent: curl/8.16.0
Accept: */*
Content-Length: *

some text`, "HTTP/1.1 201 Created\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nLocation: /files/a.txt\nContent-Length: 0"},
	{"curl -T -", `PUT /files/a.txt HTTP/1.1
Host: www.example.com
Transfer-Encoding: chunked
Expect: 100-continue

{answer}5
some 
4
text
0

`, goOn},
	{"curl -T - without Expect", `PUT /files/a.txt HTTP/1.1
Host: www.example.com
Transfer-Encoding: chunked

4
text
0

`, ""},
	{"curl -T - of nothing", `PUT /files/empty HTTP/1.1
Host: www.example.com
Transfer-Encoding: chunked

0

`, ""},
	{"an upload is too large", `PUT /files/film HTTP/1.1
Host: www.example.com
Content-Length: 5000000
Expect: 100-continue

{answer}`, `HTTP/1.1 413 Content Too Large
Date: Thu, 24 Dec 2026 08:00:00 GMT
Connection: close
Content-Length: *

at most 1 MB`},
	{"curl --http1.0", `GET / HTTP/1.0
Host: www.example.com
User-Agent: curl/8.16.0`, ""},
	{"ab -k", `GET / HTTP/1.0
Connection: Keep-Alive
Host: www.example.com
User-Agent: ApacheBench/2.3`, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Content-Length: *
Connection: keep-alive

hello`},
	{"curl -H Connection: close", `GET / HTTP/1.1
Host: www.example.com
Connection: close`, ""},
	{"curl -u", `GET /private HTTP/1.1
Host: www.example.com
Authorization: Basic am9lOndlbGNvbWU=`, ""},
	{"a login is asked for", `GET /private HTTP/1.1
Host: www.example.com`, `HTTP/1.1 401 Unauthorized
Date: Thu, 24 Dec 2026 08:00:00 GMT
WWW-Authenticate: Basic realm="back end", charset="UTF-8"
WWW-Authenticate: Bearer realm="api"
Content-Length: 0`},
	{"curl --digest", `GET /private HTTP/1.1
Host: www.example.com
Authorization: Digest username="joe", realm="r", nonce="n", uri="/private", response="6629fae49393a05397450978507c4ef1"`, ""},
	{"curl -X with a method of its own", `PURGE /page HTTP/1.1
Host: www.example.com`, ""},
	{"curl -X QUERY", `QUERY /contacts HTTP/1.1
Host: www.example.com
Content-Type: application/sql
Content-Length: *

select name`, ""},
	{"curl -X PATCH", `PATCH /users/1 HTTP/1.1
Host: www.example.com
Content-Type: application/json-patch+json
Content-Length: *

[{"op":"remove","path":"/a"}]`, ""},
	{"curl -X GET -d", `GET /_search HTTP/1.1
Host: www.example.com
Content-Type: application/json
Content-Length: *

{"query":{"match_all":{}}}`, ""},
	{"curl -X DELETE -d", `DELETE /rows HTTP/1.1
Host: www.example.com
Content-Type: application/json
Content-Length: *

[1,2,3]`, ""},
	{"wget", `GET /file.tar.gz HTTP/1.1
Host: www.example.com
User-Agent: Wget/1.25.0
Accept: */*
Accept-Encoding: identity
Connection: Keep-Alive`, ""},
	{"HTTPie", `POST /api HTTP/1.1
Host: www.example.com
User-Agent: HTTPie/3.2.4
Accept-Encoding: gzip, deflate, zstd
Accept: application/json, */*;q=0.5
Connection: keep-alive
Content-Type: application/json
Content-Length: *

{"a": "b"}`, ""},
	{"Python's requests", `GET /v1/things HTTP/1.1
Host: www.example.com
User-Agent: python-requests/2.32.5
Accept-Encoding: gzip, deflate
Accept: */*
Connection: keep-alive
X-Request-ID: 7b1d`, ""},
	{"Go's client", `POST /v1/things HTTP/1.1
Host: www.example.com
User-Agent: Go-http-client/1.1
Transfer-Encoding: chunked
Accept-Encoding: gzip

2
{}
0

`, ""},
	{"Java's client asks for HTTP/2", `GET / HTTP/1.1
Connection: Upgrade, HTTP2-Settings
Content-Length: 0
Host: www.example.com
HTTP2-Settings: AAEAAEAAAAIAAAABAAMAAABkAAQBAAAAAAUAAEAA
Upgrade: h2c
User-Agent: Java-http-client/21.0.9`, ""},
	{"Git asks for references", `GET /joe/project.git/info/refs?service=git-upload-pack HTTP/1.1
Host: www.example.com
User-Agent: git/2.47.3
Accept: */*
Accept-Encoding: deflate, gzip, br, zstd
Pragma: no-cache
Git-Protocol: version=2`, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Expires: Fri, 01 Jan 1980 00:00:00 GMT
Pragma: no-cache
Cache-Control: no-cache, max-age=0, must-revalidate
Content-Type: application/x-git-upload-pack-advertisement
Transfer-Encoding: chunked

1e
# service=git-upload-pack
000
0

`},
	{"Git fetches", "POST /joe/project.git/git-upload-pack HTTP/1.1\nHost: www.example.com\nUser-Agent: git/2.47.3\nContent-Encoding: gzip\nContent-Type: application/x-git-upload-pack-request\nAccept: application/x-git-upload-pack-result\nGit-Protocol: version=2\nContent-Length: *\n\n\x1f\x8b\x08\x00\x00\x00\x00\x00", ""},
	{"Git pushes much", `POST /joe/project.git/git-receive-pack HTTP/1.1
Host: www.example.com
User-Agent: git/2.47.3
Transfer-Encoding: chunked
Content-Type: application/x-git-receive-pack-request
Accept: application/x-git-receive-pack-result

4
0000
4
PACK
0

`, ""},
	{"Git LFS", `POST /joe/project.git/info/lfs/objects/batch HTTP/1.1
Host: www.example.com
Accept: application/vnd.git-lfs+json
Content-Type: application/vnd.git-lfs+json; charset=utf-8
Content-Length: *

{"operation":"download"}`, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Type: application/vnd.git-lfs+json\nContent-Length: *\n\n{}"},
	{"HAProxy's health check", `OPTIONS / HTTP/1.0
Host: www.example.com`, ""},
	{"a monitor's check", `GET /health HTTP/1.1
Host: www.example.com
User-Agent: kube-probe/1.34
Accept: */*
Connection: close`, ""},
	{"the whole URI in the request line", `GET http://www.example.com/a?b HTTP/1.1
Host: www.example.com`, ""},
	{"Host with a port", `GET / HTTP/1.1
Host: www.example.com:80`, ""},
	{"Host in capitals", `GET / HTTP/1.1
Host: WWW.Example.COM`, ""},
}
