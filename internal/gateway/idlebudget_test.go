package gateway

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A dialCounter is a set of web servers that count their connections.
type dialCounter struct {
	dials, open atomic.Int64
	arrivals    atomic.Pointer[requestWave]
}

// A requestWave holds its responses until all its requests are in flight.
type requestWave struct {
	missing  atomic.Int64
	complete chan struct{}
}

func (w *requestWave) arrive(t *testing.T) {
	switch missing := w.missing.Add(-1); {
	case missing == 0:
		close(w.complete)
	case missing < 0:
		t.Error("a backend has got more requests than the clients have sent")
	}
	select {
	case <-w.complete:
	case <-t.Context().Done():
	}
}

// waveHeader tells the requests of clients from the health checks that a gateway sends during a slow run.
const waveHeader = "X-Wave: 1"

// listen starts a server, and returns its connect element.
func (d *dialCounter) listen(t *testing.T, at string) string {
	handle(t, testkit.Must(net.Listen("tcp", at)), func(c net.Conn) {
		d.open.Add(1)
		defer d.open.Add(-1)
		countDial, isOfWave := sync.OnceFunc(func() { d.dials.Add(1) }), false
		for lines := bufio.NewScanner(c); lines.Scan(); {
			if isOfWave = isOfWave || lines.Text() == waveHeader; lines.Text() != "" {
				continue
			}
			if isOfWave {
				countDial()
				d.arrivals.Load().arrive(t)
			}
			isOfWave = false
			io.WriteString(c, "HTTP/1.1 204 No Content\r\n\r\n")
		}
	})
	return "<connect>http://" + at + "/</connect>"
}

// waves has each client send n requests to a service, all clients at once, and returns the number of dials.
func (d *dialCounter) waves(t *testing.T, clients []net.Conn, service, n int) int {
	t.Helper()
	before, in := d.dials.Load(), bufio.NewReader(nil)
	for range n {
		wave := &requestWave{complete: make(chan struct{})}
		wave.missing.Store(int64(len(clients)))
		d.arrivals.Store(wave)
		for _, c := range clients {
			c.SetDeadline(time.Now().Add(patience))
			fmt.Fprintf(c, "GET /%d/ HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n", service, c.RemoteAddr(), waveHeader)
		}
		for _, c := range clients {
			in.Reset(c)
			if r, err := http.ReadResponse(in, nil); err != nil || r.StatusCode != http.StatusNoContent {
				t.Fatalf("service %d: response %v, error %v", service, r, err)
			}
		}
	}
	return int(d.dials.Load() - before)
}

// startProxies runs services with the paths /0/, /1/ and so on, whose idle connections do not time out.
func startProxies(t *testing.T, at, settings string, services int, connects, options string) *Gateway {
	var config strings.Builder
	for i := range services {
		fmt.Fprintf(&config, `<service><name>s%d</name><accept>http://%s/%[1]d/</accept>%[3]s<type>http.proxy</type><properties><kz:connect.policy>round-robin</kz:connect.policy></properties>
			<connect-options><http.keepalive.timeout>1h</http.keepalive.timeout>%s</connect-options></service>`, i, at, connects, options)
	}
	return run(t, load(t, "<kz:gateway>"+settings+"</kz:gateway>"+config.String()), slog.New(slog.DiscardHandler))
}

func openClients(t *testing.T, at string, n int) (clients []net.Conn) {
	for range n {
		c := testkit.Must(net.Dial("tcp", at))
		t.Cleanup(func() { c.Close() })
		clients = append(clients, c)
	}
	return clients
}

func TestSteadyLoadRarelyDials(t *testing.T) { // not parallel: it needs the CPUs
	testkit.Slow(t)
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil || files.Cur < 8192 {
		t.Skip("needs 8,192 open files")
	}
	for name, tt := range map[string]struct{ loops, backends, services, clients, waves int }{
		"16 loops and 30 backends": {16, 30, 1, 32, 150},
		"64 loops":                 {64, 4, 1, 128, 40},
		"1000 requests in flight":  {4, 1, 1, 1000, 2},
		"1000 services":            {4, 1, 1000, 100, 10},
	} {
		t.Run(name, func(t *testing.T) {
			d, at, connects := new(dialCounter), freeport.At(t, "127.0.0.1"), ""
			for range tt.backends {
				connects += d.listen(t, freeport.At(t, "127.0.0.1"))
			}
			startProxies(t, at, fmt.Sprintf("<kz:loops>%d</kz:loops>", tt.loops), tt.services, connects, "")
			clients := openClients(t, at, tt.clients)
			play := func() (dials int) {
				for service := 1; service < tt.services; service++ {
					dials += d.waves(t, clients[:1], service, 1)
				}
				return dials + d.waves(t, clients, 0, tt.waves)
			}
			warmup, dials, requests := play(), play(), tt.services-1+tt.clients*tt.waves
			for i := 0; i < 3 && dials > requests/100; i++ { // the pools have not yet seen their peaks
				dials = play()
			}
			t.Logf("%d dials for the first %d requests, and %d for the last", warmup, requests, dials)
			if dials > requests/100 {
				t.Error("more than 1% of the requests have dialed")
			}
		})
	}
}

func TestIdleConnectionsGiveWay(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const limit, busy = 100, 30
	d, at := new(dialCounter), freeport.At(t, "127.0.0.1")
	settings := fmt.Sprintf("<kz:loops>8</kz:loops><kz:maximum.connections>%d</kz:maximum.connections>", limit)
	g := startProxies(t, at, settings, 5, d.listen(t, freeport.At(t, "127.0.0.1")), "")
	clients := openClients(t, at, busy)
	for service := range 5 {
		g.listeners.Engine.Advance(time.Second) // ages are compared by the coarse clock
		if dials := d.waves(t, clients, service, 10); dials != busy {
			t.Errorf("service %d: %d dials for %d clients", service, dials, busy)
		}
	}
	for _, c := range openClients(t, at, limit-busy-10) {
		d.waves(t, []net.Conn{c}, 0, 1)
	}
	eventually(t, "idle connections are closed for clients", func() bool { return d.open.Load() < 10 })
}

func TestExplicitIdleLimitHoldsForAllLoops(t *testing.T) {
	t.Parallel()
	d, at := new(dialCounter), freeport.At(t, "127.0.0.1")
	g := startProxies(t, at, "<kz:loops>16</kz:loops>", 1, d.listen(t, freeport.At(t, "127.0.0.1")), "<http.keepalive.connections>5</http.keepalive.connections>")
	clients := openClients(t, at, 50)
	d.waves(t, clients, 0, 1)
	for i := range 10 {
		eventually(t, "five idle connections", func() bool { return d.open.Load() == 5 })
		g.listeners.Engine.Advance(time.Second)
		if dials := d.waves(t, clients[i:i+1], 0, 10); dials > 1 {
			t.Errorf("%d dials for the only busy client", dials)
		}
	}
}

func TestIdleConnectionsHaveNoLimitByDefault(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	d, at := new(dialCounter), freeport.At(t, "127.0.0.1")
	g := startProxies(t, at, "<kz:loops>1</kz:loops>", 1, d.listen(t, localAddr(t))+d.listen(t, localAddr(t)), "")
	clients := openClients(t, at, 440)
	d.waves(t, clients, 0, 1)
	for range 2 {
		g.listeners.Engine.Advance(2 * time.Second)
		if dials := d.waves(t, clients, 0, 1); dials != 0 {
			t.Errorf("%d dials, want none", dials)
		}
	}
}
