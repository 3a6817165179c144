package conf

import (
	"time"
)

// Gateway is the kz:gateway block: settings of the whole process.
type Gateway struct {
	DrainTimeout       time.Duration `conf:"kz:drain.timeout"`
	DrainCloseCode     int           `conf:"kz:drain.close.code"`
	DrainLinger        time.Duration `conf:"kz:drain.linger"`        // 0: a second where there are other members
	Loops              int           `conf:"kz:loops"`               // 0: one per CPU
	HandshakeTimeout   time.Duration `conf:"kz:handshake.timeout"`   // 0: the service's http.keepalive.timeout
	CloseTimeout       time.Duration `conf:"kz:ws.close.timeout"`    // 0: 5 s
	SendTimeout        time.Duration `conf:"kz:send.timeout"`        // 0: 90 s
	EmulatedIdle       time.Duration `conf:"kz:wse.idle.timeout"`    // 0: 60 s
	DatagramIdle       time.Duration `conf:"kz:udp.idle.timeout"`    // 0: 60 s
	MaximumConnections int           `conf:"kz:maximum.connections"` // 0: from the fd limit
	RebalanceRate      int           `conf:"kz:rebalance.rate"`      // clients a second; 0: none
	KernelBuffer       int64         `conf:"kz:kernel.buffer"`       // 0 leaves it to the kernel
	ServerHeader       string        `conf:"kz:server.header"`       // else Config.Product
	BridgeDirectory    string        `conf:"kz:bridge.directory"`    // absolute; "" serves no bridge pages
	AccessLog          string        `conf:"kz:access.log"`          // stdout or an absolute path; "" for none
	AccessLogJSON      bool          `conf:"kz:access.log.format=json"`
	PortMapping        bool          `conf:"kz:balance.port-mapping=allowed"` // H-3 and H-4 are off
	ReloadOnChange     bool          `conf:"kz:reload.on-change"`

	Operators Operators
}

var gatewayBlock = blockOf("kz:gateway",
	row("kz:drain.linger", Interval, "", "time between \"not ready\" and the end of accepting when the member drains, for load balancers to follow; a second where there are other members"),
	row("kz:drain.timeout", Interval, "30 s", "time sessions are given to end when the member drains"),
	row("kz:drain.close.code", Integer, "1001", "close code sent to sessions still open then").within(1000, 4999),
	row("kz:loops", Integer, "0", "event loops; 0 one per CPU").within(0, 256),
	row("kz:handshake.timeout", Interval, "0", "for the first byte of a connection's first request, and for a request's head from its first byte on; 0 is 30 s and 5 s"),
	row("kz:send.timeout", Interval, "0", "how long a client or backend may receive nothing while data waits for it; then its connection is reset; 0 is 90 s"),
	row("kz:ws.close.timeout", Interval, "0", "for a client's Close frame once it has received ours, then its connection is cut; 0 is 5 s"),
	row("kz:wse.idle.timeout", Interval, "0", "life of an emulated WebSocket whose client asks for nothing; 0 is 60 s"),
	row("kz:udp.idle.timeout", Interval, "0", "silence that ends the conversation with a udp client, where there is no ws.inactivity.timeout; 0 is 60 s"),
	row("kz:maximum.connections", Integer, "0", "connections at once; 0 from the limit of file descriptors").within(0, 1<<31-1),
	row("kz:rebalance.rate", Integer, "0", "clients a second that a member with more than its share sends back to the balancers, of those that return by themselves; 0 none").within(0, 100000),
	row("kz:kernel.buffer", Size, "1M", "memory the kernel may use for what one connection has received and nobody has read; an eighth of it may wait unsent; a client sends at most half of it per round trip; 0 leaves it to the kernel, as are tunnels and all that comes to the port of a meeting place"),
	row("kz:reload.on-change", Switch, "disabled", "reload, as at SIGHUP, when the configuration has changed on the disk: its file, those that it includes, and those of its users and of its keys; members of a cluster wait up to 5 s, not all the same time"),
	row("kz:server.header", Name, "", "text of the Server header; kzfast, or Kaazing Gateway if gateway-config does not declare the namespace urn:kzfast:config:1, as in files that were written for that"),
	row("kz:bridge.directory", Path, "", "directory of the bridge pages of KAAZING Gateway's JavaScript client, NAME.html for /?.kr=NAME"),
	row("kz:access.log", Path, "off", "file of the access log, a line for each HTTP request and for each conversation that ended; a new file every 100 MB, of which 10 are kept, or when SIGUSR1 says that the old one was moved away; stdout: with the log; off: none").perHost(),
	word("kz:access.log.format", "text", "form of its lines", "text", "json"),
).with(operatorRows...).with(
	word("kz:balance.port-mapping", "refused", "accept and balance URIs may differ in port, path and scheme", "refused", "allowed"),
).fills(Gateway{})

func (l *loader) resolveGateway() {
	s := settingsOf(gatewayBlock, l.java[gatewayBlock], l.root.one("kz:gateway"))
	g := &l.cfg.Gateway
	s.fill(g)
	if g.ServerHeader == "" {
		g.ServerHeader = l.cfg.Product()
	}
	switch g.AccessLog {
	case "off":
		g.AccessLog = ""
	case "stdout":
	default:
		l.locate(&g.AccessLog)
	}
	l.locate(&g.BridgeDirectory, &g.Operators.Socket, &g.Operators.TokenFile)
	if !sendableCode(g.DrainCloseCode) {
		l.errorf(s.pos("kz:drain.close.code"), "KZ-16", "<kz:drain.close.code> %d may not be sent in a close frame; use 1001, 1012 or a code from 3000 to 4999", g.DrainCloseCode)
	}
	if !isFieldValue(g.ServerHeader) {
		l.errorf(s.pos("kz:server.header"), "KZ-16", "<kz:server.header> %q holds characters a header may not; use printable ASCII", shown(g.ServerHeader))
	}
}

// Product is as what a gateway introduces itself to clients and back ends: those of a configuration
// that was written for its predecessor may know that by name.
func (c *Config) Product() string {
	if c.Own {
		return "kzfast"
	}
	return "Kaazing Gateway"
}

// sendableCode follows RFC 6455 §7.4.
func sendableCode(code int) bool {
	switch {
	case code >= 3000 && code <= 4999:
		return true
	case code >= 1000 && code <= 1014:
		return code != 1004 && code != 1005 && code != 1006
	}
	return false
}

func isFieldValue(s string) bool {
	for _, c := range []byte(s) {
		if c < ' ' || c > '~' {
			return false
		}
	}
	return true
}
