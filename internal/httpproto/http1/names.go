package http1

import "cmp"

// Agent is the User-Agent of our own requests, and of those whose client sent none.
const Agent = "kzfast"

// standard are the header names that net/http writes in other letters than their standards, by
// its spelling.
var standard = map[string]string{
	"A-Im": "A-IM", "Alpn": "ALPN", "Cdn-Cache-Control": "CDN-Cache-Control", "Cdn-Loop": "CDN-Loop",
	"Content-Id": "Content-ID", "Content-Md5": "Content-MD5", "Dav": "DAV", "Dnt": "DNT", "Dpop": "DPoP",
	"Dpop-Nonce": "DPoP-Nonce", "Etag": "ETag", "Http2-Settings": "HTTP2-Settings", "Im": "IM",
	"Mime-Version": "MIME-Version", "Nel": "NEL", "P3p": "P3P", "Slug": "SLUG", "Soapaction": "SOAPAction",
	"Sourcemap": "SourceMap", "Tcn": "TCN", "Te": "TE", "Ttl": "TTL", "Sec-Ch-Ua": "Sec-CH-UA",
	"Sec-Ch-Ua-Mobile": "Sec-CH-UA-Mobile", "Sec-Ch-Ua-Platform": "Sec-CH-UA-Platform", "Sec-Gpc": "Sec-GPC",
	"Sec-Websocket-Accept": "Sec-WebSocket-Accept", "Sec-Websocket-Extensions": "Sec-WebSocket-Extensions",
	"Sec-Websocket-Key": "Sec-WebSocket-Key", "Sec-Websocket-Protocol": "Sec-WebSocket-Protocol",
	"Sec-Websocket-Version": "Sec-WebSocket-Version", "Www-Authenticate": "WWW-Authenticate",
	"X-Correlation-Id": "X-Correlation-ID", "X-Csrf-Token": "X-CSRF-Token",
	"X-Dns-Prefetch-Control": "X-DNS-Prefetch-Control", "X-Http-Method-Override": "X-HTTP-Method-Override",
	"X-Real-Ip": "X-Real-IP", "X-Request-Id": "X-Request-ID", "X-Ua-Compatible": "X-UA-Compatible",
	"X-Websocket-Extensions": "X-WebSocket-Extensions", "X-Websocket-Protocol": "X-WebSocket-Protocol",
	"X-Websocket-Version": "X-WebSocket-Version", "X-Xss-Protection": "X-XSS-Protection",
}

// Spelling returns a header name of net/http in the letters that its standard uses.
func Spelling(canonical string) string { return cmp.Or(standard[canonical], canonical) }
