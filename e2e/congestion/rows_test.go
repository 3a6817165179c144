//go:build linux

package congestion

import (
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net"
	"slices"
	"sync"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

const (
	longFrameBytes = 900_000
	ownCloseCode   = 4001
)

// Package ws, at its defaults, gets through a gateway what it gets over a direct connection.
//
//ci:slow
func TestCongestionRows(t *testing.T) {
	harness.Need(t, harness.NodeModules)
	t.Parallel()
	relay, httpProxy := route{isRelayed: true}, route{service: "http.proxy"}
	runSideBySide(t, map[string]func(*testing.T){
		"messages/close before a slow backend":   closeBeforeSlowBackend,
		"messages/close before a slow client":    closeBeforeSlowClient,
		"messages/SIGTERM before a slow backend": sigtermBeforeSlowBackend,
		"messages/SIGTERM behind a rate limit":   sigtermBehindRateLimit,

		"control/ping at proxy":              func(t *testing.T) { pingBehindBacklog(t, route{}) },
		"control/ping at broadcast":          func(t *testing.T) { pingBehindBacklog(t, route{service: "broadcast"}) },
		"control/ping before a TCP backend":  pingBeforeTCPBackend,
		"control/client closes in a frame":   clientClosesInFrame,
		"control/backend closes in a frame":  backendClosesInFrame,
		"control/drain deadline in download": drainDeadlineInDownload,
		"control/SIGTERM in upload":          sigtermInUpload,

		"timers/inactivity in a long message":   inactivityInLongMessage,
		"timers/inactivity behind a relay":      inactivityBehindRelay,
		"timers/SIGTERM at http.proxy":          func(t *testing.T) { sigtermBeforeSlowClient(t, httpProxy, 0) },
		"timers/SIGTERM at the relaying member": func(t *testing.T) { sigtermBeforeSlowClient(t, relay, 0) },
		"timers/SIGTERM at the serving member":  func(t *testing.T) { sigtermBeforeSlowClient(t, relay, 1) },
	})
}

// Package websockets pings after 20 s, and closes with 1011 unless the pong arrives within another 20 s.
func TestWithWebsocketsCongestionRows(t *testing.T) {
	harness.Need(t, harness.NodeModules)
	packages, err := harness.PythonPackages()
	if err != nil {
		t.Skip(err)
	}
	t.Parallel()
	const messages = 300 // 30 s of reading
	r := route{}.newRig(t)
	backend, addr := startNodeBackend(r, peerPlan{Messages: messages, MessageBytes: 100_000})
	client := peer{harness.Start(t, r.Dir, "client", []string{"PYTHONPATH=" + packages, "PYTHONDONTWRITEBYTECODE=1"}, "python3",
		harness.Absolute(t, "python/congested.py"), route{}.start(r, "ws://"+addr+"/"), harness.Itoa(messages), "1000000")}
	client.await("open", nil)
	backend.await("open", nil)
	client.wantReceived(backend.send())
	wantCloseCode(t, 1000, client, backend)
	client.await("pong", nil)
}

// runSideBySide runs subtests that mostly wait all at once, which [testing.T.Parallel] limits to the number of cores.
func runSideBySide(t *testing.T, tests map[string]func(*testing.T)) {
	var running sync.WaitGroup
	for name, test := range tests {
		running.Go(func() { t.Run(name, test) })
	}
	running.Wait()
}

func closeBeforeSlowBackend(t *testing.T) {
	_, client, backend := route{}.connect(t, peerPlan{Messages: 300, MessageBytes: 400, CloseAfterSending: 1000}, peerPlan{WorkMillis: 70})
	backend.wantReceived(client.send())
	wantCloseCode(t, 1000, client, backend)
}

func closeBeforeSlowClient(t *testing.T) {
	_, client, backend := route{}.connect(t, peerPlan{WorkMillis: 70}, peerPlan{Messages: 300, MessageBytes: 400, CloseAfterSending: 1000})
	client.wantReceived(backend.send())
	wantCloseCode(t, 1000, client, backend)
}

func sigtermBeforeSlowBackend(t *testing.T) {
	sigtermWhileSending(t, route{}, peerPlan{Messages: 600, MessageBytes: 4000}, peerPlan{WorkMillis: 20})
}

func sigtermBehindRateLimit(t *testing.T) {
	limited := route{acceptOptions: []string{"kz:client.message.rate", "5/s"}}
	sigtermWhileSending(t, limited, peerPlan{Messages: 60, MessageBytes: 4000}, peerPlan{})
}

func sigtermInUpload(t *testing.T) {
	sigtermWhileSending(t, uploadRoute(), peerPlan{Messages: 1, MessageBytes: longFrameBytes}, peerPlan{BytesPerSecond: 60_000})
}

func uploadRoute() route { return route{acceptOptions: []string{"ws.maximum.message.size", "1M"}} }

func sigtermWhileSending(t *testing.T, ro route, clientPlan, backendPlan peerPlan) {
	r, client, backend := ro.connect(t, clientPlan, backendPlan)
	sent := client.send()
	backend.await("receiving", nil)
	r.Members[0].Terminate()
	backend.wantReceived(sent)
	wantCloseCode(t, 1001, client, backend)
}

const backlogBytes = 2_000_000

func pingingReader() peerPlan {
	return peerPlan{BytesPerSecond: 1_000_000, PingAfterBytes: 200_000, CloseAfterBytes: backlogBytes}
}

func pingBehindBacklog(t *testing.T, ro route) {
	_, client, backend := ro.connect(t, pingingReader(), peerPlan{Messages: 100, MessageBytes: backlogBytes / 100})
	sent := backend.send()
	client.await("pong", nil)
	client.wantReceived(sent)
	wantCloseCode(t, 1000, client)
}

func pingBeforeTCPBackend(t *testing.T) {
	r := route{}.newRig(t)
	data := slices.Concat(payload(0, backlogBytes/2), payload(1, backlogBytes/2))
	backend := harness.NewServer(t, backendHost(r), func(c net.Conn) {
		defer c.Close()
		c.Write(data)
		io.Copy(io.Discard, c)
	})
	client := startNodePeer(r, "client", route{}.start(r, "tcp://"+backend.Addr), pingingReader())
	client.await("pong", nil)
	digest := sha256.Sum256(data)
	if got := client.result().Received; got.Digest != hex.EncodeToString(digest[:]) {
		t.Errorf(integrity.Marker+"the client received %+v, want %d bytes with digest %x", got, len(data), digest)
	}
	wantCloseCode(t, 1000, client)
}

func clientClosesInFrame(t *testing.T) {
	_, client, backend := route{}.connect(t,
		peerPlan{BytesPerSecond: 200_000, CloseInFrame: ownCloseCode}, peerPlan{Messages: 1, MessageBytes: longFrameBytes})
	client.wantReceived(backend.send())
	wantCloseCode(t, ownCloseCode, client, backend)
}

func backendClosesInFrame(t *testing.T) {
	_, client, backend := uploadRoute().connect(t,
		peerPlan{Messages: 1, MessageBytes: longFrameBytes}, peerPlan{BytesPerSecond: 200_000, CloseInFrame: ownCloseCode})
	backend.wantReceived(client.send())
	wantCloseCode(t, ownCloseCode, client, backend)
}

func drainDeadlineInDownload(t *testing.T) {
	r, client, backend := route{gateway: []string{"kz:drain.mode", "finish"}}.connect(t,
		peerPlan{BytesPerSecond: 100_000}, peerPlan{Messages: 1, MessageBytes: longFrameBytes})
	sent := backend.send()
	client.await("receiving", nil)
	m := r.Members[0]
	m.Operate(m.Runs(), "drain", "--force", "--deadline", "1s")
	client.wantReceived(sent)
	wantCloseCode(t, 1001, client, backend)
}

func inactivityInLongMessage(t *testing.T) {
	const size = 4_000_000
	_, client, backend := route{service: "broadcast", acceptOptions: []string{"ws.inactivity.timeout", "6 s"}}.connect(t,
		peerPlan{BytesPerSecond: 400_000, CloseAfterBytes: size}, peerPlan{Messages: 1, MessageBytes: size})
	client.wantReceived(backend.send())
	wantCloseCode(t, 1000, client)
}

func inactivityBehindRelay(t *testing.T) {
	const size = 1_000_000
	_, client, backend := route{isRelayed: true, acceptOptions: []string{"ws.inactivity.timeout", "30 s"}}.connect(t,
		peerPlan{BytesPerSecond: 20_000, CloseAfterBytes: size}, peerPlan{Messages: 100, MessageBytes: size / 100})
	client.wantReceived(backend.send())
	wantCloseCode(t, 1000, client, backend)
}

// sigtermBeforeSlowClient stops a member while its client has 16 s of reading left.
func sigtermBeforeSlowClient(t *testing.T, ro route, member int) {
	r, client, backend := ro.connect(t, peerPlan{BytesPerSecond: 15_000}, peerPlan{Messages: 60, MessageBytes: 4000})
	sent := backend.send()
	client.await("receiving", nil)
	r.Members[member].Signal(syscall.SIGTERM)
	client.wantReceived(sent)
	wantCloseCode(t, 1001, client, backend)
}
