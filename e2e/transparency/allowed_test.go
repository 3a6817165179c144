//go:build linux

package transparency

import (
	"regexp"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/e2e/harness/webapp"
)

// allowed lists every difference that the gateway may cause.
var allowed = []allowance{
	// Any reverse proxy names the client, and manages its own connections.
	{webapp.None, keys("backend", ".*", "X-Forwarded-For"), becomes(`127.0.0.1(, 127.0.0.1)?`)},
	{webapp.None, keys("backend", ".*", "X-Real-Ip|X-Forwarded-Server"), adds(`127.0.0.1`)},
	{webapp.None, keys("backend", ".*", "X-Forwarded-Host"), adds(`ap[pi].example.test:PORT`)},
	{webapp.None, keys("backend", ".*", "X-Forwarded-Proto"), func(d difference) bool { return d.gateway == d.route.Scheme() }},
	{webapp.None, keys("backend", ".*", "Forwarded"), adds(`for=127.0.0.1;.*`)},
	{webapp.None, keys("backend", ".*", "Connection"), becomes(``)},

	// The gateway serves the static files, with its own validators, caching and compression.
	{webapp.None, keys("client", "file .*", "Date|Server|Etag|Cache-Control|Vary|Accept-Ranges|Content-Encoding|Content-Length"), becomes(`.*`)},
	{webapp.None, keys("client", "file .*", "Content-Type"), func(d difference) bool { return d.gateway+"; charset=utf-8" == d.direct }},

	// A compressed response is another representation. Bodies are compared after decoding.
	{webapp.Compression, keys("client", ".*", "Content-Encoding"), adds(`gzip`)},
	{webapp.Compression, keys("client", ".*", "Vary"), addsTokens("Accept-Encoding")},
	{webapp.Compression, keys("client", `.*/application.json(\?update)?`, "Content-Length|Accept-Ranges"), becomes(``)},
	{webapp.Compression, keys("client", `.*/application.json(\?update|\?validate)?`, "Etag"), becomes(`W/"v1-kz-gzip"`)},

	// A client that asks for an event stream gets IDs to resume it by.
	{webapp.Grace, keys("client", ".*accepts-events", "body"), differsInEventIDs},
	{webapp.Grace, keys("client", ".*accepts-events", "Cache-Control"), adds(`no-store`)}, // they contain a secret
	{webapp.Grace, keys("client", "EventSource .*", "ids"), func(d difference) bool { return eventID.ReplaceAllString(d.gateway, "") == d.direct }},

	// What kzfast.js says to the gateway ends there. Its fetch can resume only gzip, and its WebSocket only messages
	// that are compressed without a context.
	{webapp.Grace, keys("backend", "POST .*kzfast.*", "Accept-Encoding"), becomes(`gzip`)},
	{webapp.Grace, keys("backend", ".*kzfast.*", "Kz-Session|Kz-Decodes"), becomes(``)},
	{webapp.Grace, keys("backend", ".*kzfast.*", "Sec-Websocket-Extensions"), becomes(`permessage-deflate; server_no_context_takeover; client_no_context_takeover`)},
	{webapp.Grace, keys("client", "our fetch cross-origin", "url"), func(d difference) bool { return webapp.OwnParameters.ReplaceAllString(d.direct, "") == d.gateway }},

	// The gateway applies CORS to the listed origins, and responds to their preflights.
	{webapp.Pages, keys("client", ".*", "Access-Control-Allow-Origin"), adds(`https?://app.example.test:PORT`)},
	{webapp.Pages, keys("client", ".*", "Access-Control-Allow-(Credentials|Headers)"), adds(`.*`)},
	{webapp.Pages, keys("client", ".*", "Vary"), addsTokens("Origin")},
	{webapp.Pages | webapp.Compression, keys("client", ".*", "Vary"), addsTokens("Origin", "Accept-Encoding")},
	{webapp.Pages, keys("backend", "preflight .*", ".*"), becomes(``)},
}

// allowedToLibraries lists how a response may look different to our fetch and Transport than to a standard client. Its keys
// are "PATH | FIELD". Those with grace are the exceptions that docs/reference/streamed-responses.md names.
var allowedToLibraries = []allowance{
	// These differ between any two responses, or describe only the connection, or a hit in a cache.
	{webapp.None, regexp.MustCompile(`header (date|age|x-varnish|set-cookie|connection|keep-alive|transfer-encoding)$`), becomes(`.*`)},
	{webapp.Grace, regexp.MustCompile(`^(cache|varnish) \| repeated header content-length$`), becomes(``)},

	{webapp.Grace, regexp.MustCompile(`(\||^worker \| repeated) header access-control-expose-headers$`), addsTokens("Kz-Key", "Kz-Session", "Kz-Ack")},
	{webapp.Grace, regexp.MustCompile(`(\||^worker \| repeated) header cache-control$`), addsTokens("no-store", "no-transform")},
	{webapp.Grace, regexp.MustCompile(`\| header vary$`), addsTokens("Kz-Decodes")},
	{webapp.Grace, regexp.MustCompile(`\| header content-encoding$`), func(d difference) bool { return d.direct == "gzip" && d.gateway == "" }},
	{webapp.Grace, regexp.MustCompile(`^worker \| repeated header kz-(key|session|ack)$`), adds(`.*`)},
}

// An allowance is a difference that the gateway may cause.
type allowance struct {
	with webapp.Option  // the options that must be on
	key  *regexp.Regexp // see [keys]
	ok   func(difference) bool
}

func (d difference) isCoveredBy(a allowance) bool {
	return d.options&a.with == a.with && a.key.MatchString(d.key) && a.ok(d)
}

// keys matches the keys of a transcript by a regular expression for each part.
func keys(side, step, field string) *regexp.Regexp {
	return regexp.MustCompile(`^(` + side + `) \| (` + step + `) \| (` + field + `)$`)
}

var (
	eventID     = regexp.MustCompile(`kz\.[\w.-]+`)
	eventIDLine = regexp.MustCompile(`(?m)^id: ` + eventID.String() + `\r?\n`)
	commentEnd  = regexp.MustCompile(`(?m)^(:.*\n)\n`)
)

// differsInEventIDs accepts added IDs and, with them, the loss of the blank line after a comment.
func differsInEventIDs(d difference) bool {
	stripped := eventIDLine.ReplaceAllString(d.gateway, "")
	return stripped != d.gateway && commentEnd.ReplaceAllString(stripped, "$1") == commentEnd.ReplaceAllString(d.direct, "$1")
}

// becomes accepts a value that matches pattern.
func becomes(pattern string) func(difference) bool {
	re := regexp.MustCompile(`(?s)^(` + pattern + `)$`)
	return func(d difference) bool { return re.MatchString(d.gateway) }
}

// adds accepts a value that matches pattern, where the direct run has none.
func adds(pattern string) func(difference) bool {
	matches := becomes(pattern)
	return func(d difference) bool { return d.direct == "" && matches(d) }
}

// addsTokens accepts a list that has lost nothing, and has gained nothing but the tokens.
func addsTokens(tokens ...string) func(difference) bool {
	split := func(list string) []string { return strings.Fields(strings.ReplaceAll(list, ",", " ")) }
	within := func(part, whole []string) bool {
		return !slices.ContainsFunc(part, func(s string) bool { return !slices.Contains(whole, s) })
	}
	return func(d difference) bool {
		before, after := split(d.direct), split(d.gateway)
		return within(before, after) && within(after, slices.Concat(before, tokens))
	}
}
