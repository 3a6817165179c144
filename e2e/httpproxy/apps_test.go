//go:build linux

package httpproxy

var appPassages = []passage{
	{"OkHttp", `POST /v2/orders HTTP/1.1
Authorization: Bearer eyJhbGciOiJFUzI1NiJ9.e30.c2ln
Content-Type: application/json; charset=utf-8
Content-Length: *
Host: www.example.com
Connection: Keep-Alive
Accept-Encoding: gzip
User-Agent: okhttp/5.3.0

{"item":1}`, ""},
	{"OkHttp revalidates", `GET /v2/config HTTP/1.1
Host: www.example.com
Connection: Keep-Alive
Accept-Encoding: gzip
If-None-Match: "c1"
User-Agent: okhttp/5.3.0`, "HTTP/1.1 304 Not Modified\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nETag: \"c1\""},
	{"NSURLSession", `GET /v2/feed?since=2026-12-24T08:00:00+01:00 HTTP/1.1
Host: www.example.com
Accept: */*
Accept-Language: de-CH,de;q=0.9
Connection: keep-alive
Accept-Encoding: gzip, deflate
User-Agent: Shop/412 CFNetwork/3860.100.1 Darwin/25.0.0`, ""},
	{"NSURLSession uploads in the background", `PUT /v2/photos/1 HTTP/1.1
Host: www.example.com
Content-Type: image/heic
Upload-Draft-Interop-Version: 6
Upload-Complete: ?1
Content-Length: *

heic`, `HTTP/1.1 201 Created
Date: Thu, 24 Dec 2026 08:00:00 GMT
Upload-Offset: 4
Content-Length: 0`},
	{"Dart", `POST /v2/login HTTP/1.1
user-agent: Dart/3.10 (dart:io)
content-type: application/json
accept-encoding: gzip
content-length: *
host: www.example.com

{"user":"joe"}`, ""},
	{"a mobile network may not transform", `GET /film.m3u8 HTTP/1.1
Host: www.example.com
Cache-Control: no-transform`, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Cache-Control: no-transform, public
Content-Type: application/vnd.apple.mpegurl
Content-Length: *

#EXTM3U`},
	{"React Native", `POST /v2/photos HTTP/1.1
Host: www.example.com
content-type: multipart/form-data; boundary=8a3-x
Transfer-Encoding: chunked
Connection: Keep-Alive
User-Agent: okhttp/4.12.0

7
--8a3-x
2


9
--8a3-x--
0

`, ""},
	{"an app of Capacitor", `GET /api HTTP/1.1
Host: www.example.com
Origin: capacitor://localhost`, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Access-Control-Allow-Origin: capacitor://localhost
Content-Length: *

{}`},
	{"an app of Electron", `GET /api HTTP/1.1
Host: www.example.com
Origin: file://`, ""},
	{"a browser extension", `POST /api HTTP/1.1
Host: www.example.com
Origin: chrome-extension://aapbdbdomjkkjkaonfhkkikfgjllcleb
Content-Length: *

x`, ""},
	{"a push is subscribed", `POST /push HTTP/1.1
Host: www.example.com
TTL: 60
Urgency: high
Topic: upd
Content-Encoding: aes128gcm
Content-Length: *

xx`, "HTTP/1.1 201 Created\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nLocation: /push/JzLQ3raZJfFBR0aqvOMsLrt54w4rJUsV\nContent-Length: 0"},
	{"GraphQL", `POST /graphql HTTP/1.1
Host: www.example.com
Content-Type: application/json
Accept: application/graphql-response+json, application/json;q=0.9
Content-Length: *

{"query":"query($id:ID!){user(id:$id){name}}","variables":{"id":"1"},"extensions":{"persistedQuery":{"version":1}}}`, ""},
	{"GraphQL by GET", `GET /graphql?query={user(id:1){name,friends(first:2){name}}} HTTP/1.1
Host: www.example.com
Apollo-Require-Preflight: true`, ""},
	{"GraphQL answers in parts", `POST /graphql HTTP/1.1
Host: www.example.com
Accept: multipart/mixed;deferSpec=20220824, application/json
Content-Type: application/json
Content-Length: *

{"query":"{a ...@defer{b}}"}`, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Content-Type: multipart/mixed; boundary="-"; deferSpec=20220824
Transfer-Encoding: chunked

a
--- a: 1

{seen}7
--- b: 
0

`},
	{"gRPC-Web", "POST /shop.Orders/List HTTP/1.1\nHost: www.example.com\nContent-Type: application/grpc-web+proto\nX-Grpc-Web: 1\nX-User-Agent: grpc-web-javascript/0.1\nGrpc-Timeout: 1S\nContent-Length: *\n\n\x00\x00\x00\x00\x02\x08\x01",
		"HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Type: application/grpc-web+proto\nGrpc-Accept-Encoding: identity,gzip\nContent-Length: *\n\n\x00\x00\x00\x00\x02\x08\x02\x80\x00\x00\x00\x0fgrpc-status:0\x0d"},
	{"Connect", "POST /shop.Orders/List HTTP/1.1\nHost: www.example.com\nContent-Type: application/connect+json\nConnect-Protocol-Version: 1\nConnect-Timeout-Ms: 1000\nContent-Length: *\n\n\x00\x00\x00\x00\x02{}", ""},
	{"npm asks for a package of a scope", `GET /@scope%2fpackage HTTP/1.1
user-agent: npm/11.6.2 node/v24.11.0 linux x64 workspaces/false
npm-command: install
accept: application/vnd.npm.install-v1+json; q=1.0, application/json; q=0.8, */*
accept-encoding: gzip,deflate
Host: www.example.com
Connection: keep-alive`, ""},
	{"npm fetches a package", `GET /@scope/package/-/package-1.0.0-beta.1+2.tgz HTTP/1.1
Host: www.example.com`, ""},
	{"RabbitMQ's default virtual host", `GET /api/queues/%2F/orders HTTP/1.1
Host: www.example.com
Authorization: Basic Z3Vlc3Q6Z3Vlc3Q=`, ""},
	{"RabbitMQ is told to publish", `POST /api/exchanges/%2f/amq.default/publish HTTP/1.1
Host: www.example.com
Content-Type: application/json
Content-Length: *

{"routing_key":"a","payload":"x","payload_encoding":"string","properties":{}}`, ""},
	{"GitLab's project by its path", `GET /api/v4/projects/group%2Fsub%2Fproject/repository/files/src%2Fmain.go/raw?ref=feature%2Fx HTTP/1.1
Host: www.example.com
PRIVATE-TOKEN: glpat-x`, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
X-Gitlab-Blob-Id: 79f7bbd25901e8334750839545a9bd021f0e4c83
RateLimit-Remaining: 1999
Link: <http://www.example.com/api/v4/projects?page=2>; rel="next"
Content-Length: *

package main`},
	{"Jenkins' job in a folder", `POST /job/team/job/a%2Fb/build?delay=0sec HTTP/1.1
Host: www.example.com
Jenkins-Crumb: 1
Content-Length: 0`, "HTTP/1.1 201 Created\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nLocation: http://www.example.com/queue/item/7/\nContent-Length: 0"},
	{"IIIF's picture by its URI", `GET /iiif/https://example.com/a.jpg/full/max/0/default.jpg HTTP/1.1
Host: www.example.com`, ""},
	{"IIIF's picture by its escaped URI", `GET /iiif/2/https%3A%2F%2Fexample.com%2Fa.jpg/pct:10,10,80,80/!400,400/0/default.jpg HTTP/1.1
Host: www.example.com`, ""},
	{"an archive's page by its URI", `GET /web/20261224080000/http://example.com/?a=b HTTP/1.1
Host: www.example.com`, ""},
	{"an image proxy", `GET /unsafe/fit-in/300x200/filters:quality(80):format(webp)/example.com%2Fa%20b.png HTTP/1.1
Host: www.example.com`, ""},
	{"a matrix parameter", `GET /cars;color=red;year=2026/wheels HTTP/1.1
Host: www.example.com`, ""},
	{"a Java session in the path", `GET /shop/cart;jsessionid=1A530637289A03B07199A44E8D531427?x=1 HTTP/1.1
Host: www.example.com`, ""},
	{"OData", `GET /odata/Orders(17)/Lines?$filter=Price%20gt%205&$expand=Item($select=Name) HTTP/1.1
Host: www.example.com
OData-MaxVersion: 4.0
Prefer: odata.maxpagesize=50,return=minimal`, "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nOData-Version: 4.0\nPreference-Applied: odata.maxpagesize=50\nContent-Length: *\n\n{}"},
	{"a method of a resource", `POST /v1/projects/p/topics/t:publish HTTP/1.1
Host: www.example.com
X-Goog-User-Project: p
Content-Length: *

{}`, ""},
	{"Elasticsearch's bulk", `POST /_bulk?refresh=wait_for HTTP/1.1
Host: www.example.com
Content-Type: application/x-ndjson
Content-Length: *

{"index":{"_index":"a"}}
{"b":1}
`, ""},
	{"Elasticsearch's name with a date", `GET /%3Clogstash-%7Bnow%2Fd%7D%3E/_search HTTP/1.1
Host: www.example.com`, ""},
	{"CouchDB's view", `GET /db/_design/a/_view/b?startkey=["x",1]&endkey=["x",{}]&include_docs=true HTTP/1.1
Host: www.example.com`, ""},
	{"CouchDB's document with a slash", `PUT /db/a%2Fb%2Bc HTTP/1.1
Host: www.example.com
If-Match: "1-x"
Content-Length: *

{}`, ""},
	{"Grafana's query", `GET /api/ds/query?expr=rate(http_requests_total{job="api",code=~"5.."}[5m]) HTTP/1.1
Host: www.example.com
X-Grafana-Org-Id: 1`, ""},
	{"Prometheus writes", "POST /api/v1/write HTTP/1.1\nHost: www.example.com\nContent-Encoding: snappy\nContent-Type: application/x-protobuf\nUser-Agent: Prometheus/3.7.3\nX-Prometheus-Remote-Write-Version: 0.1.0\nContent-Length: *\n\n\x02\x04ab", "HTTP/1.1 204 No Content\nDate: Thu, 24 Dec 2026 08:00:00 GMT"},
	{"Docker asks for a layer", `HEAD /v2/library/alpine/manifests/sha256:c5b1261d6d3e43071626931fc004f70149baeba2c8ec672bd4f27761f8e1ad6b HTTP/1.1
Host: www.example.com
Accept: application/vnd.oci.image.index.v1+json
Accept: application/vnd.docker.distribution.manifest.v2+json`, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Docker-Content-Digest: sha256:c5b1261d6d3e43071626931fc004f70149baeba2c8ec672bd4f27761f8e1ad6b
Docker-Distribution-Api-Version: registry/2.0
Content-Length: 1638`},
	{"Docker pushes a layer", `PATCH /v2/app/blobs/uploads/1?_state=x HTTP/1.1
Host: www.example.com
Content-Range: 0-3
Content-Type: application/octet-stream
Content-Length: *

data`, `HTTP/1.1 202 Accepted
Date: Thu, 24 Dec 2026 08:00:00 GMT
Location: /v2/app/blobs/uploads/1?_state=y
Range: 0-3
Docker-Upload-Uuid: 1
Content-Length: 0`},
	{"Go's module proxy", `GET /github.com/!burnt!sushi/toml/@v/v1.5.0.info HTTP/1.1
Host: www.example.com`, ""},
	{"Maven", `PUT /repository/com/example/app/1.0/app-1.0.jar HTTP/1.1
Host: www.example.com
Expect: 100-continue
Content-Length: *

{answer}PK`, goOn},
	{"a tus upload", `POST /files HTTP/1.1
Host: www.example.com
Tus-Resumable: 1.0.0
Upload-Length: 100
Upload-Metadata: filename d29ybGQ=,is_confidential
Content-Length: 0`, `HTTP/1.1 201 Created
Date: Thu, 24 Dec 2026 08:00:00 GMT
Location: http://www.example.com/files/24e533e02ec3bc40c387f1a0e460e216
Tus-Resumable: 1.0.0
Content-Length: 0`},
	{"a webhook is signed", `POST /hooks/pay HTTP/1.1
Host: www.example.com
Content-Type: application/json
Stripe-Signature: t=1492774577,v1=5257a869e7ecebeda32affa62cdca3fa51cad7e77a0e56ff536d0ce8e108d8bd
X-Hub-Signature-256: sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17
Content-Length: *

{"a" : 1 }
`, ""},
	{"SOAP", `POST /service HTTP/1.1
Host: www.example.com
Content-Type: text/xml; charset=utf-8
SOAPAction: "urn:orders#list"
Content-Length: *

<?xml version="1.0"?><e:Envelope xmlns:e="http://schemas.xmlsoap.org/soap/envelope/"/>`, "HTTP/1.1 500 Internal Server Error\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Type: text/xml\nContent-Length: *\n\n<Fault/>"},
	{"traces", `GET /api HTTP/1.1
Host: www.example.com
traceparent: 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01
tracestate: congo=t61rcWkgMzE
baggage: user=1,%C3%BC=2
b3: 80f198ee56343ba864fe8b2a57d3eff7-e457b5a2e4d86bd1-1`, ""},
	{"an idempotent payment", `POST /pay HTTP/1.1
Host: www.example.com
Idempotency-Key: "8e03978e-40d5-43e8-bc93-6894a57f9324"
Content-Length: *

{}`, ""},
	{"a header with underscores", `GET /cgi HTTP/1.1
Host: www.example.com
X_API_KEY: 1`, ""},
}
