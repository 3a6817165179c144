package conf

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/session/mode"
)

// ProxyProperties of types proxy and amqp.proxy.
type ProxyProperties struct {
	MaximumPendingBytes     int64         `conf:"maximum.pending.bytes"` // reading from the source stops above it
	MaximumRecoveryInterval time.Duration // 0: stays published while the back end is gone
	PreparedConnections     int           `conf:"prepared.connection.count"` // opened ahead of clients; 0 with strategy prepared: one per loop
	ConnectStrategy         mode.Strategy `conf:"connect.strategy"`
	Outage                  mode.Outage   `conf:"kz:outage"`
	Handover                mode.Handover `conf:"kz:handover"`
	HandoverWait            time.Duration `conf:"kz:handover.wait"`   // of a client without a back end
	HandoverMemory          int64         `conf:"kz:handover.memory"` // bytes of a client's latest messages
	ForwardControl          bool          `conf:"kz:control.frames"`
	Resume                  ResumeOptions
	Headers                 HeaderOptions
	Upstream                Upstream
}

// HandsOver reports whether clients move to another backend when theirs ends.
func (p *ProxyProperties) HandsOver() bool { return p.Handover != mode.NoHandover }

var proxyType = &serviceType{
	name: "proxy", needs: "accept", takes: "connect connect-options balance notify" + usual,
	accepts: slices.Concat(wsSchemes, httpSchemes), connects: proxySchemes,
	properties: blockOf("proxy properties", proxyRows...).inAnyOrder().fills(ProxyProperties{}),
	check:      (*loader).checkProxy,
}

var amqpProxyType = &serviceType{
	name: "amqp.proxy", needs: "accept", takes: "connect connect-options balance" + usual,
	accepts: wsSchemes, connects: proxySchemes,
	properties: blockOf("amqp.proxy properties", proxyRows...).with(
		row("virtual.host", Text, "", "Virtual host of the broker").as(Ignored, "the client names the virtual host that it opens, here as with KAAZING Gateway; the broker's permissions decide whether it may"),
	).inAnyOrder().withOthers("amqp.proxy runs as a plain proxy; the property has no effect").fills(ProxyProperties{}),
	check: (*loader).checkProxy,
}

// Only connections to the first backend are opened in advance.
var preparable = scope{name: "a first backend that is `tcp`, `ssl` or `pipe` and not tunneled", includes: func(s *Service) bool {
	if len(s.Connects) == 0 {
		return false
	}
	first := s.Connects[0]
	return first.Raw() && first.Scheme != "udp" && !s.reverses(first) && sessionAccepts.includes(s)
}}

var strategyWords = []word[mode.Strategy]{means("immediate", mode.Immediate), means("prepared", mode.Prepared), means("deferred", mode.Deferred)}

var proxyRows = slices.Concat([]Entry{
	row("connect", URIValue, "", "Old form of the service's `connect`").perHost(),
	row("maximum.pending.bytes", Size, "64000", "Backpressure: bytes queued for one side at which reading from the other side pauses. Reading resumes at half").zeroIsDefault().on(sessionAccepts),
	row("maximum.recovery.interval", Integer, "0", "Maximum seconds between checks of a lost backend, during which the service refuses clients. With 0 it keeps accepting them").within(0, 1<<31-1).breaking("S-13", ""),
	row("prepared.connection.count", Integer, "0", "Backend connections opened in advance, in total, and at least one per event loop").within(0, 1<<20).breaking("S-13", "").needs(NewProcessForTunnels).on(preparable.or(innerGateways)),
	oneOf("connect.strategy", "immediate", "When to connect to the backend. WebSocket and tunnelled backends cannot be prepared, and are connected when the client arrives", strategyWords...).unset("`prepared` if a count is set, else `immediate`").breaking("S-12", "").on(sessionAccepts),
	oneOf("kz:outage", "any-end", "Which backend disconnects close clients with 1011 to 1013 (reconnect) instead of 1000. `any-end`: all without a close frame. `failure`: all but an orderly TCP close. KAAZING Gateway's clients always get 1000",
		means("any-end", mode.AnyEnd), means("failure", mode.Failure), means("never", mode.Never)).on(sessionAccepts),
	controlFramesRow,
	row("internal.maximum.transferred.bytes", Size, "", "Internal to KAAZING Gateway").as(Ignored, "it is internal to KAAZING Gateway"),
}, headerRows, handoverRows, resumeRows, upstreamRows, healthCheckRows, cookieRows)

// checkProxySchemes finds accepts and connects of a proxy that have nothing to say to each other.
// A plain HTTP request carries its body to a stream, or to another HTTP server, and back.
func (l *loader) checkProxySchemes(n *node, s *Service) {
	http := func(u URI) bool { return slices.Contains(httpSchemes, u.Scheme) }
	for _, c := range s.Connects {
		for _, a := range s.Accepts {
			switch {
			case http(c) && !http(a.URI):
				l.errorf(a.Pos, "U-3", "%s: traffic to %s cannot become a request to %s; accept http, or connect to the backend with ws, tcp or udp", l.service(n), a.URI, c)
			case http(a.URI) && (c.Scheme == "ws" || c.Scheme == "wss"):
				l.errorf(a.Pos, "U-3", "%s: a request to %s cannot become a WebSocket to %s; accept ws, or use the type http.proxy", l.service(n), a.URI, c)
			case http(a.URI) && s.Carrier(c).Datagrams:
				l.errorf(a.Pos, "KZ-23", "%s: a request to %s cannot become datagrams to %s in a tunnel; accept ws or udp, or let a proxy inside accept http and connect to udp", l.service(n), a.URI, c)
			default:
				continue
			}
			return
		}
		if by := s.Carrier(c); s.ConnectOptions.ProxyProtocol && (by.URI.Scheme == "udp" || by.Datagrams) {
			l.errorf(n.pos, "KZ-16", "%s: <kz:proxy.protocol> cannot be used with %s, because datagrams have no connection to put the header on; remove it", l.service(n), c)
		}
	}
}

