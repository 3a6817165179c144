package migrate

import "strings"

const (
	broker = "connect to the broker by its own protocol: a proxy service in front of its STOMP, AMQP or MQTT port, and a client library of that protocol (docs/recipes)"
)

// counterparts say what takes the place of service types that are gone.
var counterparts = map[string]struct{ what, instead string }{
	"update.check":    {"kzfast does not check for updates", ""},
	"jms":             {"JMS belongs to KAAZING Gateway's Enterprise Edition", broker},
	"jms.proxy":       {"JMS belongs to KAAZING Gateway's Enterprise Edition", broker},
	"ibmmq":           {"IBM MQ belongs to KAAZING Gateway's Enterprise Edition", broker},
	"stomp.proxy":     {"the type was removed after 3.x", "a proxy service in front of the broker's STOMP port (docs/recipes/rabbitmq.md)"},
	"redis":           {"Redis belongs to KAAZING Gateway's Enterprise Edition", "a proxy service in front of Redis, and its own protocol in the page (docs/recipes/redis.md)"},
	"kerberos5.proxy": {"Kerberos is not supported", "let users log in by LDAP, tokens or a server of your own (docs/authentication.md)"},
	"management.jmx":  {"JMX needs Java", "the Command Center, /metrics for Prometheus and the API (docs/monitoring.md)"},
	"turn.rest":       {"TURN credentials are not supported", "a small web service that signs them, behind an http.proxy service"},
	"turn.proxy":      {"TURN is not supported", "let clients connect to the TURN server directly"},
	"session":         {"the type was removed after 3.x", "a <session-timeout> in the realm, for how long a login lasts"},
}

const (
	shield = "SOCKS is supported only in reverse mode, where an inner gateway dials out to an outer gateway"
	tunnel = "<socks.mode>reverse</socks.mode> on both sides, or URIs that are reached without SOCKS (docs/dev/spec/reverse.md)"
)

// refusals say the same of elements that the loader refuses, by its rule and the beginning of the
// element's name or text. Its own words speak to somebody who has written the element by mistake.
var refusals = []struct{ rule, begins, what, instead string }{
	{"KZ-3", "socks", shield, tunnel},
	{"U-3", "socks", "a SOCKS URI is not valid as an accept or connect", "the URI of the service, and socks://HOST:PORT in its http.transport, tcp.transport or pipe.transport (docs/dev/spec/reverse.md)"},
	{"KZ-3", "connect-options", "AWS member discovery is not supported", "a <connect>tcp://HOST:PORT</connect> for each member, or one for a name that has the addresses of all"},
	{"C-13", "connect", "AWS member discovery is not supported", "a <connect>tcp://HOST:PORT</connect> for each member, or one for a name that has the addresses of all"},
	{"S-5", "type", "kzfast does not know its type", "a proxy service, if it only forwards a backend's data"},
	{"T-10", "", "its login module is written in Java, which kzfast does not load", "login module jwt for tokens of an issuer, ldap for a directory, kz:http for a server of your own that decides (docs/authentication.md)"},
}

// counterpart gives what is wrong with a service type that is gone, and what to use instead.
func counterpart(kind string) (what, instead string, gone bool) {
	if strings.HasSuffix(kind, "-extension") || strings.HasPrefix(kind, "class:") {
		return "it is written in Java, which kzfast does not load", "run the extension as a program of its own, behind a proxy or http.proxy service", true
	}
	c, gone := counterparts[kind]
	return c.what, c.instead, gone
}
