package accessmodel

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/testutil/cost"
)

// A Request is what a client sends on the wire.
type Request struct {
	Client    Client
	Carrier   Carrier
	Mutations []Mutation // that have made it from an ordinary request

	Version   Version
	Method    string
	Authority string // of a target in absolute form; "" for origin form
	Host      string // "" for none
	Target    string // path and query
	Header    Header // without Host and framing
	Body      string
	IsChunked bool   // in HTTP/2, it has no content-length
	Inner     string // the request inside an extended handshake
}

// A Carrier is the protocol that a request speaks before it is mutated.
type Carrier string

// The carriers.
const (
	PlainHTTP          Carrier = "HTTP"
	EventStream        Carrier = "event stream"
	WebSocket          Carrier = "WebSocket"
	ResumableWebSocket Carrier = "resumable WebSocket"
	ExtendedHandshake  Carrier = "extended handshake"
	EmulatedWebSocket  Carrier = "emulated WebSocket"
)

// A Version is one of HTTP.
type Version string

// The versions.
const (
	HTTP10 Version = "HTTP/1.0"
	HTTP11 Version = "HTTP/1.1"
	HTTP2  Version = "HTTP/2"
)

// Path returns the target without its query.
func (r *Request) Path() string { return pathOf(r.Target) }

// Has reports whether r has all of the mutations.
func (r *Request) Has(mutations ...Mutation) bool {
	return !slices.ContainsFunc(mutations, func(m Mutation) bool { return !slices.Contains(r.Mutations, m) })
}

// String returns the request as HTTP/1 would carry it, and who sends it.
func (r *Request) String() string {
	return fmt.Sprintf("%q%s from %+v, %s with %q", r.http1(""), when(r.Inner != "", fmt.Sprintf(" and then %q", r.Inner)), r.Client, r.Carrier, r.Mutations)
}

func pathOf(target string) string {
	path, _, _ := strings.Cut(target, "?")
	return path
}

func queryOf(target string) string { return target[len(pathOf(target)):] }

// A draft is a request that is being generated.
type draft struct {
	*Request
	recipe      *cost.Recipe
	config      *Config
	name, port  string // of the host; port begins with its colon
	path        string
	query       []string
	isEnveloped bool
}

// leaves lie below every stem, also as files.
var leaves = []string{"/x", "/site.css"}

// newRequest aims an ordinary request at one of the accepts, and then mutates it.
func newRequest(o Options, c *Config, r *cost.Recipe) *Request {
	d := newDraft(o, c, pick(r, c.Accepts...), r)
	d.mutate(hostMutations, 0, 0, 0, 0, 1, 1, 2)
	if d.Host = d.name + d.port; r.Intn(5) >= 3 {
		d.Header.add("Origin", d.origin())
	}
	d.mutate(conventionMutations, 0, 0, 0, 1, 1, 2, 3)
	d.mutate(pathMutations, 0, 0, 0, 1, 1, 1, 2, 3)
	d.mutate(headerMutations, 0, 0, 0, 1, 1, 2, 3)
	d.finish()
	return d.Request
}

// newDraft returns an ordinary request for a.
func newDraft(o Options, c *Config, a *Accept, r *cost.Recipe) *draft {
	d := &draft{Request: &Request{Client: newClient(o, c, r), Version: HTTP11, Method: http.MethodGet}, recipe: r, config: c}
	d.Header, d.name, d.port = d.Client.Credentials(), d.nameAt(r.Pick(a.hosts()...)), fmt.Sprint(":", c.Port)
	d.carry(a)
	return d
}

// nameAt chooses a name that an accept's host matches.
func (d *draft) nameAt(host string) string {
	switch host {
	case AnyHost:
		return d.recipe.Pick("other.test", loopback, "intranet")
	case wildcardHost:
		return d.recipe.Pick("tenant.app.test", "a.b.app.test")
	}
	return host
}

// origin chooses the origin of a page.
func (d *draft) origin() string {
	own := "http://" + d.Host
	neighbor := fmt.Sprintf("http://%s:%d", d.recipe.Pick(namedHosts...), d.config.Port)
	return d.recipe.Pick(own, own, own, friend, friend, "https://evil.example", "https://evil.example", neighbor, "null", "privileged://client:1", "a")
}

