//go:build linux

package proxy

import (
	"bytes"
	"compress/flate"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// passOn has back ends asked what the client has asked.
const passOn = "<connect-options><kz:connect.request>client</kz:connect.request></connect-options>"

// The next back end gets what the first has not taken. Answers that come late reach the client before those of the next.
func TestHandover(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	b := backend.NewBackEnds(t, r, 2)
	c := r.Run(0, backend.HandsOver(b, "")).Connect(t, "/chat")
	c.Says(t, "a", "b")
	first := b.Next("")
	first.Takes("a", "b")
	first.Says("A")
	c.Hears(t, "A")
	c.Says(t, "c", "d")
	first.Takes("c", "d")
	first.Says("B") // the client has said more since
	first.Says("C") // just before the close frame
	first.Leaves("#3 joe, 3")
	c.Says(t, "e")
	next := b.Next("joe, 3")
	next.Takes("d", "e")
	next.Says("D")
	c.Hears(t, "B", "C", "D")
	if err := c.Send(harness.OpClose, []byte{0x0f, 0xa0}); err != nil {
		t.Fatal(err)
	}
	if code := next.Ends(); code != 4000 {
		t.Errorf("the back end is closed with %d, want the client's 4000", code)
	}
}

// A message whose fragments are on both sides of a restart arrives whole. One of the back end cannot.
func TestHandoverWithinAMessage(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	b := backend.NewBackEnds(t, r, 2)
	m := r.Run(0, backend.HandsOver(b, ""))

	c := m.Connect(t, "/chat")
	c.Says(t, "a")
	c.Fragment(0x01, []byte("one, "))
	first := b.Next("")
	first.Takes("a")
	_ = first.SetReadDeadline(harness.Deadline())
	if _, p, err := first.RawFrame(); string(p) != "one, " {
		t.Fatalf("the back end gets %q, %v", p, err)
	}
	first.Leaves("#1 t")
	c.Fragment(0x00, []byte("two, "))
	c.Fragment(0x80, []byte("three"))
	c.Says(t, "b")
	b.Next("t").Takes("one, two, three", "b")

	c = m.Connect(t, "/chat")
	first = b.Next("")
	first.Reply(0x01, []byte("half"))
	_ = c.SetReadDeadline(harness.Deadline())
	if _, p, err := c.AnyFrame(); string(p) != "half" {
		t.Fatalf("the client hears %q, %v", p, err)
	}
	first.Leaves("#0 t")
	if code, err := c.Ends(); code != 1012 {
		t.Errorf("close %d, %v; want 1012, as nobody can end the message", code, err)
	}
}

// Messages of several megabytes are sent again if kz:handover.memory has room for them.
//
//ci:slow // in the gate, the simulation covers this
func TestHandoverOfLargeMessages(t *testing.T) {
	t.Parallel()
	text := func(letter string) string { return strings.Repeat(letter, 3<<20) }
	// speaks has a client send while the test has the back ends read.
	speaks := func(t *testing.T, texts []string, properties ...string) (*harness.WSConn, *backend.BackEnds) {
		t.Parallel()
		r := harness.NewRig(t, 1)
		b := backend.NewBackEnds(t, r, 2)
		c := r.Run(0, backend.HandsOver(b, harness.Options("ws.maximum.message.size", "8m"), properties...)).Connect(t, "/chat")
		said := make(chan error, 1)
		go func() {
			var err error
			for i := 0; i < len(texts) && err == nil; i++ {
				err = c.Send(harness.OpText, []byte(texts[i]))
			}
			said <- err
		}()
		t.Cleanup(func() {
			if err := <-said; err != nil {
				t.Error(err)
			}
		})
		return c, b
	}
	t.Run("enough memory", func(t *testing.T) {
		c, b := speaks(t, []string{text("a"), text("b"), text("c")}, "kz:handover.memory", "16m")
		first := b.Next("")
		first.Takes(text("a"))
		first.Leaves("#1 t")
		next := b.Next("t")
		next.Takes(text("b"), text("c"))
		next.Says(text("d"))
		c.Hears(t, text("d"))
	})
	t.Run("taken", func(t *testing.T) {
		c, b := speaks(t, []string{text("a"), "b"})
		first := b.Next("")
		first.Takes(text("a"), "b")
		first.Leaves("#1 t")
		next := b.Next("t")
		next.Takes("b")
		next.Says("B")
		c.Hears(t, "B")
	})
	t.Run("too much", func(t *testing.T) {
		c, b := speaks(t, []string{text("a")})
		first := b.Next("")
		first.Takes(text("a"))
		first.Leaves("#0 t")
		if code, err := c.Ends(); code != 1012 {
			t.Errorf("close %d, %v; want 1012, as the message is lost", code, err)
		}
	})
}

// The next back end gets what the client has compressed, although it does not know how the last one was spoken to.
//
//ci:slow // in the gate, the simulation covers this
func TestHandoverOfCompressedMessages(t *testing.T) {
	t.Parallel()
	compressed := func(text string) []byte {
		var b bytes.Buffer
		w, _ := flate.NewWriter(&b, flate.BestSpeed)
		_, _ = io.WriteString(w, text)
		_ = w.Flush()
		return b.Bytes()[:b.Len()-4] // RFC 7692 §7.2.1
	}
	r := harness.NewRig(t, 1)
	b := backend.NewBackEnds(t, r, 2)
	m := r.Run(0, backend.HandsOver(b, harness.Options("kz:ws.compression", "enabled")))
	c, answer, err := harness.Knock(harness.Plain, m.Addr(), "ws://"+m.Addr()+"/chat", "Sec-WebSocket-Extensions: permessage-deflate")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if !strings.HasPrefix(answer.Header.Get("Sec-WebSocket-Extensions"), "permessage-deflate") {
		t.Fatalf("the client is answered %v", answer.Header)
	}
	one, two := strings.Repeat("one, ", 999), strings.Repeat("two, ", 999)
	c.Fragment(0xc1, compressed(one))
	c.Fragment(0xc1, compressed(two))
	p := compressed(one + two)
	c.Fragment(0x41, p[:9])
	first := b.Next("")
	first.Takes(one, two)
	first.Leaves("#1 t")
	c.Fragment(0x80, p[9:])
	b.Next("t").Takes(two, one+two)
}

func TestHandoverOverTLS(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	store, authority := harness.MakeCertificate(t, r.Members[0].IP, r.Network+".240")
	pair, err := tls.LoadX509KeyPair(store, store)
	if err != nil {
		t.Fatal(err)
	}
	b := (&backend.BackEnds{Secure: &tls.Config{Certificates: []tls.Certificate{pair}}}).Listen(t, r, 2)
	at := fmt.Sprintf("%s:%d", r.Members[0].IP, harness.FreePort())
	r.Run(0, "<security><keystore>"+harness.Elements("type", "PEM", "file", store)+"</keystore><truststore>"+harness.Elements("type", "PEM", "file", authority)+"</truststore></security>"+
		"<service><name>chat</name><accept>wss://"+at+"/chat</accept>"+b.Connects("/")+"<type>proxy</type>"+harness.Props("kz:handover", "resume")+"</service>")
	c, err := harness.Open(func(addr string) (net.Conn, error) {
		return tls.Dial("tcp4", addr, &tls.Config{InsecureSkipVerify: true})
	}, at, "wss://"+at+"/chat")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.Says(t, "a", "b")
	first := b.Next("")
	first.Takes("a", "b")
	first.Says("A")
	first.Leaves("#1 t")
	next := b.Next("t")
	next.Takes("b")
	next.Says("B")
	c.Hears(t, "A", "B")
}

// Clients whose conversation is made of HTTP requests stay as others do, and so do pages that only listen.
func TestHandoverOfEmulatedClients(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	b := backend.NewBackEnds(t, r, 2)
	m := r.Run(0, backend.HandsOver(b, "")+harness.Svc("events", "proxy", "sse", "/events", b.Connects("/"), harness.Props("kz:handover", "resume")))
	ctx, cancel := context.WithTimeout(r.Ctx, 3*harness.Patience)
	defer cancel()
	for _, kind := range harness.VendorKinds {
		for _, emulated := range []bool{false, true} {
			c := r.Vendor(t, "ws://"+m.Addr()+"/chat", vendorclient.Options{Kind: kind, NoNative: emulated, Trace: harness.NewSteps(t).Add})
			says := func(text string) {
				if err := c.Send(vendorclient.Text(text)); err != nil {
					t.Fatalf("%v, emulated %v: %v", kind, emulated, err)
				}
			}
			says("a")
			says("b")
			first := b.Next("")
			first.Takes("a", "b")
			first.Says("A")
			first.Leaves("#1 t")
			says("c")
			next := b.Next("t")
			next.Takes("b", "c")
			next.Says("B")
			for _, want := range []string{"A", "B"} {
				if got, err := c.Receive(ctx); string(got.Data) != want || err != nil {
					t.Errorf("%s%v, emulated %v: the client hears %q, %v; want %s", integrity.MarkRead(err), kind, emulated, got.Data, err, want)
				}
			}
		}
	}
	page := vendorclient.NewEventSource("http://"+m.Addr()+"/events", vendorclient.EventSourceOptions{Trace: harness.NewSteps(t).Add})
	defer page.Close()
	if err := page.Open(ctx); err != nil {
		t.Fatal(err)
	}
	first := b.Next("")
	first.Says("A")
	first.Leaves("#0 t")
	b.Next("t").Says("B")
	for _, want := range []string{"A", "B"} {
		if got, err := page.Next(ctx); got != want || err != nil {
			t.Errorf("the page hears %q, %v; want %s", got, err, want)
		}
	}
}

// A client that one member relays to another stays as others do.
func TestHandoverThroughAnotherMember(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	b := backend.NewBackEnds(t, r, 2)
	r.RunCluster("<service><name>balancer</name><accept>ws://{balancer}/chat</accept><type>balancer</type>" +
		harness.Props("kz:balancer.mode", "relay", "kz:balancer.policy", "round-robin", "kz:balancer.affinity", "none") + harness.Options("ws.bind", "{ip}:{port}") + "</service>" +
		harness.Svc("chat", "proxy", "ws", "/chat", b.Connects("/{ip}")+"<balance>ws://{balancer}/chat</balance>", harness.Props("kz:handover", "resume")))
	r.FormedAt("/chat")
	here, there := r.Members[0], r.Members[1]
	var c *harness.WSConn
	var first *backend.ServedClient
	for first == nil || first.Asked.URL.Path != "/"+there.IP {
		var err error
		if c, err = harness.Open(harness.Plain, here.Addr(), "ws://"+r.Authority()+"/chat"); err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		first = b.Next("")
	}
	c.Says(t, "a", "b")
	first.Takes("a", "b")
	first.Says("A")
	first.Leaves("#1 t")
	next := b.Next("t")
	next.Takes("b")
	next.Says("B")
	c.Hears(t, "A", "B")
}

// The next back end is asked what the client has asked, and may refuse it. The client then has to log in again.
func TestHandoverWithoutLogin(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusUnauthorized, http.StatusForbidden} {
		t.Run(harness.Itoa(status), func(t *testing.T) {
			t.Parallel()
			r := harness.NewRig(t, 1)
			b := (&backend.BackEnds{Refuses: func(asked *http.Request) int {
				if asked.Header.Get("Kz-Resume") != "" {
					return status
				}
				return 0
			}}).Listen(t, r, 3)
			m := r.Run(0, backend.HandsOver(b, passOn))
			c := m.Connect(t, "/chat")
			c.Says(t, "a")
			first := b.Next("")
			first.Takes("a")
			first.Leaves("#0 t")
			if code, err := c.Ends(); code != 1008 {
				t.Errorf("close %d, %v; want 1008", code, err)
			}
			b.Next("t")
			m.Connect(t, "/chat")
			b.Next("") // nobody was asked for the old client again
		})
	}
}

