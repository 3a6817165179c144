//go:build linux

package backends

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const (
	gatewayAddr, backendPort = "gateway.test:8000", ":9000"
	publicPath               = "/app/"
	poolName                 = "replicas.test" // of all backends, with pool=one-name

	// The header rules add the first header, and remove the second.
	addedHeader, removedHeader = "X-Added", "X-Removed"
)

// A mode says whether the gateway acts by itself.
type mode string

const (
	automatic mode = "with automatic behavior"
	passive   mode = "without automatic behavior"
)

func backendName(index int) string { return "backend" + strconv.Itoa(index) }

// hostName returns the name by which the gateway knows b.
func (b *backend) hostName() string {
	if b.Is("pool", "one-name") {
		return poolName
	}
	return backendName(b.index) + ".test"
}

// path differs for each connect, so that the gateway has to rewrite a request that it sends elsewhere.
func (b *backend) path() string {
	if b.Is("pool", "one-name") {
		return "/replicas/"
	}
	return "/replica" + strconv.Itoa(b.index) + "/"
}

// scheme returns the scheme of the accept, and the type of the service.
func (p *plan) scheme() (scheme, serviceType string) {
	switch p.Get("client") {
	case "websocket":
		return "ws", "proxy"
	case "tcp":
		return "tcp", "proxy"
	}
	return "http", "http.proxy"
}

func (p *plan) acceptURI() string {
	if p.Is("client", "tcp") {
		return "tcp://" + gatewayAddr
	}
	scheme, _ := p.scheme()
	return scheme + "://" + gatewayAddr + publicPath
}

// drainURI returns the URI by which an operator drains b alone.
func (b *backend) drainURI() string {
	if b.Is("pool", "one-name") {
		return b.uriAt(b.host.Addr.String())
	}
	return b.uriAt(b.hostName())
}

func (b *backend) uriAt(host string) string {
	scheme, _ := b.scheme()
	if b.Is("option", "tls") {
		scheme = map[string]string{"ws": "wss", "http": "https", "tcp": "ssl"}[scheme]
	}
	uri := scheme + "://" + host + backendPort
	if b.Is("client", "tcp") {
		return uri
	}
	return uri + b.path()
}

// connects returns the elements that name the backends. A reload changes the order of all replicas but the first.
func (r *trial) connects(isReloaded bool) string {
	listed := slices.Clone(r.backends)
	if isReloaded {
		slices.Reverse(listed[1:])
	}
	switch r.Get("pool") {
	case "one-name":
		listed = listed[:1]
	case "backup":
		listed = append(listed, r.backup)
	}
	var elements strings.Builder
	for _, b := range listed {
		elements.WriteString(element("connect", b.uriAt(b.hostName())))
	}
	return elements.String()
}

// maximum returns kz:connect.maximum, which leaves room for the steady traffic.
func (p *plan) maximum() int {
	if p.workers() == 0 {
		return 48 / p.activeReplicas()
	}
	return p.workers() + 6/p.activeReplicas()
}

// rate returns kz:connect.rate, which is twice the steady traffic.
func (p *plan) rate() int { return 2 * p.steadyRate() / p.activeReplicas() }

// handshakes returns kz:connect.handshakes, as the manual advises it.
func (p *plan) handshakes() int {
	if p.workers() == 0 {
		return p.maximum()
	}
	return 2 * p.workers()
}

// config returns the gateway's configuration.
func (r *trial) config(isReloaded bool) string {
	gateway, security := element("kz:loops", 1+r.Seed%2), ""
	if r.mode == passive {
		gateway += element("kz:silence.timeout", 0)
	}
	if r.Is("option", "tls") {
		security = element("security", element("truststore", element("file", r.w.CAFile())))
	}
	_, serviceType := r.scheme()
	service := element("name", "app") + element("description", isReloaded) + element("accept", r.acceptURI()) + r.connects(isReloaded) +
		element("type", serviceType) + element("properties", r.properties()) + r.connectOptions()
	return `<gateway-config xmlns:kz="urn:kzfast:config:1">` +
		element("kz:gateway", gateway) + element("service", service) + security + "</gateway-config>"
}

func (r *trial) properties() string {
	var b strings.Builder
	add := func(applies bool, name string, value any) {
		if applies {
			b.WriteString(element(name, value))
		}
	}
	add(r.mode == passive, "kz:connect.pacing", "off")
	add(r.Is("limit", "maximum"), "kz:connect.maximum", r.maximum())
	add(r.Is("limit", "rate"), "kz:connect.rate", r.rate())
	add(r.Is("limit", "handshakes"), "kz:connect.handshakes", r.handshakes())
	add(r.replicas() > 1, "kz:connect.policy", r.Get("replicas"))
	add(r.Is("pool", "backup"), "kz:connect.weights", "1,1,1,0")
	add(r.Is("resend", "status"), "kz:connect.retry.status", "502 503 504")
	add(r.Is("option", "headers"), "kz:request.header.set", addedHeader+": yes")
	add(r.Is("option", "headers"), "kz:request.header.remove", removedHeader)
	add(r.Is("option", "probe"), "kz:connect.probe", "/health")
	add(!r.Is("checks", "default"), "kz:connect.probe.interval", r.probeInterval())
	add(r.Is("checks", "tuned"), "kz:connect.probe.timeout", "12 s")
	add(r.Is("checks", "tuned"), "kz:connect.probe.status", "200-299 401")
	add(r.Is("checks", "tuned"), "kz:connect.probe.failures", r.checksInARow())
	add(r.Is("checks", "tuned"), "kz:connect.probe.passes", r.checksInARow())
	add(r.Is("hold", "on"), "kz:connect.retry.duration", holdTime)
	add(!r.Is("cookie", "off"), "kz:connect.cookie", cookieName)
	add(r.Is("cookie", "moved-by-drains"), "kz:connect.drain.sessions", "move")
	add(r.Is("option", "buffer"), "kz:request.buffer", "64k")
	add(r.Is("session", "grace"), "kz:client.grace", "2 s")
	add(r.Is("session", "grace"), "kz:client.window", "96k")
	add(r.Is("session", "handover"), "kz:handover", "any-end")
	return b.String()
}

func (r *trial) connectOptions() string {
	if !r.Is("resend", "redirects") {
		return ""
	}
	return element("connect-options", element("http.maximum.redirects", 2))
}

func element(name string, content any) string { return fmt.Sprintf("<%s>%v</%[1]s>", name, content) }
