package conf

import (
	"fmt"
	"strings"
)

// Carriers are what may carry WebSocket conversations at an accept.
type Carriers uint8

// KAAZING Gateway's schemes wsn, wsx and wse leave one of them each.
const (
	Native   Carriers = 1 << iota // as RFC 6455 says
	Extended                      // with the vendor's handshake inside
	Emulated                      // by HTTP requests

	allCarriers = Native | Extended | Emulated
)

var carrierNames = map[string]Carriers{"native": Native | Extended, "emulated": Emulated}

func carrierFault(items []string, e *Entry) string {
	for _, c := range items {
		if carrierNames[c] == 0 {
			return fmt.Sprintf("%q is not a valid carrier for <%s>; use native or emulated", shown(c), e.Name)
		}
	}
	return ""
}

// withoutCarriers are those that a list does not name.
func withoutCarriers(names []string) Carriers {
	out := allCarriers
	for _, name := range names {
		out &^= carrierNames[name]
	}
	return out
}

// An oldScheme is one by which KAAZING Gateway names a protocol of its own.
type oldScheme struct {
	as      string // the scheme as clients know it, without TLS
	without Carriers
}

var oldSchemes = map[string]oldScheme{
	"wsn":    {"ws", Extended | Emulated},
	"wsx":    {"ws", Native | Emulated},
	"wse":    {"ws", Native | Extended},
	"httpx":  {"http", 0},
	"httpxe": {"http", 0},
}

var overTLS = map[string]string{"ws": "wss", "http": "https"}

// canonicalScheme is the scheme as clients know it.
func canonicalScheme(scheme string) string {
	scheme = strings.ToLower(scheme)
	if scheme == "tls" {
		return "ssl"
	}
	name, tls := strings.CutSuffix(scheme, "+ssl")
	switch l, ok := oldSchemes[name]; {
	case !ok:
		return scheme
	case tls:
		return overTLS[l.as]
	default:
		return l.as
	}
}

// schemeOf is the scheme of a URI as it is written, in lower case.
func schemeOf(uri string) string {
	scheme, _, _ := strings.Cut(strings.TrimSpace(uri), "://")
	return strings.ToLower(scheme)
}

// oldSchemeOf is the one that a URI has, if any.
func oldSchemeOf(uri string) oldScheme {
	name, _ := strings.CutSuffix(schemeOf(uri), "+ssl")
	return oldSchemes[name]
}

// emulates reports whether only emulated WebSockets reach a URI.
func emulates(uri string) bool { return oldSchemeOf(uri).without == Native|Extended }
