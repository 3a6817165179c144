//go:build linux

package congestion

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// config returns the configuration file of gateway i.
func (s *site) config(i int, connections []*connection) string {
	m := s.Members[i]
	var b strings.Builder
	b.WriteString(`<gateway-config xmlns:kz="urn:kzfast:config:1" kz:defaults="1.5">` + "\n")
	if s.topology == relayed {
		b.WriteString(element("cluster", harness.Elements("name", s.Cluster, "accept", m.ID(), "connect", s.Connects(i)[0], "kz:key-file", s.key)))
	}
	for _, c := range connections {
		for _, v := range s.services(i, c) {
			b.WriteString(v.String())
		}
	}
	stores := "<security>" + element("keystore", element("file", s.store)) + element("truststore", element("file", s.authority))
	b.WriteString(strings.Replace(harness.Realm("Application Basic"), "<security>", stores, 1))
	gateway := []string{"kz:loops", "2", "kz:ws.close.timeout", interval(closeTimeout), "kz:handshake.timeout", interval(harness.Patience),
		"kz:drain.linger", "100 ms", "kz:drain.timeout", interval(s.shutdownTimeout()), "kz:drain.mode", s.drainMode()}
	if s.smallBuffers {
		gateway = append(gateway, "kz:kernel.buffer", "64k")
	}
	return b.String() + element("kz:gateway", harness.Elements(gateway...)) + "</gateway-config>\n"
}

// services returns what gateway i has for one connection.
func (s *site) services(i int, c *connection) []service {
	v := service{name: fmt.Sprintf("s%d", c.number), kind: c.path.service, accept: s.uri(s.Members[i].IP, c).String()}
	switch {
	case s.topology == oneGateway:
		v.faceClient(c)
		v.faceBackend(c)
	case s.topology == relayed:
		bind := s.uri(s.Members[i].IP, c)
		balancer := service{name: v.name + "-balancer", kind: "balancer", accept: s.uri(s.backendIP(), c).String(),
			properties: []string{"kz:balancer.mode", "relay"}, acceptOptions: []string{bind.Scheme + ".bind", bind.Host}}
		if i == 0 {
			return []service{balancer}
		}
		v.balance = balancer.accept
		v.faceClient(c)
		v.faceBackend(c)
		return []service{balancer, v}
	case i == 0:
		v.faceClient(c)
		v.connect, v.connectOptions = tunnelName(c), s.tunnelOptions(c)
	default:
		v.accept, v.acceptOptions = tunnelName(c), append(s.tunnelOptions(c), "ws.maximum.message.size", "2M")
		v.faceBackend(c)
	}
	if c.localControl {
		v.properties = append(v.properties, "kz:control.frames", "local")
	}
	return []service{v}
}

// tunnelName is never resolved.
func tunnelName(c *connection) string { return fmt.Sprintf("ws://inner.test:80/s%d/", c.number) }

func (s *site) tunnelOptions(c *connection) []string {
	endpoint := s.uri(s.Members[0].IP, c)
	endpoint.Path = "/tunnel"
	return []string{"kz:reverse", endpoint.String(), "kz:reverse.key", s.key}
}

// A service is a service element. Its lists alternate between names and values.
type service struct {
	name, kind, accept, connect, balance      string
	properties, acceptOptions, connectOptions []string
	needsLogin                                bool
}

// faceClient adds the settings for the client's side.
func (v *service) faceClient(c *connection) {
	add := func(applies bool, name, value string) {
		if applies {
			v.acceptOptions = append(v.acceptOptions, name, value)
		}
	}
	decodes := c.path.service != "http.proxy"
	if !decodes {
		v.accept = "http" + strings.TrimPrefix(v.accept, "ws")
	}
	add(decodes, "ws.maximum.message.size", "2M")
	add(decodes, "kz:ws.compression", cmp.Or(c.compression, "disabled"))
	add(c.path.client == emulatedClient, "kz:maximum.pending.bytes", "16M")
	add(c.clientInactivity, "ws.inactivity.timeout", interval(inactivityTimeout))
	add(c.messageRate > 0, "kz:client.message.rate", fmt.Sprintf("%d/s", c.messageRate))
	add(c.byteRate > 0, "kz:client.byte.rate", fmt.Sprintf("%dB/s", c.byteRate))
	if c.path.client == resumableClient {
		v.properties = append(v.properties, "kz:client.grace", "2 s")
	}
	v.needsLogin = c.action == revoke
}

// faceBackend adds the settings for the backend's side.
func (v *service) faceBackend(c *connection) {
	plain, secure, path := "ws", "wss", "/"
	switch {
	case c.path.backend == noBackend:
		return
	case c.path.backend == tcpBackend:
		plain, secure, path = "tcp", "ssl", ""
		v.properties = append(v.properties, "kz:outage", "failure") // so that a FIN becomes 1000
	case c.path.backend == restartingBackend:
		v.properties = append(v.properties, "kz:handover", "resume", "kz:handover.memory", "4M")
	case c.path.service == "http.proxy":
		plain, secure = "http", "https"
	}
	if v.connect = plain; c.tls {
		v.connect = secure
	}
	v.connect += "://" + c.listener.Addr().String() + path
	if c.compression == "back-end" && c.path.service == "proxy" {
		v.connectOptions = append(v.connectOptions, "kz:connect.request", "client")
	}
	if c.backendInactivity {
		v.connectOptions = append(v.connectOptions, "ws.inactivity.timeout", interval(inactivityTimeout))
	}
}

func (v service) String() string {
	body := element("name", v.name) + element("accept", v.accept) + element("connect", v.connect) + element("balance", v.balance) +
		element("type", v.kind) + element("properties", harness.Elements(v.properties...)) +
		element("accept-options", harness.Elements(v.acceptOptions...)) + element("connect-options", harness.Elements(v.connectOptions...))
	if v.needsLogin {
		body += harness.Protected
	}
	return element("service", body) + "\n"
}

// element returns an XML element, or nothing if it would be empty.
func element(name, content string) string {
	if content == "" {
		return ""
	}
	return harness.Elements(name, content)
}

func interval(d time.Duration) string { return fmt.Sprintf("%d ms", d.Milliseconds()) }
