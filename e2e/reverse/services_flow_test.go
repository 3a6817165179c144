//go:build linux

package reverse

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// A tunnel passes on the end of one direction, and messages that are larger than a client's window.
func TestReverseEndsAndLargeMessages(t *testing.T) {
	t.Parallel()
	g := perimeter.NewGatehouse(t)
	large := make([]byte, 5<<20)
	_, _ = rand.Read(large)
	afterwards := harness.NewServer(t, g.Behind, func(c net.Conn) {
		defer c.Close()
		all, _ := io.ReadAll(c)
		_, _ = c.Write(all)
	})
	roomy := harness.Options("ws.maximum.message.size", "8M")
	g.Open(g.Outside("proxy", "tcp://{ip}:{raw}", "pipe://afterwards")+g.Outside("proxy", "ws://{ip}:{port}/echo", "ws://office/echo", roomy),
		g.Inside("proxy", "pipe://afterwards", "tcp://"+afterwards.Addr)+g.Inside("echo", "ws://office/echo", "", roomy))

	for _, said := range [][]byte{{}, []byte("short"), large} {
		c := g.Socket("tcp4", g.RawAddr(g.Outer)).(*net.TCPConn)
		_ = c.SetDeadline(harness.Deadline())
		if _, err := c.Write(said); err != nil || c.CloseWrite() != nil {
			t.Fatal(err)
		}
		if len(said) == len(large) {
			g.ReloadUnnoticed(g.Inner)
			g.ReloadUnnoticed(g.Outer)
		}
		if got, err := io.ReadAll(c); err != nil || !bytes.Equal(got, said) {
			t.Errorf("%s%d of %d bytes came back after the client's end: %v", integrity.MarkRead(err), len(got), len(said), err)
		}
	}

	c := g.Outer.Connect(t, "/echo")
	var message []byte
	for i, part := range slices.Collect(slices.Chunk(large, 2<<20)) {
		f := harness.Frame(2, part)
		f[0] = []byte{0x02, 0x00, 0x80}[i]
		message = append(message, f...)
	}
	go func() { _, _ = c.Write(message) }()
	_ = c.SetDeadline(harness.Deadline())
	var got []byte
	for first := byte(0); first&0x80 == 0; {
		var p []byte
		var err error
		if first, p, err = c.RawFrame(); err != nil {
			t.Fatal(err)
		}
		if got = append(got, p...); len(got) == len(p) {
			g.ReloadUnnoticed(g.Outer)
			g.ReloadUnnoticed(g.Inner)
		}
	}
	if !bytes.Equal(got, large) {
		t.Errorf(integrity.Marker+"%d of %d bytes came back, or others", len(got), len(large))
	}
}

// Clients and back ends that never read are held back, cost little memory, and hold up nobody else in their tunnel.
func TestReverseWithStoppedPeers(t *testing.T) {
	t.Parallel()
	harness.UsePlainBuild(t)
	const pairs, total = 12, 64 << 20
	g := perimeter.NewGatehouse(t)
	back, by := harness.NewServer(t, g.Behind, harness.BulkServer), perimeter.ByKzReverse(g.Place)
	g.Open(by.ShopFront()+g.Outside("proxy", "ws://{ip}:{port}/bulk", "ws://office/bulk"), by.BackRooms(g.Offices[g.Inner])+g.Inside("proxy", "ws://office/bulk", "tcp://"+back.Addr))
	u := g.Regulars(3, g.Outer)
	before := []int64{g.Outer.Resident(), g.Inner.Resident()}

	var deaf []*harness.WSConn
	taken := make(chan int, pairs)
	for range pairs {
		down, up := g.Outer.Connect(t, "/bulk"), g.Outer.Connect(t, "/bulk")
		if down.Send(harness.OpText, fmt.Appendf(nil, "source %d\n", total/harness.Chunk)) != nil || up.Send(harness.OpText, []byte("stop\n")) != nil {
			t.Fatal("a client is closed")
		}
		deaf = append(deaf, down)
		go func() {
			n := 0
			for p := harness.Frame(2, harness.Part(0)); n < total; n += len(p) {
				_ = up.SetWriteDeadline(time.Now().Add(time.Second))
				if _, err := up.Write(p); err != nil {
					break
				}
			}
			taken <- n
		}()
	}
	for range pairs {
		if n := <-taken; n >= total {
			t.Error("a sender is never held back")
		}
	}
	u.GoOn("beside peers that do not read")
	for i, m := range []*harness.Member{g.Outer, g.Inner} {
		grown := m.Resident() - before[i]
		if t.Logf("%s has grown by %d KiB", m.Name, grown>>10); grown > pairs*(5<<20)+32<<20 {
			t.Errorf("%s holds more than a window for each", m.Name)
		}
		g.ReloadUnnoticed(m)
	}
	if y, _, err := deaf[0].Take(total); err != nil || y != harness.Wanted(total/harness.Chunk) {
		t.Errorf("%sread late: %+v, %v", integrity.MarkRead(err), y, err)
	}
	u.End()
}

