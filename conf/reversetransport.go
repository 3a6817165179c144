package conf

import (
	"maps"
	"strings"
)

// Keys of [Transports] that are not layers. The value of each is a tunnel endpoint.
const (
	belowSocks = "socks"      // socks.transport
	ownReverse = "kz:reverse" // applies to the topmost layer of every URI
)

// socksPorts are the default ports by scheme, as KAAZING Gateway's manual recommends.
var socksPorts = map[string]int{"socks": 1080, "socks+ssl": 1443}

func (u URI) socks() bool { return socksPorts[u.Scheme] != 0 }

// A reversal is the bottom of a transport stack that ends at a tunnel endpoint.
type reversal struct {
	name     URI
	endpoint URI
	socks    URI        // the SOCKS URI that leads there; zero for kz:reverse
	below    Transports // options not applied yet
}

// reverse ends the transport stack at u, whose layer an option has put on SOCKS. TLS is kept, and runs in the tunnel.
func (t Transports) reverse(c *Carrier, u, socks URI) *reversal {
	if u.Scheme == "ssl" {
		c.TLS, u = true, URI{Scheme: "tcp", Host: u.Host, Port: u.Port}
	}
	r := &reversal{name: u, endpoint: t.endpoint(socks), socks: socks, below: t}
	maps.DeleteFunc(t, func(key string, next URI) bool { return key == belowSocks || key == ownReverse || next.socks() })
	c.URI, c.Reversed, c.Datagrams = URI{Scheme: "pipe", Host: r.pipe()}, true, u.Scheme == "udp"
	return r
}

// endpoint returns the tunnel endpoint. socks.transport replaces everything below SOCKS, including TLS.
func (t Transports) endpoint(socks URI) URI {
	if u, ok := t[ownReverse]; ok {
		return u
	}
	if u, ok := t[belowSocks]; ok {
		return u
	}
	if socks.Scheme == "socks+ssl" {
		return URI{Scheme: "ssl", Host: socks.Host, Port: socks.Port}
	}
	return URI{Scheme: "tcp", Host: socks.Host, Port: socks.Port}
}

// endpointSep separates a name from its endpoint. It cannot collide, because configured pipe names have no spaces.
const endpointSep = " by "

func (r *reversal) pipe() string { return r.name.reverseName() + endpointSep + r.endpoint.String() }

// parseSocks parses socks://host[:port] and socks+ssl://host[:port].
func parseSocks(text string) (URI, error) {
	scheme := strings.Replace(schemeOf(text), "+tls", "+ssl", 1)
	_, rest, _ := strings.Cut(strings.TrimSpace(text), "://")
	u, err := ParseURI("ws://" + rest)
	if err != nil || socksPorts[scheme] == 0 || u.Path != "/" || u.Query != "" {
		return URI{}, uriFault("O-3", "%s is not a SOCKS URI; write socks://host:port or socks+ssl://host:port, and a path in <socks.transport>", shown(text))
	}
	if _, port, _ := splitAuthority(strings.TrimRight(rest, "/?")); port == "" {
		u.Port = socksPorts[scheme]
	}
	return URI{Scheme: scheme, Host: u.Host, Port: u.Port}, nil
}

// parseEndpoint parses the URI of a tunnel endpoint, which is an accept of the outer gateway.
func parseEndpoint(text string) (URI, error) {
	invalid := uriFault("KZ-23", "%s is not a tunnel endpoint; write a URI with the scheme wss, ws, ssl or tcp, such as wss://edge.example.com/tunnel", shown(text))
	switch canonicalScheme(schemeOf(text)) {
	case "ws", "wss", "tcp", "ssl":
	default:
		return URI{}, invalid
	}
	u, err := ParseURI(text)
	switch {
	case several.MatchString(text):
		return URI{}, uriFault("KZ-23", "%s are several tunnel endpoints; write one whose host resolves to all outer gateways, or a service for each", shown(text))
	case err != nil:
		return URI{}, err
	case emulates(text):
		return URI{}, uriFault("KZ-23", "%s: tunnels do not run over emulated WebSockets; write ws or wss", shown(text))
	case u.Query != "":
		return URI{}, uriFault("U-6", "the tunnel endpoint %s has a query; remove it", u)
	}
	u.Host = strings.TrimSuffix(u.Host, ".")
	u.Path, err = matchPath(u.Path)
	if err != nil {
		return URI{}, uriFault("U-1", "%s: %v", shown(text), err)
	}
	return u, nil
}
