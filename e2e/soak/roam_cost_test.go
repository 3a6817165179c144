//go:build linux

package soak

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// costPayload has the size of the messages in the benchmarks.
var costPayload = []byte(strings.Repeat("x", 125))

// A costClient does as little as its protocol allows, so that both members meet the same pattern of writes.
type costClient interface {
	send() error    // starts a message on its way to the client
	receive() error // waits for it
	rest() error    // lets the gateway forget what it keeps
}

// drillRoamCost compares two members that differ only in kz:client.grace.
func drillRoamCost(t *testing.T, r *report) {
	for _, c := range []struct{ name, kind, scheme string }{
		{"WebSocket of proxy", "proxy", "ws"},
		{"WebSocket of http.proxy", "http.proxy", "http"},
		{"event stream", "http.proxy", "http"},
	} {
		r.part(t, c.name, func(t *testing.T) {
			rig := harness.NewRig(t, 2)
			backend, connect := costSockets(t, rig.Members[0].IP)
			if c.name == "event stream" {
				backend, connect = costStreams(t, rig.Members[0].IP)
			}
			for i, grace := range []string{"0", "1 s"} {
				rig.Run(i, harness.Elements("kz:gateway", harness.Elements("kz:loops", "1", "kz:admin.pprof", "enabled"))+
					harness.Svc("cost", c.kind, c.scheme, "/", harness.Elements("connect", c.scheme+"://"+backend+"/"), harness.Props("kz:client.grace", grace)))
			}
			compareCost(r, c.name, rig.Members[0], rig.Members[1], connect)
		})
	}
}

func compareCost(r *report, name string, off, on *harness.Member, connect func(*harness.Member) costClient) {
	const talkers = 100
	idlers := max(size(2000), talkers)
	// Both members are measured over the same period, because their metric histories grow while a stream's events expire.
	offBefore, onBefore := footprintOf(off).heap, footprintOf(on).heap
	plain, resumable := idleClients(off, idlers, connect), idleClients(on, idlers, connect)
	harness.Eventually(on.T, harness.Patience, func() bool { return sumOf("gateway_resumable_kept_bytes", "", off, on) == 0 }, "idle clients keep buffers")
	plainBytes, resumableBytes := (footprintOf(off).heap-offBefore)/float64(idlers), (footprintOf(on).heap-onBefore)/float64(idlers)
	r.goal(name+": more live heap of an idle client", resumableBytes-plainBytes <= 300,
		fmt.Sprintf("%.0f bytes (%.0f against %.0f)", resumableBytes-plainBytes, resumableBytes, plainBytes), "300 bytes")

	var withs, withouts, ratios []float64
	for i := range rounds(9) {
		without, with := messageCost(off, plain[:talkers]), messageCost(on, resumable[:talkers])
		r.say("%s, round %d: %.2f against %.2f µs a message", name, i+1, with, without)
		withs, withouts, ratios = append(withs, with), append(withouts, without), append(ratios, with/without)
	}
	r.goal(name+": CPU time of a message", median(ratios) <= 1.15,
		fmt.Sprintf("%.2f x (%.1f against %.1f µs)", median(ratios), median(withs), median(withouts)), "1.15 x")
}

// idleClients connects n clients that get one message each.
func idleClients(m *harness.Member, n int, connect func(*harness.Member) costClient) (clients []costClient) {
	for range n {
		c := connect(m)
		costStep(m, []costClient{c}, costClient.send, costClient.receive, costClient.rest)
		clients = append(clients, c)
	}
	return clients
}

// messageCost returns the microseconds of CPU time that m spends on a message.
func messageCost(m *harness.Member, clients []costClient) float64 {
	const turns = 600 // which makes an error of 1 % of the kernel's ticks
	before := m.CPU()
	for range turns {
		costStep(m, clients, costClient.send, costClient.receive)
	}
	return float64((m.CPU() - before).Microseconds()) / float64(turns*len(clients))
}

// costStep has all clients take one step after the other.
func costStep(m *harness.Member, clients []costClient, steps ...func(costClient) error) {
	for _, step := range steps {
		for _, c := range clients {
			if err := step(c); err != nil {
				m.T.Fatal(err)
			}
		}
	}
}

// A costSocket is a WebSocket whose backend echoes.
type costSocket struct {
	ws       *harness.WSConn
	secret   string // "" without a session
	received int
}

func costSockets(t *testing.T, ip string) (backend string, connect func(*harness.Member) costClient) {
	echo := func(_ *http.Request, ws *harness.WSConn) {
		for m, err := nextMessage(ws); err == nil; m, err = nextMessage(ws) {
			ws.Reply(0x80|harness.OpText, m)
		}
	}
	return harness.WSBackend(t, ip, echo).Addr, func(m *harness.Member) costClient {
		ws, res, err := harness.Knock(harness.Plain, m.Addr(), "ws://"+m.Addr()+"/", "Kz-Session: word")
		if err != nil || res.Status != http.StatusSwitchingProtocols {
			t.Fatalf("%+v, %v", res, err)
		}
		t.Cleanup(func() { ws.Close() })
		_ = ws.SetDeadline(time.Time{})
		c := &costSocket{ws: ws}
		if res.Header.Get("Kz-Session") != "" {
			greeting, err := ws.Next()
			if err != nil {
				t.Fatal(err)
			}
			c.secret = strings.Fields(string(greeting))[1]
		}
		return c
	}
}

func (c *costSocket) send() error { return c.ws.Send(harness.OpText, costPayload) }

func (c *costSocket) receive() error {
	m, err := c.ws.Next()
	for err == nil && m[0] != costPayload[0] { // an acknowledgement
		m, err = c.ws.Next()
	}
	const quarterWindow = 64 << 10
	if c.received++; err == nil && c.received%(quarterWindow/(len(costPayload)+16)) == 0 {
		return c.rest()
	}
	return err
}

func (c *costSocket) rest() error {
	if c.secret == "" {
		return nil
	}
	return c.ws.Send(harness.OpText, fmt.Appendf(nil, "\uf0ffA%s %d", c.secret, c.received))
}

// A costStream is both ends of an event stream.
type costStream struct {
	backend net.Conn
	body    *bufio.Reader
}

func costStreams(t *testing.T, ip string) (backend string, connect func(*harness.Member) costClient) {
	responding := make(chan net.Conn, 1)
	respond := func(c net.Conn) {
		if _, err := http.ReadRequest(bufio.NewReader(c)); err != nil { // a health check
			return
		}
		fmt.Fprint(c, "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n")
		responding <- c
		_ = c.SetDeadline(time.Time{})
		_, _ = io.Copy(io.Discard, c)
	}
	return harness.NewServer(t, ip, respond).Addr, func(m *harness.Member) costClient {
		res, err := http.Get("http://" + m.Addr() + "/") //nolint:bodyclose // at the end of the test
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { res.Body.Close() })
		return &costStream{harness.Await(t, responding), bufio.NewReader(res.Body)}
	}
}

func (c *costStream) send() error {
	_, err := fmt.Fprintf(c.backend, "%x\r\ndata: %s\n\n\r\n", len("data: \n\n")+len(costPayload), costPayload)
	return err
}

func (c *costStream) receive() error {
	for {
		if line, err := c.body.ReadSlice('\n'); err != nil || len(line) == 1 {
			return err
		}
	}
}

func (c *costStream) rest() error { return nil }