// What a client has said arrives although it leaves while no back end is there, and the gateway reloads.
func TestHandoverOfAClientThatLeaves(t *testing.T) {
	for name, waits := range map[string]bool{"and waits for the answer": true, "and gives up": false} {
		t.Run(name, func(t *testing.T) {
			harness.BothWays(t, func(t *testing.T) { testHandoverOfAClientThatLeaves(t, waits) })
		})
	}
}

func testHandoverOfAClientThatLeaves(t *testing.T, waits bool) {
	r := harness.NewRig(t, 1)
	b := backend.NewBackEnds(t, r, 1)
	m := r.Run(0, backend.HandsOver(b, ""))
	c := m.Connect(t, "/chat")
	c.Says(t, "a", "b")
	first := b.Next("")
	first.Takes("a", "b")
	b.TakeNobody()
	first.Leaves("#1 t")
	c.Says(t, "c")
	if err := c.Send(harness.OpClose, []byte{0x0f, 0xa0}); err != nil {
		t.Fatal(err)
	}
	if m.Reload(); !waits {
		c.Close()
	}
	m.Reload()
	b.ListenAgain()
	next := b.Next("t")
	next.Takes("b", "c")
	if code := next.Ends(); code != 4000 {
		t.Errorf("the back end is closed with %d, want the client's 4000", code)
	}
	if next.Close(); waits {
		if code, err := c.Ends(); code != 4000 {
			t.Errorf("close %d, %v; want the client's 4000", code, err)
		}
	}
}

