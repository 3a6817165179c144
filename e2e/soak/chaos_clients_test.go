//go:build linux

package soak

import (
	"crypto/tls"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// A chaosKind is what a client does. Each flow adds a shape, a security and a member by its seed.
type chaosKind struct {
	name       string
	via        chaosRoute
	mode       chaosMode
	traits     chaosTraits
	securities []chaosSecurity
	run        func(c *chaosRun, f *chaosFlow) // carries f out, and finishes it
}

// A chaosMode is the direction in which a flow's data goes.
type chaosMode int

const (
	modeEcho       chaosMode = iota // up, and down at the same time
	modeDownload                    // down; then the backend ends it
	modeEvents                      // down, as a response of the type text/event-stream
	modeUpload                      // up; over TCP the client then half-closes, and gets it back
	modeLateUpload                  // down; the backend half-closes, and then gets it back
	modeNoLogin                     // up, without the login that it needs
)

var (
	overAny      = []chaosSecurity{overPlain, overPlain, overTLS13, overTLS13, overTLS12}
	overAnyTLS   = []chaosSecurity{overTLS13, overTLS13, overTLS12}
	overPlainTCP = []chaosSecurity{overPlain}
)

var chaosKinds = []chaosKind{
	{"WebSocket echo", routeEcho, modeEcho, isWebSocket, overAny, runChaosWebSocket},
	{"WebSocket of the spare service", routeSpare, modeEcho, isWebSocket | isSpare, overAny, runChaosWebSocket},
	{"WebSocket with handover", routeChat, modeEcho, isWebSocket, overAny, runChaosWebSocket},
	{"WebSocket download", routeSocket, modeDownload, isWebSocket, overAny, runChaosWebSocket},
	{"WebSocket through http.proxy", routeWeb, modeEcho, isWebSocket | isHTTPProxied, overAny, runChaosWebSocket},
	{"WebSocket download through http.proxy", routeWeb, modeDownload, isWebSocket | isHTTPProxied, overAny, runChaosWebSocket},
	{"relayed WebSocket", routeRelay, modeEcho, isWebSocket, overAny, runChaosWebSocket},
	{"relayed WebSocket download", routeRelay, modeDownload, isWebSocket, overAny, runChaosWebSocket},
	{"WebSocket to the far backend", routeFarWeb, modeEcho, isWebSocket | isHTTPProxied, overAny, runChaosWebSocket},
	{"tunneled WebSocket", routeTunnelSocket, modeEcho, isWebSocket, overAny, runChaosWebSocket},
	{"tunneled WebSocket download", routeTunnelSocket, modeDownload, isWebSocket, overAny, runChaosWebSocket},

	{"HTTP/1.0 download", routeWeb, modeDownload, isRequest, overAny, runChaosHTTP10},
	{"HTTP/1.0 upload", routeWeb, modeUpload, isRequest, overAny, runChaosHTTP10},
	{"HTTP/1.0 file", routeFile, modeDownload, isRequest, overAny, runChaosHTTP10},
	{"HTTP/1.1 download", routeWeb, modeDownload, isRequest, overAny, runChaosHTTP},
	{"HTTP/1.1 upload", routeWeb, modeUpload, isRequest, overAny, runChaosHTTP},
	{"HTTP/1.1 full duplex", routeWeb, modeEcho, isRequest, overAny, runChaosHTTP},
	{"HTTP/1.1 event stream", routeWeb, modeEvents, isRequest, overAny, runChaosHTTP},
	{"HTTP/1.1 upload without a login", routeWeb, modeNoLogin, isRequest, overAny, runChaosNoLogin},
	{"HTTP/2 download", routeWeb, modeDownload, isRequest | isHTTP2, overAnyTLS, runChaosHTTP},
	{"HTTP/2 upload", routeWeb, modeUpload, isRequest | isHTTP2, overAnyTLS, runChaosHTTP},
	{"HTTP/2 full duplex", routeWeb, modeEcho, isRequest | isHTTP2, overAnyTLS, runChaosHTTP},
	{"HTTP/2 file", routeFile, modeDownload, isRequest | isHTTP2, overAnyTLS, runChaosHTTP},
	{"HTTP/1.1 download from the far backend", routeFarWeb, modeDownload, isRequest, overAny, runChaosHTTP},
	{"HTTP/2 upload to the far backend", routeFarWeb, modeUpload, isRequest | isHTTP2, overAnyTLS, runChaosHTTP},
	{"tunneled HTTP/1.0 download", routeTunnelWeb, modeDownload, isRequest, overAny, runChaosHTTP10},
	{"tunneled HTTP/1.1 upload", routeTunnelWeb, modeUpload, isRequest, overAny, runChaosHTTP},

	{"TCP echo", routeTCP, modeEcho, isTCP, overAny, runChaosTCP},
	{"TCP download", routeTCP, modeDownload, isTCP, overAny, runChaosTCP},
	{"TCP, half-closed by the client", routeTCP, modeUpload, isTCP, overAny, runChaosTCP},
	{"TCP, half-closed by the backend", routeTCP, modeLateUpload, isTCP, overAny, runChaosTCP},
	{"tunneled TCP echo", routeTunnelTCP, modeEcho, isTCP, overPlainTCP, runChaosTCP},
	{"tunneled TCP, half-closed by the client", routeTunnelTCP, modeUpload, isTCP, overPlainTCP, runChaosTCP},
}

// chaosBulkKinds move megabytes over plain connections, where a gateway can leave the copying to the kernel.
var chaosBulkKinds = []chaosKind{
	{"HTTP/1.1 large file", routeLargeFile, modeDownload, isRequest, overPlainTCP, runChaosHTTP},
	{"HTTP/1.1 download", routeWeb, modeDownload, isRequest, overPlainTCP, runChaosHTTP},
	{"HTTP/1.1 upload", routeWeb, modeUpload, isRequest, overPlainTCP, runChaosHTTP},
	{"TCP echo", routeTCP, modeEcho, isTCP, overPlainTCP, runChaosTCP},
	{"TCP download", routeTCP, modeDownload, isTCP, overPlainTCP, runChaosTCP},
	{"TCP, half-closed by the client", routeTCP, modeUpload, isTCP, overPlainTCP, runChaosTCP},
}

// chaosCrowds are the clients of every run, besides the subscribers of the feed.
var chaosCrowds = []struct {
	kinds          []chaosKind
	shapes         []chaosShape
	clientsPerKind int
}{
	{chaosKinds, chaosShapes, 2},
	{chaosBulkKinds, chaosBulkShapes, 1},
}

const chaosSubscribers = 6

// startClients starts clients that each run one flow after the other, until done is closed or the operations are overdue.
func (c *chaosRun) startClients(clients *sync.WaitGroup, done <-chan struct{}) {
	started := 0
	repeat := func(flow func(random *rand.Rand, entry *chaosGateway)) {
		started++
		random := chaosRandom(c.seed, 1000+started)
		clients.Go(func() {
			for time.Since(c.epoch) < 2*chaosSpan {
				c.pacer.awaitTurn()
				flow(random, c.outer[random.IntN(len(c.outer))])
				select {
				case <-done:
					return
				case <-time.After(time.Duration(100+random.IntN(400)) * time.Millisecond):
				}
			}
		})
	}
	for _, crowd := range chaosCrowds {
		for _, kind := range slices.Repeat(crowd.kinds, crowd.clientsPerKind) {
			repeat(func(random *rand.Rand, entry *chaosGateway) {
				shape := crowd.shapes[random.IntN(len(crowd.shapes))]
				if time.Since(c.epoch) > chaosSpan {
					shape = chaosBrief // so that the run ends with its last operation
				}
				kind.run(c, c.newFlow(kind, shape, entry, random))
			})
		}
	}
	for n := range chaosSubscribers {
		subscriber := &backend.FeedClient{R: &backend.FeedRig{Rig: c.Rig}, Number: n, Events: n%2 == 0}
		kind := chaosKind{name: "feed over WebSocket", via: routeFeed, traits: isWebSocket, securities: overPlainTCP}
		if subscriber.Events {
			kind.name, kind.traits = "feed as event stream", isFeedEvents
		}
		repeat(func(random *rand.Rand, entry *chaosGateway) {
			f := c.newFlow(kind, chaosShape{name: "resuming"}, entry, random)
			f.finish(f.subscribe(subscriber))
		})
	}
}

// A chaosConn is a client's connection, which can be half-closed.
type chaosConn interface {
	net.Conn
	CloseWrite() error
}

// connect opens the connection of f.
func (c *chaosRun) connect(f *chaosFlow) (chaosConn, error) {
	if f.idleConn != nil {
		return f.idleConn, nil
	}
	addr, _, _ := c.endpoint(f)
	raw, err := f.identity.dial(addr)
	if err != nil {
		return nil, err
	}
	_ = raw.SetDeadline(harness.Deadline())
	tcp := raw.(*net.TCPConn)
	if f.shape.readRate > 0 || f.shape.stall > 0 {
		_ = tcp.SetReadBuffer(64 << 10) // so that the gateway, not this kernel, holds what is unread
	}
	conn := chaosConn(tcp)
	if f.shape.fragmented {
		conn = chaosSplitter{conn}
	}
	if f.security == overPlain {
		return conn, nil
	}
	secure := tls.Client(conn, c.tlsConfig(f))
	if err := secure.Handshake(); err != nil {
		raw.Close()
		return nil, err
	}
	return secure, nil
}

// A chaosSplitter sends each write in three segments, the first of one byte.
type chaosSplitter struct{ chaosConn }

func (s chaosSplitter) Write(p []byte) (sent int, err error) {
	for _, end := range []int{min(1, len(p)), (len(p) + 1) / 2, len(p)} {
		if sent > 0 {
			time.Sleep(5 * time.Millisecond)
		}
		n, err := s.chaosConn.Write(p[sent:end])
		if sent += n; err != nil {
			return sent, err
		}
	}
	return sent, nil
}