// A broadcast is heard through tunnels, whether it is inside or only its feed is.
func TestReverseBroadcast(t *testing.T) { harness.BothWays(t, testReverseBroadcast) }

func testReverseBroadcast(t *testing.T) {
	g := perimeter.NewGatehouse(t)
	st := backend.NewStation(t, g.Behind)
	events := func(path string) string { return harness.Elements("accept", "sse://{ip}:{port}/events"+path) }
	by := harness.Elements("connect-options", harness.Elements("kz:reverse", g.Place))
	g.Open(g.Outside("proxy", "ws://{ip}:{port}/inside", "ws://office/news")+
		g.Outside("http.proxy", "http://{ip}:{port}/events/inside/", "http://office/events/")+
		harness.Svc("outside", "broadcast", "ws", "/outside", events("/outside")+harness.Elements("connect", "ws://office/feed"), harness.Props("reconnect.delay", "100")+by),
		g.Inside("broadcast", "ws://office/news", "tcp://"+st.Addr)+g.Inside("broadcast", "sse://office/events/", "tcp://"+st.Addr, harness.Props("kz:resume", "1M", "kz:resume.skew", "100ms", "kz:message.end", "!"))+
			g.Inside("proxy", "ws://office/feed", "tcp://"+st.Addr))
	st.Heard(3)
	list := g.Subscribe(t, g.Outer, "/outside", 3)
	for range 3 {
		c := g.Outer.Connect(t, "/inside")
		list = append(list, harness.Listener{Name: "a subscriber inside", Next: func() (string, error) {
			_ = c.SetReadDeadline(harness.Deadline())
			p, err := c.Next()
			return string(p), err
		}})
	}
	harness.Eventually(t, harness.Patience, func() bool { return strings.Count(g.Inner.Command("sessions"), "ws://office/news") == 3 }, "the subscribers are not inside")

	r, said := newReader(t, "http://"+g.Outer.Addr()), 0
	say := func() string {
		said++
		text := "news " + harness.Itoa(said) + "!"
		st.Say([]byte(text))
		backend.All(t, list, text)
		return text
	}
	id := ""
	harness.Eventually(t, harness.Patience, func() bool {
		stream := r.begin("GET", "/events/inside/", nil, "Accept", "text/event-stream")
		id = hearEvent(t, stream.Body, say())
		return id != "-"
	}, "places in the feed get no names")
	for _, m := range []*harness.Member{g.Inner, g.Outer} {
		m.Reload()
		missed := say()
		id = hearEvent(t, r.begin("GET", "/events/inside/", nil, "Accept", "text/event-stream", "Last-Event-ID", id).Body, missed)
	}
}

// hearEvent wants the first data of an event stream to be text, closes it, and answers the event's id.
func hearEvent(t *testing.T, stream io.ReadCloser, text string) (id string) {
	t.Helper()
	defer stream.Close()
	defer time.AfterFunc(harness.Patience, func() { stream.Close() }).Stop()
	data := ""
	for lines := bufio.NewScanner(stream); lines.Scan() && (data == "" || lines.Text() != ""); {
		switch name, value, _ := strings.Cut(lines.Text(), ":"); name {
		case "id":
			id = value
		case "data":
			data = value
		}
	}
	if data != text {
		t.Fatalf(integrity.Marker+"event %q, want %q", data, text)
	}
	return id
}
