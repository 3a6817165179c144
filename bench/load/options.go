package load

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"strings"
	"time"
)

// A Mode says what the connections do.
type Mode string

// The modes.
const (
	Echo      Mode = "echo"      // messages go and come back
	Idle      Mode = "idle"      // connections are opened and held; memory is measured
	Redirect  Mode = "redirect"  // new connection, upgrade request, 302, close
	Handshake Mode = "handshake" // new connection, upgrade request, 101, close
	Join      Mode = "join"      // new connection, upgrade request, 101, one echo; the last Extra clients stay; in rounds
	Broadcast Mode = "broadcast" // one publisher, all others subscribers
	Hold      Mode = "hold"      // connections are opened and held for Duration
	Stays     Mode = "stay"      // the same while Conns of them talk at Rate; those that end are counted
	Page      Mode = "page"      // one page is asked for again and again
	Browse    Mode = "browse"    // browsers send requests over HTTP/2, in rounds
	Events    Mode = "events"    // browsers receive events over HTTP/2 from a backend at Publish, in rounds
	Datagram  Mode = "datagram"  // UDP datagrams go and come back
	Overload  Mode = "overload"  // as Handshake, but clients arrive at Rate whatever the server does, and give up after Patience

	OpenClose Mode = "open-close" // new connection, upgrade request, 101, one echo, closing handshake, EOF; in rounds
)

// Options describe one run. The zero value of a field means what its comment
// says, except that Mode, URL and Conns are required.
type Options struct {
	Mode   Mode   `json:"mode"`
	URL    string `json:"url"`              // ws://ADDR:PORT/PATH; ADDR is an address, no name, unless there are doors
	Doors  string `json:"doors"`            // ADDR:PORT, with commas: where connections arrive in turn (echo: those of one door talk at a time); empty: at URL
	Host   string `json:"host"`             // Host header; empty: that of URL
	Cert   string `json:"cert"`             // PEM file with the server's certificate; empty: no TLS
	Resume bool   `json:"resume"`           // resume TLS sessions
	Hybrid bool   `json:"hybrid,omitempty"` // offer X25519MLKEM768 before X25519, as browsers do
	Conns  int    `json:"conns"`            // connections, or concurrent slots for redirect and handshake

	Depth   int  `json:"depth"`   // messages in flight per connection; 0 = 1
	Size    int  `json:"size"`    // payload bytes; 0 = 125
	Text    bool `json:"text"`    // send text messages, not binary
	Letter  int  `json:"letter"`  // bytes of each letter: 1 = ASCII, 2 = Cyrillic, 3 = Chinese, 4 = emoji; 0 = 1
	Deflate bool `json:"deflate"` // echo, broadcast: records in JSON, for clients that compress
	Stream  bool `json:"stream"`  // a stream lies in between: message boundaries may change
	Split   bool `json:"split"`   // echo: each write ends inside a frame, so that the server needs a buffer for every message
	Count   int  `json:"count"`   // closed loop of echo or page: responses after which the run ends; 0 = after Duration
	Rate    int  `json:"rate"`    // messages, or connections of redirect and handshake, a second in all, open loop; 0 = closed loop
	Extra   int  `json:"extra"`   // further connections that stay idle (echo, stay, join)
	Flood   int  `json:"flood"`   // strangers that come after a first measured interval and never finish a TLS handshake (open loop)

	Kind  string `json:"kind"`  // echo, idle, hold, stay: "ws" (empty), "wse", or but for echo "sse"; page: "h2" for HTTP/2
	Touch bool   `json:"touch"` // idle, hold, echo in rounds: one echo on each connection first
	Churn int    `json:"churn"` // idle: connections opened and closed while the others are held
	Brief bool   `json:"brief"` // idle: no reading when all are closed

	Publish string `json:"publish"` // broadcast: "ws", or ADDR:PORT on which the server's back end connection is awaited
	Burst   int    `json:"burst"`   // broadcast: messages per write of the publisher; 0 = 1

	Location string `json:"location"` // redirect: what the Location must start with; page: the same, of a 302 in place of the page
	Gzip     bool   `json:"gzip"`     // page: ask for gzip, and accept nothing else
	Page     string `json:"page"`     // page: file with what the server must answer

	Cookie bool `json:"cookie,omitempty"` // redirect: the response must set a cookie
	Queued bool `json:"queued,omitempty"` // redirect or join in rounds: the process PID is stopped while Conns clients connect

	// Total ends a run of echo, redirect, handshake, open-close, broadcast or browse after exactly so many operations, without a warm-up.
	// The processes PID and Backend are stopped outside their turns. With Calm, PID is not, and rests after each event.
	Total   int           `json:"total,omitempty"`
	Backend int           `json:"backend,omitempty"`
	Calm    bool          `json:"calm,omitempty"`
	Spread  time.Duration `json:"spread,omitempty"` // the least time that these operations take

	Browser *Browser `json:"browser,omitempty"` // nil: clients send only the headers that they must

	Warmup   time.Duration `json:"warmup"`             // before the measured interval
	Duration time.Duration `json:"duration"`           // the measured interval; 0 = 5 s
	Settle   time.Duration `json:"settle"`             // idle: wait before each memory reading
	Patience time.Duration `json:"patience,omitempty"` // overload: how long a client waits for its 101
	PID      int           `json:"pid"`                // server, measured with its descendants; 0 = not measured
	Also     int           `json:"also,omitempty"`     // a second process that counts with it, such as the other end of a tunnel

	Ready func() `json:"-"` // stay: called when all connections are open

	// Next, if set, turns a run of echo, page, hold, broadcast, redirect or handshake into rounds on the same connections: one of
	// Warmup, then one of Duration each time it returns true. It gets the result of each.
	Next func(*Result) bool `json:"-"`

	NextBurst func() int `json:"-"` // broadcast: if set, it replaces Burst before each round
}