// What a client has said arrives although it leaves at the same moment as its back end, which has not taken all of it.
func TestHandoverOfAClientThatLeavesWithItsBackEnd(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	b := backend.NewBackEnds(t, r, 2)
	c := r.Run(0, backend.HandsOver(b, "")).Connect(t, "/chat")
	c.Says(t, "a", "b")
	first := b.Next("")
	first.Takes("a", "b")
	if err := c.Send(harness.OpClose, []byte{0x0f, 0xa0}); err != nil {
		t.Fatal(err)
	}
	first.Ends()
	first.Leaves("#1 t")
	next := b.Next("t")
	next.Takes("b")
	if code := next.Ends(); code != 4000 {
		t.Errorf("the back end is closed with %d, want the client's 4000", code)
	}
	next.Close()
	if code, err := c.Ends(); code != 4000 {
		t.Errorf("close %d, %v; want the client's 4000", code, err)
	}
}

// A client is served while it waits for a back end, also for its first one.
func TestHandoverWhileNoBackEndIsThere(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	b := backend.NewBackEnds(t, r, 1)
	b.TakeNobody()
	c := r.Run(0, backend.HandsOver(b, "")).Connect(t, "/chat")
	waits := func(text string) {
		c.Says(t, text)
		if err := c.Send(harness.OpPing, []byte("mine")); err != nil {
			t.Fatal(err)
		}
		_ = c.SetReadDeadline(harness.Deadline())
		if op, p, err := c.AnyFrame(); op != harness.OpPong || string(p) != "mine" {
			t.Fatalf("the ping is answered with %d %q, %v", op, p, err)
		}
		b.ListenAgain()
	}
	waits("a")
	first := b.Next("")
	first.Takes("a")
	b.TakeNobody()
	first.Leaves("#1 t")
	waits("b")
	b.Next("t").Takes("b")
}