// suggestHTTPProxy warns of a proxy between HTTP and HTTP, which is rarely what its author wants.
func (l *loader) suggestHTTPProxy(n *node, s *Service) {
	i := slices.IndexFunc(s.Connects, func(u URI) bool { return slices.Contains(httpSchemes, u.Scheme) })
	if i >= 0 && slices.ContainsFunc(s.Accepts, func(a *Accept) bool { return slices.Contains(httpSchemes, a.URI.Scheme) }) {
		l.warnf(n.one("type").pos, "KZ-16", "%s: type %s sends every request to %s, without its path, query and headers; for a web site or an API write <type>http.proxy</type>", l.service(n), s.Type, s.Connects[i])
	}
}

// checkClientRequest finds back ends that cannot be asked what the client has asked.
func (l *loader) checkClientRequest(n *node, s *Service) {
	o := &s.ConnectOptions
	if !o.ClientRequest {
		return
	}
	written := l.connectSettings(n).text(connectRequestRow.Name)
	switch i := slices.IndexFunc(s.Connects, func(u URI) bool { return !u.plainWebSocket() }); {
	case !slices.ContainsFunc(s.Connects, URI.plainWebSocket):
		o.RequestForwarding = RequestForwarding{} // it may stand in service-defaults for others
	case i >= 0:
		l.errorf(n.pos, "KZ-16", "%s: <kz:connect.request> %s cannot be used with %s, which cannot receive a WebSocket client's request; remove one of the two", l.service(n), written, s.Connects[i])
	case s.Proxy.ConnectStrategy != mode.Immediate:
		l.errorf(n.pos, "KZ-16", "%s: <kz:connect.request> %s cannot be used with <connect.strategy> %s: the backend responds to the client's request, so it is only connected when that arrives; remove one of the two", l.service(n), written, wordFor(strategyWords, s.Proxy.ConnectStrategy))
	}
}

// connectInProperties adds a backend that is named in the old form.
func (l *loader) connectInProperties(n *node, s *Service, p settings) {
	if c := p.node("connect"); c != nil {
		if u, ok := l.serviceURI(n, c, l.typeOf(n)); ok && !slices.Contains(s.Connects, u) {
			l.carried(n, c, s.ConnectOptions.Transports, u)
			s.Connects = append(s.Connects, u)
		}
	}
}

func (l *loader) checkProxy(n *node, s *Service, p settings) {
	l.needConnect(n, s, p.has("connect"))
	l.checkProxySchemes(n, s)
	l.suggestHTTPProxy(n, s)
	l.noteLostRequests(n, s)
	x := s.Proxy
	if slices.ContainsFunc(s.Connects, s.reverses) { // tunnels are what waits for clients
		if x.PreparedConnections = 0; x.ConnectStrategy == mode.Prepared {
			x.ConnectStrategy = mode.Immediate
		}
	}
	x.MaximumRecoveryInterval = time.Duration(p.integer("maximum.recovery.interval")) * time.Second
	if s.ConnectOptions.ProxyProtocol && (x.ConnectStrategy == mode.Prepared || x.PreparedConnections > 0) {
		l.errorf(n.pos, "S-12", "%s: prepared connections are opened before the client is known, so <kz:proxy.protocol> cannot send its address; remove one of the two", l.service(n))
	}
	switch {
	case x.PreparedConnections == 0:
	case !p.has("connect.strategy"):
		x.ConnectStrategy = mode.Prepared
	case x.ConnectStrategy != mode.Prepared:
		l.errorf(p.pos("connect.strategy"), "S-12", "%s: <connect.strategy> %s contradicts <prepared.connection.count> %d; use prepared, or remove the count", l.service(n), p.text("connect.strategy"), x.PreparedConnections)
	}
	l.checkClientRequest(n, s)
	l.checkHeaders(n, s, p, &x.Headers)
	l.checkHandshakeHeaders(n, s, p)
	l.checkUpstream(n, s, p, &x.Upstream)
	l.checkPrepared(n, s, p)
	l.checkHandover(n, s, p)
	l.checkClientWindow(n, s, p)
}

// checkPrepared finds choices among back ends that come too late.
func (l *loader) checkPrepared(n *node, s *Service, p settings) {
	if s.Proxy.ConnectStrategy != mode.Prepared {
		return
	}
	for _, tag := range []string{"kz:connect.policy", "kz:connect.weights", "kz:connect.maximum", "kz:connect.rate"} {
		if p.has(tag) && p.text(tag) != p.block.row(tag).Default {
			l.errorf(p.pos(tag), "S-12", "%s: <%s> cannot be used with prepared connections, which are opened to the first backend before a client arrives; remove one of the two", l.service(n), tag)
		}
	}
}

func (l *loader) needConnect(n *node, s *Service, inProperties bool) {
	if len(n.all("connect")) == 0 && !inProperties {
		l.errorf(n.pos, "S-8", "%s: missing connect: a %s needs a backend; add <connect>", l.service(n), s.Type)
	}
}