// waiting is the most clients that wait at once in mode overload.
func (o *Options) waiting() int { return int(o.Patience.Seconds() * float64(o.Rate)) }

// churns reports whether each operation opens and closes a connection.
func (o *Options) churns() bool {
	return o.Mode == Redirect || o.Mode == Handshake || o.Mode == OpenClose
}

// hasRounds reports whether the run can be divided into rounds.
func (o *Options) hasRounds() bool {
	if o.Mode == Echo || o.Mode == Page || o.Mode == Hold {
		return o.Kind == "ws"
	}
	return o.Mode == Join || o.Mode == Datagram || o.Mode == Broadcast || o.Mode == Browse || o.Mode == Events || o.churns() && o.Rate == 0
}

// hasTotal reports whether the run can end after Total operations.
func (o *Options) hasTotal() bool {
	if o.Total < 0 || o.Next != nil || o.Rate != 0 || o.PID <= 0 || o.Backend <= 0 {
		return false
	}
	if o.Mode == Echo {
		return o.Kind == "ws" && !o.Deflate && o.Doors == ""
	}
	return o.churns() || o.Mode == Broadcast || o.Mode == Browse
}

// maxConns is what 16 bits of a message's tag can name; the descriptor limit
// is usually lower.
const maxConns = 1 << 16

// a target is the checked form of Options.URL.
type target struct {
	doors []netip.AddrPort
	host  string
	path  string
}

// door is where connection i arrives.
func (t *target) door(i int) netip.AddrPort { return t.doors[i%len(t.doors)] }

