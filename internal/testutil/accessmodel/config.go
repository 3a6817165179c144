package accessmodel

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/testutil/cost"
)

// A Config describes a gateway whose accepts share one port, and whose proxies share one backend. That has two addresses.
type Config struct {
	Port           int
	Accepts        []*Accept
	IsKaazingFile  bool
	IsPortable     bool // see [Options]
	HostFallback   bool
	BehindProxy    bool // the test is a trusted proxy, so clients can have any address
	ConventionsOff bool // in service-defaults
}

// An Accept is a service with one accept URI. The zero value of each rule admits everybody.
type Accept struct {
	Name           string
	Kind           Kind
	Host, Path     string // the backend gets the same path
	Balancer       string // the host of a balancer with the same path; "" for none
	ConventionsOff bool   // here, in service-defaults or by default

	HasSecondAddress    bool   // of the backend
	UseForwarded        string // "" for the default
	HasWildcardBalancer bool   // on other members and with another path, besides Balancer

	Role          string // that the realm requires
	LoginRole     string // that the login server requires, with kz:forward.auth
	HasUserHeader bool   // kz:user.header and kz:roles.header
	Allow, Deny   string // one network each
	AllowOrigin   string // of its cross-site-constraint
	AllowMethods  string // of the same; "" for the default
	MaxBody       int    // bytes
}

// A Kind is the type of a service, with the scheme of its accept.
type Kind string

// The kinds of service.
const (
	HTTPProxy      Kind = "http.proxy"
	GraceProxy     Kind = "http.proxy with grace"
	WebSocketProxy Kind = "proxy for WebSockets"
	EventProxy     Kind = "proxy for event streams"
	Directory      Kind = "directory"
	Forbidden      Kind = "http.response 403"
)

// AnyHost is the host of an accept that serves every name.
const AnyHost = "0.0.0.0"

const (
	wildcardHost = "*.app.test"
	friend       = "https://friend.example" // the origin that constraints name
	maxBody      = 16
)

var (
	namedHosts  = []string{"app.test", "admin.app.test"}
	acceptHosts = append([]string{AnyHost, wildcardHost}, namedHosts...)
	// The letters i, k and s have further cases outside of ASCII.
	stems = []string{"", "/admin", "/admin/keys", "/live", "/live/feed", "/api"}
)

// IsHTTPProxy reports whether a is an http.proxy, with or without grace.
func (a *Accept) IsHTTPProxy() bool { return a.Kind == HTTPProxy || a.Kind == GraceProxy }

func (a *Accept) hasBackend() bool { return a.Kind != Directory && a.Kind != Forbidden }
func (a *Accept) stem() string     { return strings.TrimSuffix(a.Path, "/") }

func (a *Accept) hosts() []string {
	if a.Balancer == "" {
		return []string{a.Host}
	}
	return []string{a.Host, a.Balancer}
}

func newConfig(o Options, r *cost.Recipe) *Config {
	c := &Config{Port: o.Port, IsKaazingFile: r.Intn(2) == 1, IsPortable: o.Portable, HostFallback: r.Bool(), BehindProxy: r.Bool()}
	c.ConventionsOff = oneIn(r, 6)
	mainHost := r.Pick(acceptHosts...)
	for i := range 2 + r.Intn(5) {
		a := &Accept{Name: fmt.Sprint("s", i), Kind: HTTPProxy, Host: mainHost, Path: "/"}
		a.ConventionsOff = oneIn(r, 8) || c.ConventionsOff
		// Most sites have a public root, which is the way round the rules of the other accepts.
		if i > 0 || oneIn(r, 4) {
			c.place(a, r)
			c.protect(a, o, r)
		}
		c.Accepts = append(c.Accepts, a)
	}
	c.chooseForwarding(r)
	for _, a := range c.Accepts {
		a.ConventionsOff = a.ConventionsOff || c.lacksConventions(a) && r.Bool()
	}
	return c
}

// lacksConventions reports whether the conventions are off at a unless its own options say otherwise.
func (c *Config) lacksConventions(a *Accept) bool {
	return c.ConventionsOff || !c.IsKaazingFile && (a.IsHTTPProxy() || a.Kind == Directory)
}