func TestHandoverWithoutAnotherBackEnd(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	b := backend.NewBackEnds(t, r, 2)
	c := r.Run(0, backend.HandsOver(b, "", "kz:handover.wait", "1s")).Connect(t, "/chat")
	first := b.Next("")
	b.TakeNobody()
	first.Leaves("#0 t")
	if code, err := c.Ends(); code != 1013 {
		t.Errorf("close %d, %v; want 1013", code, err)
	}
}

// A client that back ends hand over as soon as they get it is closed.
func TestHandoverInCircles(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	b := backend.NewBackEnds(t, r, 6)
	c := r.Run(0, backend.HandsOver(b, "")).Connect(t, "/chat")
	ended := make(chan int)
	go func() {
		code, _ := c.Ends()
		ended <- code
	}()
	for n := 0; ; n++ {
		select {
		case s := <-b.Served:
			s.Leaves("#0 t")
		case code := <-ended:
			if code != 1012 || n < 5 {
				t.Errorf("close %d after %d back ends; want 1012 after 5", code, n)
			}
			return
		}
	}
}

func TestHandoverAsksTheSame(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	b := backend.NewBackEnds(t, r, 2)
	m := r.Run(0, backend.HandsOver(b, passOn))
	m.Connect(t, "/chat/room?user=joe&n=1", "Cookie: a=1; b=2", "Authorization: Bearer x", "X-Own: y", "Origin: http://"+m.Addr())
	first := b.Next("")
	first.Leaves("#0 t")
	next := b.Next("t")
	for _, s := range []*backend.ServedClient{first, next} {
		if s.Asked.RequestURI != "/room?user=joe&n=1" {
			t.Errorf("asked %s", s.Asked.RequestURI)
		}
		for name, want := range map[string]string{"Cookie": "a=1; b=2", "Authorization": "Bearer x", "X-Own": "y", "Origin": "http://" + m.Addr()} {
			if got := s.Asked.Header.Get(name); got != want {
				t.Errorf("%s: %s, want %s", name, got, want)
			}
		}
	}
}