// complete fills in defaults and reports the first fault.
func (o *Options) complete() (target, error) {
	var t target
	u, err := url.Parse(o.URL)
	if err != nil {
		return t, err
	}
	for _, d := range strings.Split(cmp.Or(o.Doors, u.Host), ",") {
		addr, err := netip.ParseAddrPort(d)
		if err != nil || !addr.Addr().Is4() {
			return t, fmt.Errorf("url %q, doors %q: want an IPv4 address and a port, not %q", o.URL, o.Doors, d)
		}
		t.doors = append(t.doors, addr)
	}
	t.host, t.path = u.Host, u.RequestURI()
	if o.Host != "" {
		t.host = o.Host
	}
	for _, d := range []struct {
		at    *int
		value int
	}{{&o.Depth, 1}, {&o.Size, 125}, {&o.Letter, 1}, {&o.Burst, 1}} {
		if *d.at == 0 {
			*d.at = d.value
		}
	}
	if o.Duration == 0 {
		o.Duration = 5 * time.Second
	}
	if o.Publish == "" {
		o.Publish = "ws"
	}
	if o.Kind == "" {
		o.Kind = "ws"
	}
	if secure := u.Scheme == "wss" || u.Scheme == "https"; secure != (o.Cert != "") || o.Resume && !secure {
		return t, fmt.Errorf("url %q, certificate %q: TLS needs both wss and the server's certificate", o.URL, o.Cert)
	}
	switch {
	case o.Conns < 1 || o.Conns+o.Extra > maxConns:
		return t, fmt.Errorf("conns %d and extra %d: want 1 to %d in all", o.Conns, o.Extra, maxConns)
	case o.Mode == Overload && (o.waiting() < 1 || o.waiting() > maxConns):
		return t, fmt.Errorf("rate %d, patience %v: want 1 to %d clients waiting at once", o.Rate, o.Patience, maxConns)
	case o.Next != nil && !o.hasRounds():
		return t, fmt.Errorf("mode %q: rounds need plain WebSockets, pages over HTTP/1.1, or redirects or handshakes without a rate", o.Mode)
	case o.Mode == Join && o.Next == nil, o.Mode == Join && o.Extra < o.Conns:
		return t, fmt.Errorf("mode %q: want rounds, and at least as many extra clients as conns", o.Mode)
	case o.Mode == OpenClose && (o.Next == nil && o.Total == 0 || o.Resume):
		return t, fmt.Errorf("mode %q: want rounds or a total, and no resumed sessions", o.Mode)
	case o.Queued && (o.Mode != Redirect && o.Mode != Join || o.Next == nil || o.PID <= 0):
		return t, fmt.Errorf("mode %q, pid %d: queued clients need the mode redirect or join, rounds and the server's process", o.Mode, o.PID)
	case o.Total != 0 && !o.hasTotal():
		return t, fmt.Errorf("mode %q, total %d: want plain echoes, redirects, handshakes, broadcasts or browsers, no rate, and the processes of server and backend", o.Mode, o.Total)
	case o.Size < tagBytes:
		return t, fmt.Errorf("size %d: a message needs %d bytes for its tag", o.Size, tagBytes)
	case o.Letter < 1 || o.Letter > 4 || (o.Size-tagBytes)%o.Letter != 0:
		return t, fmt.Errorf("letter %d, size %d: want 1 to 4, and behind the tag of %d bytes whole letters", o.Letter, o.Size, tagBytes)
	case o.Flood != 0 && (o.Cert == "" || o.Rate == 0 || o.Flood < 0 || o.Conns+o.Extra+o.Flood > maxConns):
		return t, fmt.Errorf("flood %d: want a number up to %d, TLS and a rate", o.Flood, maxConns-o.Conns-o.Extra)
	case o.Mode == Stays && o.Kind != "ws" && o.Rate > 0:
		return t, fmt.Errorf("kind %q, rate %d: only WebSockets talk", o.Kind, o.Rate)
	case (o.Mode == Browse || o.Mode == Events) && (o.Kind != "h2" || o.Next == nil && o.Total == 0 || len(t.path) > maxBrowserPath):
		return t, fmt.Errorf("mode %q: want the kind h2, rounds or a total, and a path of at most %d bytes", o.Mode, maxBrowserPath)
	case o.Kind == "h2" && (o.Mode != Page && o.Browser == nil || o.Cert == ""):
		return t, fmt.Errorf("kind %q: only pages and browsers over TLS come so", o.Kind)
	case o.Depth < 1 || o.Burst < 1 || o.Rate < 0 || o.Extra < 0 || o.Churn < 0:
		return t, fmt.Errorf("depth %d, burst %d, rate %d, extra %d, churn %d: out of range", o.Depth, o.Burst, o.Rate, o.Extra, o.Churn)
	}
	return t, nil
}

// Browser describes clients that send a browser's headers. All but WebSockets use HTTP/2.
type Browser struct {
	Dest       string `json:"dest,omitempty"`       // Sec-Fetch-Dest: document, script or image; anything else is a script's fetch
	Paths      int    `json:"paths,omitempty"`      // a * in the URL becomes a random number below this
	Cookies    int    `json:"cookies,omitempty"`    // bytes of each client's cookies
	Body       int    `json:"body,omitempty"`       // bytes of a POST, at most one frame; 0 sends GET
	Tokens     string `json:"tokens,omitempty"`     // file of bearer tokens, one per line, which are dealt to the clients
	Compressed bool   `json:"compressed,omitempty"` // responses must be compressed; otherwise they must not be
	Prime      int    `json:"prime,omitempty"`      // requests before the warm-up, which fill caches and connection pools
	Probe      string `json:"probe,omitempty"`      // path of a WebSocket echo: requests come in bursts, each followed by a timed message
}

// maxBrowserPath keeps the length of an encoded path within one byte.
const maxBrowserPath = 64
