package conf

import (
	"strings"
	"time"
)

// Gateway is the kz:gateway block: settings of the whole process.
type Gateway struct {
	DrainTimeout       time.Duration `conf:"kz:drain.timeout"`
	DrainFinishes      bool          `conf:"kz:drain.mode"`
	DrainKeepsPorts    bool          `conf:"kz:drain.ports"`
	DrainCloseCode     int           `conf:"kz:drain.close.code"`
	DrainLinger        time.Duration `conf:"kz:drain.linger"`
	DrainLingerAlone   time.Duration `conf:"kz:drain.linger,except"`
	DrainLingerPolled  time.Duration `conf:"kz:drain.linger,derived"`    // in the mode finish, while /ready is polled; 0: no longer than otherwise
	DrainThreshold     int           `conf:"kz:drain.failure.threshold"` // 0: the linger does not follow the polling
	Loops              int           `conf:"kz:loops"`                   // 0: one per CPU
	KernelBuffer       int64         `conf:"kz:kernel.buffer"`           // 0 leaves it to the kernel
	HandshakeTimeout   time.Duration `conf:"kz:handshake.timeout"`
	FirstByteTimeout   time.Duration `conf:"kz:handshake.timeout,derived"` // 0: the port's http.keepalive.timeout
	CloseTimeout       time.Duration `conf:"kz:ws.close.timeout"`
	SendTimeout        time.Duration `conf:"kz:send.timeout"`
	SilenceTimeout     time.Duration `conf:"kz:silence.timeout"` // 0 leaves it to the kernel
	BackendRedials     int           `conf:"kz:backend.redials"`
	BackendMaxAge      time.Duration `conf:"kz:backend.max.age"` // 0 is unlimited
	ProxyHeartbeat     bool          `conf:"kz:proxy.heartbeat"`
	EmulatedIdle       time.Duration `conf:"kz:wse.idle.timeout"`
	DatagramIdle       time.Duration `conf:"kz:udp.idle.timeout"`
	MaximumConnections int           `conf:"kz:maximum.connections"` // 0: from the fd limit
	RequestBufferTotal int64         `conf:"kz:request.buffer.total"`
	RebalanceRate      int           `conf:"kz:rebalance.rate"` // clients a second; 0: none
	RebalancesAll      bool          `conf:"kz:rebalance.clients"`
	ObservesIllMembers bool          `conf:"kz:ill.members"`
	ServerHeader       string        `conf:"kz:server.header"`    // else Config.Product
	BridgeDirectory    string        `conf:"kz:bridge.directory"` // absolute; "" serves no bridge pages
	AccessLog          string        `conf:"kz:access.log"`       // stdout or an absolute path; "" for none
	AccessLogJSON      bool          `conf:"kz:access.log.format"`
	RequestIDHeader    string        `conf:"kz:request.id.header"`    // "": requests get no ID
	LogTimestamps      Override      `conf:"kz:log.timestamps"`       // of the command's choice
	PortMapping        bool          `conf:"kz:balance.port-mapping"` // H-3 and H-4 are off
	ReloadOnChange     bool          `conf:"kz:reload.on-change"`
	NoHostFallback     bool          `conf:"kz:host.fallback"`

	Operators Operators
}