// place chooses the kind, host and path of a. There are as many stems as a configuration can have accepts, so one is free.
func (c *Config) place(a *Accept, r *cost.Recipe) {
	a.Kind = pick(r, HTTPProxy, HTTPProxy, HTTPProxy, HTTPProxy, GraceProxy, WebSocketProxy, WebSocketProxy, EventProxy, Directory, Forbidden)
	if oneIn(r, 3) {
		a.Host = r.Pick(acceptHosts...)
	}
	if i := slices.Index(namedHosts, a.Host); oneIn(r, 3) && i >= 0 && a.Kind == WebSocketProxy {
		a.Balancer = namedHosts[1-i]
	}
	hasSlash := (a.Kind != WebSocketProxy && a.Kind != EventProxy) != oneIn(r, 5)
	for i := r.Intn(len(stems)); ; i++ {
		if a.Path = stems[i%len(stems)]; hasSlash || a.Path == "" {
			a.Path += "/"
		}
		if !slices.ContainsFunc(c.Accepts, a.conflictsWith) {
			return
		}
	}
}

// conflictsWith reports whether a and b would take the same requests. Only a WebSocket accept can share its path.
func (a *Accept) conflictsWith(b *Accept) bool {
	sharesHost := slices.ContainsFunc(a.hosts(), func(host string) bool { return slices.Contains(b.hosts(), host) })
	canSharePath := (a.Kind == WebSocketProxy) != (b.Kind == WebSocketProxy) && a.Kind != GraceProxy && b.Kind != GraceProxy
	return sharesHost && a.stem() == b.stem() && !canSharePath
}

// protect chooses the rules of a.
func (c *Config) protect(a *Accept, o Options, r *cost.Recipe) {
	if a.Kind == Forbidden {
		return
	}
	a.Role = r.Pick("", "", "", staff, admin)
	a.LoginRole = r.Pick("", "", "", "", "", staff, staff, admin)
	a.HasUserHeader = !oneIn(r, 4) && a.Role != "" && a.hasBackend()
	switch network := c.networkRule(o, r); r.Intn(10) {
	case 8:
		a.Allow = network
	case 9:
		a.Deny = guestNetwork
	}
	if oneIn(r, 3) {
		a.AllowOrigin, a.AllowMethods = r.Pick(friend, friend, friend, "*"), r.Pick("", "GET", "GET,POST,DELETE")
	}
	if oneIn(r, 4) && a.IsHTTPProxy() {
		a.MaxBody = maxBody
	}
}

// networkRule chooses a network to allow. Without a proxy every client is 127.0.0.1, whatever its headers claim.
func (c *Config) networkRule(o Options, r *cost.Recipe) string {
	if (r.Bool() || o.Authorized) && !c.BehindProxy {
		return "127.0.0.0/8"
	}
	return officeNetwork
}

// String has a line for the gateway, and one for each accept.
func (c *Config) String() string {
	text := fmt.Sprintf("KAAZING file %t, host fallback %t, behind a proxy %t", c.IsKaazingFile, c.HostFallback, c.BehindProxy)
	for _, a := range c.Accepts {
		text += fmt.Sprintf("\n%s %s:%d%s, %s", a.Name, a.Host, c.Port, a.Path, a.Kind)
		for _, option := range []Field{
			{"balancer", a.Balancer}, {"conventions", when(a.ConventionsOff, "off")}, {"role", a.Role}, {"login server", a.LoginRole},
			{"backend", when(a.HasSecondAddress, "by its second address")}, {"use-forwarded", a.UseForwarded}, {"balancer", when(a.HasWildcardBalancer, wildcardHost)},
			{"user header", when(a.HasUserHeader, userHeader)}, {"allow", a.Allow}, {"deny", a.Deny},
			{"origin", a.AllowOrigin}, {"methods", a.AllowMethods}, {"body", when(a.MaxBody > 0, fmt.Sprint(a.MaxBody))},
		} {
			text += when(option.Value != "", ", "+option.Name+" "+option.Value)
		}
	}
	return text
}

func when(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}