// A back end that cannot choose the reason of its close frame gives the token in its answer to the handshake. It is not
// for the client.
func TestHandoverByTheAnswerToAHandshake(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	b := (&backend.BackEnds{Lines: "Kz-Resume: secret\r\nX-Room: 7\r\n"}).Listen(t, r, 2)
	m := r.Run(0, backend.HandsOver(b, passOn))
	c, answer, err := harness.Knock(harness.Plain, m.Addr(), "ws://"+m.Addr()+"/chat")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if h := answer.Header; h.Get("X-Room") != "7" || h.Get("Kz-Resume") != "" {
		t.Errorf("the client is answered %v", h)
	}
	c.Says(t, "a")
	first := b.Next("")
	first.Takes("a")
	first.Leaves("")
	c.Says(t, "b")
	b.Next("secret").Takes("b")
}

// A token with a line break would add headers to the next request.
func TestHandoverOfAWrongToken(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	b := backend.NewBackEnds(t, r, 2)
	m := r.Run(0, backend.HandsOver(b, ""))
	for _, reason := range []string{"#0 t\r\nCookie: admin", "#0 t\nCookie: admin", "#0 t\x00", "#-1 t", "#99999999999999999999 t", "# t", "t"} {
		c := m.Connect(t, "/chat")
		b.Next("").Leaves(reason)
		if code, err := c.Ends(); code != 1012 {
			t.Errorf("%q: close %d, %v; want 1012", reason, code, err)
		}
	}
}

// A client that claims to have been handed over is not believed.
func TestHandoverIsNotForged(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	b := backend.NewBackEnds(t, r, 2)
	m := r.Run(0, backend.HandsOver(b, passOn)+strings.ReplaceAll(harness.Svc("chat", "proxy", "ws", "/chat", b.Connects("/"), passOn), "chat", "never"))
	for _, path := range []string{"/chat", "/never"} {
		m.Connect(t, path, "Kz-Resume: admin", "kz-resume: root")
		first := b.Next("")
		if path == "/chat" {
			first.Leaves("#0 joe")
			b.Next("joe")
		}
	}
}

// A client that waits for a back end goes on waiting after a reload of the gateway.
func TestHandoverDuringAReload(t *testing.T) { harness.BothWays(t, testHandoverDuringAReload) }

func testHandoverDuringAReload(t *testing.T) {
	r := harness.NewRig(t, 1)
	b := backend.NewBackEnds(t, r, 1)
	m := r.Run(0, backend.HandsOver(b, passOn))
	c := m.Connect(t, "/chat?user=joe")
	c.Says(t, "a", "b")
	first := b.Next("")
	first.Takes("a", "b")
	b.TakeNobody()
	first.Leaves("#1 t")
	c.Says(t, "c")
	m.Reload()
	c.Says(t, "d")
	b.ListenAgain()
	next := b.Next("t")
	if next.Asked.RequestURI != "/?user=joe" {
		t.Errorf("asked %s", next.Asked.RequestURI)
	}
	next.Takes("b", "c", "d")
	next.Says("B")
	c.Hears(t, "B")
}
