//go:build linux

package httpproxy

import "strings"

var browserPassages = []passage{
	{"a page is opened", `GET / HTTP/1.1
Host: www.example.com
Connection: keep-alive
sec-ch-ua: "Chromium";v="142", "Not_A Brand";v="99"
sec-ch-ua-mobile: ?0
sec-ch-ua-platform: "Linux"
Upgrade-Insecure-Requests: 1
User-Agent: Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/142.0.0.0 Safari/537.36
Accept: text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,*/*;q=0.8
Sec-Fetch-Site: none
Sec-Fetch-Mode: navigate
Sec-Fetch-User: ?1
Sec-Fetch-Dest: document
Accept-Encoding: gzip, deflate, br, zstd
Accept-Language: de-CH,de;q=0.9,en;q=0.8`, `HTTP/1.1 200 OK
Server: nginx/1.26.2
Date: Thu, 24 Dec 2026 08:00:00 GMT
Content-Type: text/html; charset=utf-8
Content-Length: *
Link: </app.css>; rel=preload; as=style
Link: </app.js>; rel=preload; as=script
Content-Security-Policy: default-src 'self'; script-src 'self' 'nonce-r4nd0m'
Strict-Transport-Security: max-age=31536000; includeSubDomains
X-Frame-Options: DENY
Vary: Accept-Encoding

<!doctype html><title>Hello</title>`},
	{"Firefox opens a page", `GET /news?page=2 HTTP/1.1
Host: www.example.com
User-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:145.0) Gecko/20100101 Firefox/145.0
Accept: text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8
Accept-Language: en-US,en;q=0.5
Accept-Encoding: gzip, deflate, br, zstd
Referer: http://www.example.com/news
Sec-GPC: 1
Connection: keep-alive
Upgrade-Insecure-Requests: 1
Priority: u=0, i`, ""},
	{"Safari reloads a page", `GET /profile HTTP/1.1
Host: www.example.com
Cache-Control: no-cache
Pragma: no-cache
User-Agent: Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/26.0 Safari/605.1.15
Accept: text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8
Cookie: sessionid=38afes7a8
Connection: keep-alive`, ""},
	{"a login form is sent", `POST /login?next=/ HTTP/1.1
Host: www.example.com
Content-Length: *
Cache-Control: max-age=0
Origin: http://www.example.com
Content-Type: application/x-www-form-urlencoded
Referer: http://www.example.com/login?next=/
Cookie: csrftoken=abc123

csrfmiddlewaretoken=abc123&user=joe&password=p%40ss+word%26`, `HTTP/1.1 302 Found
Date: Thu, 24 Dec 2026 08:00:00 GMT
Location: /
Set-Cookie: sessionid=s3cr3t; HttpOnly; Path=/; SameSite=Lax
Set-Cookie: csrftoken=def456; expires=Thu, 23 Dec 2027 08:00:00 GMT; Max-Age=31449600; Path=/; SameSite=Lax
Content-Length: 0`},
	{"a form of a page without referrer is sent", `POST /contact HTTP/1.1
Host: www.example.com
Origin: null
Content-Type: application/x-www-form-urlencoded
Content-Length: *

text=hello`, ""},
	{"a payment site posts back", `POST /paid HTTP/1.1
Host: www.example.com
Origin: https://pay.example.net
Referer: https://pay.example.net/
Sec-Fetch-Site: cross-site
Sec-Fetch-Mode: navigate
Content-Type: application/x-www-form-urlencoded
Content-Length: *

order=17&state=ok`, ""},
	{"files are uploaded", `POST /upload HTTP/1.1
Host: www.example.com
Content-Type: multipart/form-data; boundary=----WebKitFormBoundaryE19zNvXGzXaLvS5C
Content-Length: *

------WebKitFormBoundaryE19zNvXGzXaLvS5C
Content-Disposition: form-data; name="picture"; filename="Zürich ☀.png"
Content-Type: image/png

` + "\x89PNG\x1a\x00\x01\xff\xfe" + `
------WebKitFormBoundaryE19zNvXGzXaLvS5C
Content-Disposition: form-data; name="empty"; filename=""
Content-Type: application/octet-stream


------WebKitFormBoundaryE19zNvXGzXaLvS5C--
`, ""},
	{"an empty form is sent", `POST /logout HTTP/1.1
Host: www.example.com
Content-Length: 0
Origin: http://www.example.com`, ""},
	{"fetch with keepalive as the page goes", `POST /beacon HTTP/1.1
Host: www.example.com
Content-Type: text/plain;charset=UTF-8
Content-Length: *
Origin: http://www.example.com
Sec-Fetch-Mode: no-cors

{"left":true}`, `HTTP/1.1 204 No Content
Date: Thu, 24 Dec 2026 08:00:00 GMT`},
	{"a preflight", `OPTIONS /api/orders HTTP/1.1
Host: www.example.com
Accept: */*
Access-Control-Request-Method: PUT
Access-Control-Request-Headers: authorization,content-type
Origin: https://app.example.net
Sec-Fetch-Mode: cors`, `HTTP/1.1 204 No Content
Date: Thu, 24 Dec 2026 08:00:00 GMT
Access-Control-Allow-Origin: https://app.example.net
Access-Control-Allow-Methods: GET,PUT
Access-Control-Allow-Headers: authorization,content-type
Access-Control-Max-Age: 600
Vary: Origin`},
	{"a preflight that is refused", `OPTIONS /api/orders HTTP/1.1
Host: www.example.com
Access-Control-Request-Method: DELETE
Origin: https://other.example.net`, `HTTP/1.1 403 Forbidden
Date: Thu, 24 Dec 2026 08:00:00 GMT
Content-Length: 0`},
	{"a preflight for a private network", `OPTIONS /printer HTTP/1.1
Host: www.example.com
Access-Control-Request-Method: GET
Access-Control-Request-Private-Network: true
Origin: https://app.example.net`, `HTTP/1.1 204 No Content
Date: Thu, 24 Dec 2026 08:00:00 GMT
Access-Control-Allow-Origin: *
Access-Control-Allow-Private-Network: true`},
	{"fetch from another site with cookies", `GET /api/me HTTP/1.1
Host: www.example.com
Origin: https://app.example.net
Cookie: sid=1
Sec-Fetch-Site: same-site
Sec-Fetch-Mode: cors`, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Access-Control-Allow-Origin: https://app.example.net
Access-Control-Allow-Credentials: true
Access-Control-Expose-Headers: X-Total, ETag
Vary: Origin
X-Total: 17
Content-Type: application/json
Content-Length: *

{"name":"joe"}`},
	{"fetch from another site that the server does not know", `GET /api/me HTTP/1.1
Host: www.example.com
Origin: https://app.example.net`, ""},
	{"fetch from a file", `GET /api/me HTTP/1.1
Host: www.example.com
Origin: null`, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Access-Control-Allow-Origin: null
Content-Length: *

{}`},
	{"a font for another site", `GET /font.woff2 HTTP/1.1
Host: www.example.com
Origin: https://app.example.net
Sec-Fetch-Dest: font`, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Access-Control-Allow-Origin: *
Cross-Origin-Resource-Policy: cross-origin
Content-Type: font/woff2
Content-Length: *

wOF2`},
	{"a video begins", `GET /film.mp4 HTTP/1.1
Host: www.example.com
Accept-Encoding: identity;q=1, *;q=0
Range: bytes=0-
Sec-Fetch-Dest: video`, `HTTP/1.1 206 Partial Content
Date: Thu, 24 Dec 2026 08:00:00 GMT
Accept-Ranges: bytes
Content-Range: bytes 0-9/10
Content-Type: video/mp4
Content-Length: *

0123456789`},
	{"a video is wound forward", `GET /film.mp4 HTTP/1.1
Host: www.example.com
Range: bytes=7-8
If-Range: "v1"`, `HTTP/1.1 206 Partial Content
Date: Thu, 24 Dec 2026 08:00:00 GMT
Content-Range: bytes 7-8/10
ETag: "v1"
Content-Length: *

78`},
	{"several ranges of a document", `GET /big.pdf HTTP/1.1
Host: www.example.com
Range: bytes=0-1, 4-5`, `HTTP/1.1 206 Partial Content
Date: Thu, 24 Dec 2026 08:00:00 GMT
Content-Type: multipart/byteranges; boundary=THIS
Content-Length: *

--THIS
Content-Range: bytes 0-1/6

ab
--THIS
Content-Range: bytes 4-5/6

ef
--THIS--
`},
	{"a range behind the end", `GET /film.mp4 HTTP/1.1
Host: www.example.com
Range: bytes=99-`, `HTTP/1.1 416 Range Not Satisfiable
Date: Thu, 24 Dec 2026 08:00:00 GMT
Content-Range: bytes */10
Content-Length: 0`},
	{"a picture that has not changed", `GET /logo.png HTTP/1.1
Host: www.example.com
If-None-Match: W/"33a64df5", "other"
If-Modified-Since: Wed, 21 Oct 2026 07:28:00 GMT`, `HTTP/1.1 304 Not Modified
Date: Thu, 24 Dec 2026 08:00:00 GMT
ETag: W/"33a64df5"
Cache-Control: public, max-age=604800, immutable
Expires: Thu, 31 Dec 2026 08:00:00 GMT`},
	{"304 with the length of what it stands for", `GET /logo.png HTTP/1.1
Host: www.example.com
If-None-Match: "1"`, `HTTP/1.1 304 Not Modified
Date: Thu, 24 Dec 2026 08:00:00 GMT
ETag: "1"
Content-Length: 4711`},
	{"cookies of 8 kB", "GET / HTTP/1.1\nHost: www.example.com\nCookie: a=" + strings.Repeat("0123456789abcdef", 512) + "; b=2", ""},
	{"cookies with odd values", `GET / HTTP/1.1
Host: www.example.com
Cookie: q="a b"; j={"a":1,"b":[2]}; empty=; noequals; ü=ö; a=1; a=2`, ""},
	{"several lines of cookies", `GET / HTTP/1.1
Host: www.example.com
Cookie: a=1
Cookie: b=2`, ""},
	{"a search in UTF-8, escaped", `GET /search/Z%C3%BCrich?q=%E2%98%80+%2B&x=%zz HTTP/1.1
Host: www.example.com`, ""},
	{"a search in raw UTF-8", `GET /suche/Zürich?q=☀ HTTP/1.1
Host: www.example.com`, ""},
	{"braces, bars and carets in a path", `GET /a/{id}|b^c HTTP/1.1
Host: www.example.com`, ""},
	{"JSON in a query", `GET /rows?filter={"a":[1,2],"b":"x|y"}&sort=-c HTTP/1.1
Host: www.example.com`, ""},
	{"a query with ; and brackets", `GET /rows?ids[]=1&ids[]=2;x=%5B3%5D&&=&a HTTP/1.1
Host: www.example.com`, ""},
	{"a question mark without a query", `GET /page? HTTP/1.1
Host: www.example.com`, ""},
	{"several question marks", `GET /go?to=/other?a=b?c HTTP/1.1
Host: www.example.com`, ""},
	{"quotes and backslashes in a query", `GET /find?q="a\b"&r='c'&s=<d>&t=` + "`e`" + ` HTTP/1.1
Host: www.example.com`, ""},
	{"a download with a name in UTF-8", `GET /report HTTP/1.1
Host: www.example.com`, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Content-Disposition: attachment; filename="Z?rich.pdf"; filename*=UTF-8''Z%C3%BCrich.pdf
X-Name: Zürich
Content-Length: *

%PDF`},
	{"a page that was compressed", `GET /app.js HTTP/1.1
Host: www.example.com
Accept-Encoding: br`, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Encoding: br\nVary: Accept-Encoding\nContent-Length: *\n\n\x0b\x02\x80hello\x03"},
	{"a cross-site redirect", `GET /login/google HTTP/1.1
Host: www.example.com`, `HTTP/1.1 303 See Other
Date: Thu, 24 Dec 2026 08:00:00 GMT
Location: https://accounts.example.org/auth?redirect_uri=http%3A%2F%2Fwww.example.com%2Fback&state={x}
Content-Length: 0`},
	{"a relative redirect", `GET /old/page HTTP/1.1
Host: www.example.com`, `HTTP/1.1 301 Moved Permanently
Date: Thu, 24 Dec 2026 08:00:00 GMT
Location: ../new/page?a=b#part
Content-Length: 0`},
	{"a redirect to the public address", `GET /old HTTP/1.1
Host: www.example.com`, `HTTP/1.1 308 Permanent Redirect
Date: Thu, 24 Dec 2026 08:00:00 GMT
Location: http://www.example.com/new
Content-Length: 0`},
	{"a report of a broken policy", `POST /csp HTTP/1.1
Host: www.example.com
Content-Type: application/csp-report
Content-Length: *

{"csp-report":{}}`, "HTTP/1.1 204 No Content\nDate: Thu, 24 Dec 2026 08:00:00 GMT"},
	{"a speculative load", `GET /next HTTP/1.1
Host: www.example.com
Sec-Purpose: prefetch;prerender
Purpose: prefetch`, ""},
	{"a service worker's script", `GET /sw.js HTTP/1.1
Host: www.example.com
Service-Worker: script`, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Service-Worker-Allowed: /
Content-Type: text/javascript
Content-Length: *

self.x=1`},
	{"a site's data is cleared", `POST /logout HTTP/1.1
Host: www.example.com
Content-Length: 0`, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Clear-Site-Data: "cache", "cookies"
Content-Length: 0`},
}
