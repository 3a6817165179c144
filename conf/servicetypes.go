package conf

import (
	"reflect"
	"strings"
)

// Properties are those of a service by its type: exactly one is set; none for types without, and for
// tolerated ones. amqp.proxy has Proxy.
type Properties struct {
	Echo      *EchoProperties
	Proxy     *ProxyProperties
	HTTPProxy *HTTPProxyProperties
	Directory *DirectoryProperties
	Broadcast *BroadcastProperties
	Balancer  *BalancerProperties
	Redirect  *RedirectProperties

	FixedResponse *FixedResponseProperties
}

// serviceTypes are the types a file may name.
var serviceTypes = []*serviceType{
	balancerType, echoType, proxyType, directoryType, broadcastType, httpProxyType, amqpProxyType, httpRedirectType, httpResponseType,

	{name: managementSNMP, needs: "accept", takes: usual, accepts: []string{"ws", "wss"}, properties: anyProperties},
	{name: managementJMX, state: Ignored, note: "it needs Java; the same figures are in the Command Center, at /metrics and in /api/v1", takes: "properties realm-name", properties: anyProperties},
	{name: "update.check", state: Ignored, note: "kzfast does not phone home"},
	{name: "turn.rest", state: Ignored, note: "TURN credentials are not supported", needs: "accept", takes: "balance notify" + usual, properties: anyProperties},
	tolerated("turn.proxy", "it belongs to the Enterprise Edition", "let clients reach the TURN server itself"),
	tolerated("jms", "it belongs to the Enterprise Edition", broker),
	tolerated("jms.proxy", "it belongs to the Enterprise Edition", broker),
	tolerated("redis", "it belongs to the Enterprise Edition", broker),
	tolerated("kerberos5.proxy", "it belongs to the Enterprise Edition", ""),
	{name: "session", state: Refused, note: "the type no longer exists; remove the service", takes: "accept" + usual, properties: anyProperties},
	{name: "*-extension", state: Refused, note: "services written in Java cannot be loaded; remove the service"},
	{name: "class:*", state: Refused, note: "services written in Java cannot be loaded; remove the service"},
}

// A serviceType says what a service of the type takes (§9.2, §12).
type serviceType struct {
	name       string
	called     string   // in messages; "" its name
	needs      string   // tags of the children that a service must have
	takes      string   // tags of those it may have
	accepts    []string // schemes; nil any
	connects   []string
	shares     bool // connections to its back ends are for several clients
	properties *block

	// check looks at what is in the service's field of Properties, and adds what no row gives alone.
	// nil: nothing.
	check func(l *loader, n *node, s *Service, p settings)

	state   State // Ignored: tolerated
	note    string
	instead string // what to do about a service that is not started
}

// usual are the children that most types take.
const usual = " properties accept-options realm-name cross-site-constraint"

var (
	wsSchemes     = []string{"ws", "wss", "sse", "sse+ssl", "tcp", "ssl", "udp", "pipe"}
	httpSchemes   = []string{"http", "https"}
	proxySchemes  = []string{"tcp", "ssl", "ws", "wss", "http", "https", "udp", "pipe"}
	sourceSchemes = []string{"tcp", "ssl", "udp", "ws", "wss", "pipe"}
)

// The types by which operators came in at KAAZING Gateway.
const (
	managementSNMP = "management.snmp"
	managementJMX  = "management.jmx"
)

// anyProperties are those of types whose grammar is not public.
var anyProperties = blockOf("tolerated properties").withOthers("")

const broker = "use a proxy to the broker's port for MQTT, STOMP, AMQP or its own protocol"

// tolerated is a type whose grammar is not public: anything goes.
func tolerated(name, note, instead string) *serviceType {
	return &serviceType{name: name, state: Ignored, note: note, instead: instead, takes: "accept connect connect-options balance notify" + usual, properties: anyProperties}
}

// typeOf is the type of a service; nil when it is not known.
func (l *loader) typeOf(n *node) *serviceType {
	if n.hasTag(poolTag) {
		return poolElement
	}
	name, _ := n.value("type")
	return l.types[strings.ToLower(name)]
}

// knownTypes lists what is served.
func knownTypes() string {
	var names []string
	for _, t := range serviceTypes {
		if t.state == Served {
			names = append(names, t.name)
		}
	}
	return list(names)
}

func list(names []string) string { return strings.Join(names, ", ") }

// RenamedTypes of the oldest files (§2.3).
var RenamedTypes = map[string]string{
	"stomp.jms":         "jms",
	"stomp.interceptor": "jms.proxy",
}

// must reports whether a service needs a child of that tag.
func (t *serviceType) must(tag string) bool { return hasWord(t.needs, tag) }

// may reports whether a service takes children of that tag.
func (t *serviceType) may(tag string) bool {
	switch tag {
	case "name", "description", "type", "kz:weight":
		return true
	case "authorization-constraint", "auth-constraint":
		tag = "realm-name"
	}
	return t.must(tag) || hasWord(t.takes, tag)
}

func hasWord(text, word string) bool {
	for w := range strings.FieldsSeq(text) {
		if w == word {
			return true
		}
	}
	return false
}

// row is the type as an entry of the registry.
func (t *serviceType) row() Entry {
	e := Entry{Parent: "service type", Name: t.name, Type: Name, Max: Many, State: t.state, Note: t.note}
	if t.state != Served {
		return e
	}
	accepts := t.accepts
	if t.name == "balancer" {
		accepts = balancerSchemes
	}
	e.Meaning = "Accepts " + list(accepts)
	if len(t.connects) > 0 {
		e.Meaning += "; connects to " + list(t.connects)
	}
	return e
}

// resolveProperties fills the field of Properties that is for the service's type (§12.1). Conditional defaults apply before
// the type's checks, which thus see them like written values.
func (l *loader) resolveProperties(n *node, s *Service, t *serviceType) {
	if t.properties == nil || t.properties.fields == nil {
		l.applyDefaults(n, s, l.acceptSettings(n), &s.AcceptOptions)
		return
	}
	p := settingsOf(t.properties, l.java[t.properties], n.one("properties"))
	all := reflect.ValueOf(&s.Properties).Elem()
	var properties any
	for i := range all.NumField() {
		if of := all.Field(i); of.Type().Elem() == t.properties.fields.defaults.Type() {
			of.Set(reflect.New(of.Type().Elem()))
			properties = of.Interface()
		}
	}
	p.fill(properties)
	s.AcceptOptions.BehindGateway = l.isBehindGateway(s)
	if s.Proxy != nil {
		l.connectInProperties(n, s, p)
	}
	l.applyDefaults(n, s, l.acceptSettings(n), &s.AcceptOptions)
	l.applyConnectDefaults(n, s)
	l.applyDefaults(n, s, p, properties)
	if s.Pool != nil {
		*s.Upstream() = *s.Pool.Service.Upstream()
	}
	if t.check != nil {
		t.check(l, n, s, p)
	}
	if t.properties.row(errorPage) != nil {
		l.resolveServiceResponses(n, s)
	}
}
