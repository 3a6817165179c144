package conf

import (
	"maps"
	"slices"
	"strings"
)

// A javaProperty is a system property by which KAAZING Gateway was told, in GATEWAY_OPTS,
// what its file does not say.
type javaProperty struct {
	name  string
	block *block // with tag, the setting of ours that takes its default from it; nil: it has no effect
	tag   string
	note  string            // why it has no effect; "" nothing has to be said about that
	words map[string]string // what its words are called here; nil: values are taken as they are
}

const (
	server = "org.kaazing.gateway.server."
	tcp    = server + "transport.tcp."
)

// javaProperties are those whose effect, or lack of it, is known.
var javaProperties = []javaProperty{
	{name: server + "transport.ws.ENABLED_TRANSPORTS", block: acceptBlock, tag: "kz:ws.carriers", words: map[string]string{"wsn": "native", "wseb": "emulated"}},
	{name: "com.kaazing.gateway.server.transport.wse.SPECIFICATION", block: acceptBlock, tag: "kz:wse.strict", words: map[string]string{"true": "enabled", "false": "disabled"}},
	{name: "org.kaazing.gateway.transport.ws.CLOSE_TIMEOUT", block: gatewayBlock, tag: "kz:ws.close.timeout"},
	{name: server + "transport.wse.IDLE_TIMEOUT", block: gatewayBlock, tag: "kz:wse.idle.timeout"},
	{name: server + "transport.udp.IDLE_TIMEOUT", block: gatewayBlock, tag: "kz:udp.idle.timeout"},
	{name: tcp + "PROCESSOR_COUNT", block: gatewayBlock, tag: "kz:loops"},
	{name: server + "service.broadcast.MAXIMUM_PENDING_BYTES", block: broadcastType.properties, tag: "kz:maximum.pending.bytes"},

	{name: server + "service.broadcast.DISCONNECT_CLIENTS_ON_RECONNECT", note: "subscribers stay connected when the backend reconnects"},
	{name: "com.kaazing.gateway.server.transport.httpxe.SPECIFICATION", note: "envelopes are read and written in one format"},
	{name: "org.kaazing.gateway.transport.http.CONNECT_FOLLOW_REDIRECT_WITH_QUERY", note: "a backend's redirect is followed unchanged"},
	{name: tcp + "IDLE_TIMEOUT", note: "use ws.inactivity.timeout"},
	{name: tcp + "WRITE_TIMEOUT", note: "use kz:send.timeout"},
	{name: tcp + "RECEIVE_BUFFER_SIZE", note: "use kz:kernel.buffer"},
	{name: tcp + "SEND_BUFFER_SIZE", note: "use kz:kernel.buffer"},
	{name: tcp + "SO_LINGER", note: "what is queued is sent before a connection ends"},
	{name: tcp + "IP_TOS", note: "mark packets in the firewall"},
	{name: tcp + "BACKLOG", note: "the kernel's net.core.somaxconn decides"},

	{name: tcp + "TCP_NO_DELAY"},
	{name: tcp + "KEEP_ALIVE"},
	{name: tcp + "REUSE_ADDRESS"},
	{name: tcp + "READ_BUFFER_SIZE"},
	{name: tcp + "MINIMUM_READ_BUFFER_SIZE"},
	{name: tcp + "MAXIMUM_READ_BUFFER_SIZE"},
	{name: server + "util.scheduler.BACKGROUND_TASK_THREADS"},
	{name: server + "UPDATE_CHECK"},
	{name: "feature.http.proxy"},
	{name: "feature.http.redirect"},
}

// resolveJavaProperties makes the settings that system properties stand for. They count less
// than anything that a file says.
func (l *loader) resolveJavaProperties() {
	l.java = make(map[*block]*node)
	var without []string
	for _, name := range slices.Sorted(maps.Keys(l.defines)) {
		i := slices.IndexFunc(javaProperties, func(p javaProperty) bool { return p.name == name })
		switch {
		case i >= 0 && javaProperties[i].tag != "":
			l.setByJava(&javaProperties[i], strings.TrimSpace(l.defines[name]))
		case i >= 0 && javaProperties[i].note != "":
			without = append(without, name+" ("+javaProperties[i].note+")")
		case i < 0 && isJavaProperty(name):
			without = append(without, name)
		}
	}
	if len(without) > 0 {
		l.warnf(Pos{}, "KZ-21", "system properties without effect here: %s; remove them from GATEWAY_OPTS", shownList(without))
	}
}

// isJavaProperty tells KAAZING Gateway's own properties from parameters of a file.
func isJavaProperty(name string) bool {
	return strings.HasPrefix(name, "org.kaazing.gateway.") || strings.HasPrefix(name, "com.kaazing.gateway.") || strings.HasPrefix(name, "feature.")
}

func (l *loader) setByJava(p *javaProperty, value string) {
	e := p.block.row(p.tag)
	text := e.canonicalWord(value)
	if p.words != nil {
		items := strings.Split(value, ",")
		for i, it := range items {
			if items[i] = p.words[strings.ToLower(strings.TrimSpace(it))]; items[i] == "" {
				l.errorf(Pos{}, "KZ-21", "system property %s: %q is not a valid value; write %s", p.name, shown(it), list(slices.Sorted(maps.Keys(p.words))))
				return
			}
		}
		text = strings.Join(items, ",")
	}
	if fault, _ := e.fault(text); fault != "" {
		l.errorf(Pos{}, "KZ-21", "system property %s: %s", p.name, fault)
		return
	}
	block := l.java[p.block]
	if block == nil {
		block = &node{name: p.block.name}
		l.java[p.block] = block
	}
	block.children = append(block.children, &node{space: KZNamespace, name: strings.TrimPrefix(p.tag, "kz:"), text: text, entry: e, parent: block})
	l.cfg.Settings = append(l.cfg.Settings, Setting{Path: "GATEWAY_OPTS/" + p.name, Value: value})
}

func shownList(items []string) string {
	var out []string
	for _, it := range items {
		out = append(out, shown(it))
	}
	return list(out)
}