var gatewayBlock = blockOf("kz:gateway",
	row("kz:drain.linger", Interval, "1 s", "Delay between failing `/ready` and refusing new sessions, so that load balancers can react. The default is [longer if `/ready` is polled](draining.md#the-linger)").except("0", "without other members").zeroIsDefault(),
	row("kz:drain.failure.threshold", Integer, "3", "Failed readiness checks after which a load balancer removes the member. Unless `kz:drain.linger` is set, the [linger](draining.md#the-linger) covers that many checks at the observed interval. With 0, the linger follows the checks only for `kzfast drain` in the mode `finish`, and then covers three of them").within(0, 100),
	row("kz:drain.timeout", Interval, "30 s", "Grace period of a shutdown. WebSockets are closed gradually during its first half, and requests still open at its end are aborted"),
	oneOf("kz:drain.mode", "finish", "How `kzfast drain` ends sessions: `gradual` starts at once, and `finish` lets them run until shortly before the deadline. A shutdown is always gradual", means("gradual", false), means("finish", true)),
	oneOf("kz:drain.ports", "close", "Whether a shutdown closes [the ports of TCP and WebSockets](draining.md#in-a-shutdown) before the others", means("close", false), means("keep", true)),
	row("kz:drain.close.code", Integer, "1001", "Close code for WebSockets that a drain closes").within(1000, 4999),
	row("kz:loops", Integer, "0", "Number of event loops").unset("one per CPU").within(0, 256).needs(NewProcess),
	row("kz:handshake.timeout", Interval, "5 s", "Timeout for the request headers, from their first byte. If set, it also replaces `http.keepalive.timeout` for the first byte of a connection").zeroIsDefault(),
	// Longer than nginx's 60 s: a Linux peer opens its window only after reading up to 150 kB, which takes 75 s at 2 kB/s.
	row("kz:send.timeout", Interval, "90 s", "Reset a connection whose client or backend reads nothing for this long while data is waiting").zeroIsDefault().needs(NewProcess),
	row("kz:silence.timeout", Interval, "8 s", "Close a backend connection on which the backend's host acknowledges nothing for this long, and for 3 s at least. A slow or frozen process is not [silent](backend-connections.md#silent-backends). 0 leaves it to the kernel. Linux only"),
	row("kz:backend.redials", Integer, "0", "How often a refused connection is dialed again at once before its address counts as down. For [backends behind a virtual IP](backend-connections.md#backends-behind-a-virtual-ip)").within(0, 100),
	row("kz:backend.max.age", Interval, "0", "Age after which a pooled connection to a backend or an authentication server [gets no further request](backend-connections.md#backends-behind-a-virtual-ip). 0 is unlimited"),
	row("kz:proxy.heartbeat", Switch, "enabled", "Give kzfast.js a heartbeat [through `http.proxy`](protocol.md#through-httpproxy). It then notices a silent member"),
	row("kz:ws.close.timeout", Interval, "5 s", "[Timeout for a peer's close frame](limits.md#the-closing-handshake), once it has received the gateway's").zeroIsDefault(),
	row("kz:wse.idle.timeout", Interval, "60 s", "Timeout for an emulated WebSocket without requests").zeroIsDefault(),
	row("kz:udp.idle.timeout", Interval, "60 s", "Idle timeout of a UDP client, unless `ws.inactivity.timeout` is set").zeroIsDefault(),
	row("kz:maximum.connections", Integer, "0", "Maximum open connections").unset("80% of the open-file limit").within(0, 1<<31-1),
	row("kz:rebalance.rate", Integer, "0", "Clients per second that a member with more than its share sends to the others. 0 disables [rebalancing](draining.md#rebalancing)").within(0, 100000),
	oneOf("kz:rebalance.clients", "redirected", "Which clients are rebalanced: those that a balancer has `redirected`, or `all` WebSockets, which are closed with 1012 and must reconnect", means("redirected", false), means("all", true)),
	oneOf("kz:ill.members", "avoid", "What balancers do about a member that [fails its clients](balancer.md#ill-members): `avoid` it, or only `observe` it and raise the alarm", means("avoid", false), means("observe", true)),
	row("kz:kernel.buffer", Size, "1M", "Size of the kernel's receive buffer for each connection. A client can send half of it per round trip. Unsent data in the kernel is limited to an eighth of this size, or to the whole size in a download. 0 leaves the buffers to the kernel, as is always the case for tunnels and their ports").needs(NewProcess),
	requestBufferTotalRow,
	row("kz:reload.on-change", Switch, "disabled", "Reload when the configuration, its includes, user files or key files change on disk. Cluster members stagger their reloads over up to 5 s"),
	oneOf("kz:host.fallback", "off", "A path that no accept of the request's host serves gets 404. With `on` it [falls back](hosts.md#paths-that-a-host-does-not-serve) to wildcard hosts and `0.0.0.0`", means("on", false), means("off", true)),
	row("kz:server.header", Name, "", "Value of the `Server` header").unset("`kzfast`; `Kaazing Gateway` if the root element declares a KAAZING namespace but not `kz`"),
	row("kz:bridge.directory", Path, "", "Bridge pages for KAAZING Gateway's JavaScript client: `/?.kr=NAME` serves `NAME.html`"),
	oneOf("kz:log.timestamps", "enabled", "Begin each line of the text log with the time, unless the output goes to journald. If it is unset, `kzfast run` does so, and `kzfast -config` does not", means("enabled", ForceOn), means("disabled", ForceOff)).inKaazingFiles(""),
	row("kz:access.log", Path, "off", "Access log file, `stdout` or `off`. One line per HTTP request and per closed session. Rotated at 100 MB, keeping 10 files, and reopened on SIGUSR1").perHost(),
	oneOf("kz:access.log.format", "text", "Format of the access log", means("text", false), means("json", true)),
	requestIDRow,
).with(operatorRows...).with(
	oneOf("kz:balance.port-mapping", "refused", "Whether accept and balance URIs may differ in port, path and scheme", means("refused", false), means("allowed", true)),
	row("kz:idle.connections", Name, "", "Limit of idle backend connections").as(Ignored, "idle backend connections follow the demand, unless http.keepalive.connections limits them"),
).fills(Gateway{})

// polledLinger covers HAProxy's default of three failed checks, 2 s apart.
const polledLinger = 7 * time.Second

func (l *loader) resolveGateway() {
	s := settingsOf(gatewayBlock, l.java[gatewayBlock], l.gatewayFromEnvironment(), l.root.one("kz:gateway"))
	g := &l.cfg.Gateway
	s.fill(g)
	l.applyDefaults(l.root, nil, s, g)
	if s.overrides("kz:handshake.timeout") {
		g.FirstByteTimeout = g.HandshakeTimeout
	}
	if s.overrides("kz:drain.linger") {
		g.DrainThreshold = 0
	} else if g.DrainFinishes {
		g.DrainLingerPolled = polledLinger
	}
	if g.ServerHeader == "" {
		g.ServerHeader = l.cfg.Product()
	}
	switch g.AccessLog {
	case "off":
		g.AccessLog = ""
	case "stdout":
	default:
		l.warnOfLogTarget(s.node("kz:access.log"))
		l.locate(&g.AccessLog)
	}
	l.locate(&g.BridgeDirectory, &g.Operators.Socket, &g.Operators.TokenFile)
	l.checkRequestID(s, g)
	if g.RebalancesAll && g.RebalanceRate == 0 {
		l.errorf(s.pos("kz:rebalance.clients"), "KZ-16", "<kz:rebalance.clients> all needs a rate; set <kz:rebalance.rate> to the clients per second that a member may close, such as 50")
	}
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
	return !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' })
}
