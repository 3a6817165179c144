//go:build linux

package httpproxy

var storagePassages = []passage{
	{"S3 puts an object", `PUT /bucket/a/b.txt HTTP/1.1
Host: www.example.com
Accept-Encoding: identity
User-Agent: aws-cli/2.31.0 md/Botocore#2.31.0
Content-MD5: XrY7u+Ae7tCTyyK7j1rNww==
Expect: 100-continue
X-Amz-Date: 20261224T080000Z
X-Amz-Content-SHA256: b94d27b9934d3e08a52e52d7da7dabfac484efe37a5380ee9088f7ace2efcde9
Authorization: AWS4-HMAC-SHA256 Credential=AKIA/20261224/us-east-1/s3/aws4_request, SignedHeaders=content-md5;host;x-amz-content-sha256;x-amz-date, Signature=fe5f80
Content-Length: *

{answer}hello world`, "HTTP/1.1 100 Continue\n\nHTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nx-amz-request-id: 1\nETag: \"5eb63bbbe01eeed093cb22bb8f5acdc3\"\nContent-Length: 0"},
	{"S3 has a key with an escaped slash", `GET /bucket/a%2Fb HTTP/1.1
Host: www.example.com`, ""},
	{"S3 has a key with two slashes", `GET /bucket//a//b HTTP/1.1
Host: www.example.com`, ""},
	{"S3 has a key with + and =", `GET /bucket/year=2026/a+b%2Bc%3Dd HTTP/1.1
Host: www.example.com`, ""},
	{"S3 has a key with a blank, & and @", `GET /bucket/my%20file%20%26%20more%40home,v1.txt HTTP/1.1
Host: www.example.com`, ""},
	{"S3 has a key with dots", `GET /bucket/.hidden/a..b/...c HTTP/1.1
Host: www.example.com`, ""},
	{"S3 has a key that ends with a slash", `PUT /bucket/folder/ HTTP/1.1
Host: www.example.com
Content-Length: 0`, ""},
	{"S3 signs a link", `GET /bucket/a?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=AKIA%2F20261224%2Fus-east-1%2Fs3%2Faws4_request&X-Amz-Expires=900&X-Amz-SignedHeaders=host&X-Amz-Signature=f0e8 HTTP/1.1
Host: www.example.com`, ""},
	{"S3 lists", `GET /bucket?list-type=2&delimiter=%2F&prefix=a%2F&continuation-token=1ueGcxLPRx1Tr%2FXYExHnhbYLgveDs2J%2Fwm36Hy4vbOwM%3D HTTP/1.1
Host: www.example.com`, ""},
	{"S3 has a query without a value", `GET /bucket?uploads HTTP/1.1
Host: www.example.com`, ""},
	{"S3 puts in signed chunks", `PUT /bucket/a HTTP/1.1
Host: www.example.com
Content-Encoding: aws-chunked
X-Amz-Content-SHA256: STREAMING-AWS4-HMAC-SHA256-PAYLOAD
X-Amz-Decoded-Content-Length: 5
Content-Length: *

5;chunk-signature=ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648
hello
0;chunk-signature=b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9

`, ""},
	{"S3 puts with a checksum behind", `PUT /bucket/a HTTP/1.1
Host: www.example.com
Content-Encoding: aws-chunked
Transfer-Encoding: chunked
X-Amz-Content-SHA256: STREAMING-UNSIGNED-PAYLOAD-TRAILER
X-Amz-Trailer: x-amz-checksum-crc32
X-Amz-Decoded-Content-Length: 5

a
5
hello

24
0
x-amz-checksum-crc32:NhCmhg==


0

`, ""},
	{"S3 copies", `PUT /bucket/copy HTTP/1.1
Host: www.example.com
x-amz-copy-source: /bucket/a%20b?versionId=1
x-amz-metadata-directive: REPLACE
x-amz-meta-Name: =?UTF-8?B?WsO8cmljaA==?=
Content-Length: 0`, ""},
	{"S3 sends metadata", `HEAD /bucket/a HTTP/1.1
Host: www.example.com`, `HTTP/1.1 200 OK
x-amz-id-2: ef8yU9AS1ed4OpIszj7UDNEHGran
x-amz-request-id: 318BC8BC143432E5
x-amz-version-id: 3HL4kqtJlcpXroDTDmjVBH40Nrjfkd
Date: Thu, 24 Dec 2026 08:00:00 GMT
Last-Modified: Sun, 1 Jan 2006 12:00:00 GMT
ETag: "fba9dede5f27731c9771645a39863328"
Content-Length: 434234
x-amz-meta-name: a
Server: AmazonS3`},
	{"Azure's blob", `PUT /container/a%2Fb?comp=block&blockid=AAAA%3D%3D HTTP/1.1
Host: www.example.com
x-ms-version: 2025-11-05
x-ms-blob-type: BlockBlob
If-None-Match: *
Content-Length: *

block`, "HTTP/1.1 201 Created\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nx-ms-request-server-encrypted: true\nContent-Length: 0"},
	{"Google's object", `GET /storage/v1/b/bucket/o/folder%2Ffile.txt?alt=media HTTP/1.1
Host: www.example.com`, ""},
	{"WebDAV: PROPFIND", `PROPFIND /dav/ HTTP/1.1
Host: www.example.com
Depth: 1
Content-Type: application/xml; charset="utf-8"
Content-Length: *

<?xml version="1.0"?><D:propfind xmlns:D="DAV:"><D:allprop/></D:propfind>`, `HTTP/1.1 207 Multi-Status
Date: Thu, 24 Dec 2026 08:00:00 GMT
DAV: 1, 2, calendar-access
Content-Type: application/xml; charset="utf-8"
Content-Length: *

<D:multistatus xmlns:D="DAV:"/>`},
	{"WebDAV: PROPFIND without a body", `PROPFIND /dav/a HTTP/1.1
Host: www.example.com
Depth: 0`, ""},
	{"WebDAV: PROPPATCH", `PROPPATCH /dav/a HTTP/1.1
Host: www.example.com
Content-Length: *

<D:propertyupdate xmlns:D="DAV:"/>`, ""},
	{"WebDAV: MKCOL", `MKCOL /dav/new HTTP/1.1
Host: www.example.com`, "HTTP/1.1 201 Created\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Length: 0"},
	{"WebDAV: MOVE", `MOVE /dav/a.txt HTTP/1.1
Host: www.example.com
Destination: http://www.example.com/dav/Z%C3%BCrich.txt
Overwrite: F`, "HTTP/1.1 412 Precondition Failed\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nContent-Length: 0"},
	{"WebDAV: COPY", `COPY /dav/a/ HTTP/1.1
Host: www.example.com
Destination: /dav/b/
Depth: infinity`, ""},
	{"WebDAV: LOCK", `LOCK /dav/a.docx HTTP/1.1
Host: www.example.com
Timeout: Infinite, Second-4100000000
Content-Length: *

<D:lockinfo xmlns:D="DAV:"/>`, `HTTP/1.1 200 OK
Date: Thu, 24 Dec 2026 08:00:00 GMT
Lock-Token: <urn:uuid:e71d4fae-5dec-22d6-fea5-00a0c91e6be4>
Content-Length: 0`},
	{"WebDAV: UNLOCK", `UNLOCK /dav/a.docx HTTP/1.1
Host: www.example.com
Lock-Token: <urn:uuid:e71d4fae-5dec-22d6-fea5-00a0c91e6be4>`, "HTTP/1.1 204 No Content\nDate: Thu, 24 Dec 2026 08:00:00 GMT"},
	{"WebDAV: PUT under a lock", `PUT /dav/a.docx HTTP/1.1
Host: www.example.com
If: <http://www.example.com/dav/a.docx> (<urn:uuid:e71d4fae-5dec-22d6-fea5-00a0c91e6be4> ["etag"])
Translate: f
Content-Length: *

doc`, ""},
	{"WebDAV: SEARCH", `SEARCH /dav/ HTTP/1.1
Host: www.example.com
Content-Length: *

<D:searchrequest xmlns:D="DAV:"/>`, ""},
	{"Nextcloud uploads a piece", `PUT /remote.php/dav/uploads/joe/web-file-upload-1/00001 HTTP/1.1
Host: www.example.com
OC-Total-Length: 10
OC-Chunked: 1
X-OC-Mtime: 1766563200
Content-Length: *

piece`, "HTTP/1.1 201 Created\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nOC-ETag: \"1\"\nX-OC-MTime: accepted\nContent-Length: 0"},
	{"CalDAV: REPORT", `REPORT /cal/joe/ HTTP/1.1
Host: www.example.com
Depth: 1
Prefer: return-minimal
Brief: t
Content-Length: *

<C:calendar-query xmlns:C="urn:ietf:params:xml:ns:caldav"/>`, ""},
	{"CalDAV: MKCALENDAR", `MKCALENDAR /cal/joe/new/ HTTP/1.1
Host: www.example.com
Content-Length: 0`, ""},
	{"CalDAV is looked for", `PROPFIND /.well-known/caldav HTTP/1.1
Host: www.example.com
Content-Length: 0`, "HTTP/1.1 301 Moved Permanently\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nLocation: /remote.php/dav/\nContent-Length: 0"},
	{"Subversion: CHECKOUT", `CHECKOUT /svn/!svn/vcc/default HTTP/1.1
Host: www.example.com
DAV: http://subversion.tigris.org/xmlns/dav/svn/depth
Content-Length: *

<D:checkout xmlns:D="DAV:"/>`, ""},
	{"Subversion: MERGE", `MERGE /svn/trunk HTTP/1.1
Host: www.example.com
X-SVN-Options: release-locks
Content-Length: *

<D:merge xmlns:D="DAV:"/>`, ""},
}
