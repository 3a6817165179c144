package conf

import (
	"net/url"
	"strings"
	"time"
)

// ReverseType is the type of the internal services that represent tunnel endpoints. No file can use it.
const ReverseType = "reverse"

// A Meeting is a tunnel endpoint, where an outer gateway listens for inner ones, as configured on either side.
type Meeting struct {
	Place      URI           `conf:"kz:reverse,derived"` // ws, wss, tcp or ssl
	Service    *Service      // outer: the [ReverseType] service in Config.Services that accepts at Place; inner: nil
	Names      []*Reversed   // unique; excludes tolerated services
	Inactivity time.Duration `conf:"ws.inactivity.timeout,derived"` // the shortest that is set; 0 if none is
	Pos        Pos

	// Inner gateways only.
	Roams  bool          `conf:"kz:reverse,derived"`                   // configured by kz:reverse: also connect to the other members of the outer cluster
	Retry  time.Duration `conf:"socks.retry.maximum.interval,derived"` // the shortest
	Spare  int           `conf:"prepared.connection.count,derived"`    // idle dedicated tunnels per name
	TLS    TLSOptions    // socks.ssl.ciphers, socks.ssl.protocols, kz:socks.ssl.groups
	Proxy  *url.URL      // nil: the environment decides
	Direct bool          // http.nonProxyHosts matches the endpoint: no proxy, regardless of the environment
}

// A Reversed is a name at a tunnel endpoint: the URI that the outer gateway connects to and the inner one accepts.
type Reversed struct {
	Name      string     `conf:"accept,derived"` // ReverseName(Written): what both sides compare
	Written   string     `conf:"accept,derived"` // as sent in BIND: pipe://serviceA with its case, http(s)://host:port/path, tcp://host:port, udp://host:port
	Port      int        `conf:"accept,derived"` // sent with it; 0 for a pipe
	Pipe      string     `conf:"accept,derived"` // inner: Accept.Bind.Pipe; outer: the host of Service.Carrier. It is Name + " by " + the endpoint
	Datagrams bool       `conf:"accept,derived"` // udp
	Services  []*Service // that accept it or connect to it
	Keys      []ByteKey  `conf:"kz:reverse.key,derived"`
	Pos       Pos

	// Outer gateways only.
	From        []string      `conf:"kz:reverse.from,derived"`
	Certificate bool          `conf:"ssl.verify-client,derived"` // socks.ssl.verify-client or ssl.verify-client is required
	Timeout     time.Duration `conf:"socks.timeout,derived"`     // the longest
}

// Label returns the name as its first service spells it, for messages.
func (r *Reversed) Label() string {
	if s := r.Services[0]; strings.HasPrefix(r.Name, "http:") {
		for _, u := range append(acceptURIs(s), s.Connects...) {
			if u.reverseName() == r.Name && u.HTTP().Scheme == schemeOf(r.Written) {
				return u.String()
			}
		}
	}
	return r.Written
}

// ReverseName returns the canonical form of a name: lower-case host, explicit port, no query, no trailing slash, and
// http for every scheme that runs over HTTP. Text that is not a URI is returned unchanged.
func ReverseName(written string) string {
	u, err := ParseURI(written)
	if err != nil {
		return written
	}
	return u.reverseName()
}

func (u URI) reverseName() string {
	if u.layer() == "http" {
		u.Scheme = "http"
	}
	if path, err := matchPath(u.Path); err == nil {
		u.Path = path
	}
	u.Host = strings.TrimSuffix(u.Host, ".")
	u.Path, u.Query, u.Emulated = strings.TrimRight(u.Path, "/"), "", false
	return u.String()
}