// carry chooses a carrier, most often one that a serves, and makes d an ordinary request of it.
func (d *draft) carry(a *Accept) {
	r := d.recipe
	switch {
	case oneIn(r, 6):
		d.Carrier = pick(r, PlainHTTP, EventStream, WebSocket, ResumableWebSocket, ExtendedHandshake, EmulatedWebSocket)
	case a.Kind == WebSocketProxy:
		d.Carrier = pick(r, WebSocket, ExtendedHandshake, EmulatedWebSocket, EmulatedWebSocket)
	case a.Kind == EventProxy:
		d.Carrier = EventStream
	case a.Kind == GraceProxy:
		d.Carrier = pick(r, PlainHTTP, EventStream, ResumableWebSocket)
	default:
		d.Carrier = pick(r, PlainHTTP, PlainHTTP, PlainHTTP, PlainHTTP, WebSocket)
	}
	if d.path = a.Path; oneIn(r, 3) == (a.Kind == WebSocketProxy || a.Kind == EventProxy) {
		d.path = a.stem() + r.Pick(leaves...)
	}
	if oneIn(r, 6) {
		d.query = append(d.query, "q=1")
	}
	switch d.Carrier {
	case PlainHTTP:
		d.askForPage()
	case EventStream:
		d.Header.add("Accept", "text/event-stream")
	case EmulatedWebSocket:
		d.askForEmulation()
	default:
		d.askForUpgrade()
		return // the gateway offers no WebSockets over HTTP/2
	}
	if oneIn(r, 4) {
		d.Version = HTTP2
	}
}

func (d *draft) askForPage() {
	r := d.recipe
	switch d.Method = r.Pick("GET", "GET", "GET", "GET", "HEAD", "POST", "POST", "PUT", "DELETE", "OPTIONS"); d.Method {
	case http.MethodPost, http.MethodPut:
		d.Body, d.IsChunked = strings.Repeat("b", pick(r, maxBody, maxBody+1)), oneIn(r, 3)
	case http.MethodOptions:
		d.Header.add("Access-Control-Request-Method", "DELETE")
	}
}

var handshakeHeader = Header{
	{"Connection", "Upgrade"}, {"Upgrade", "websocket"}, {"Sec-WebSocket-Version", "13"}, {"Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZQ=="},
}

func (d *draft) askForUpgrade() {
	d.Header = append(d.Header, handshakeHeader...)
	switch d.Carrier {
	case ResumableWebSocket:
		d.Header.add("Kz-Session", "k3v9")
	case ExtendedHandshake:
		d.Header.add("Sec-WebSocket-Protocol", extendedProtocol)
		if d.recipe.Bool() {
			d.query = append(d.query, ".kl=Y")
		}
	}
}

// askForEmulation makes d a create request (protocol.md §6.3). Browsers send it as a GET, without headers of their own.
func (d *draft) askForEmulation() {
	d.path = strings.TrimSuffix(d.path, "/") + "/;e/" + d.recipe.Pick("cbm", "cb", "ctem")
	if oneIn(d.recipe, 3) {
		d.Method, d.Body = http.MethodPost, ">|<"
		d.Header.add("X-WebSocket-Version", "wseb-1.0")
	}
}

// finish puts the parts of d together.
func (d *draft) finish() {
	if d.Target = d.path; len(d.query) > 0 {
		d.Target += "?" + strings.Join(d.query, "&")
	}
	if d.Carrier == ExtendedHandshake {
		d.Inner = "GET " + d.path + " HTTP/1.1\r\n" + d.innerHeader().String() + "\r\n"
	}
	if d.isEnveloped {
		d.wrapInEnvelope()
	}
	if d.config.BehindProxy { // last, as a proxy appends it
		d.Header.add("X-Forwarded-For", d.Client.Address)
	}
}

// innerHeader returns the lines that a client repeats in an envelope or an extended handshake.
func (d *draft) innerHeader() (inner Header) {
	for _, name := range []string{"Authorization", "Remote_User", "Remote.User", "X_Forwarded_Host"} {
		for _, value := range d.Header.Values(name) {
			inner.add(name, value)
		}
	}
	return inner
}
