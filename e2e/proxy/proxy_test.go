//go:build linux

package proxy

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// TestProxyToEcho sends messages of all sizes to a TCP echo.
func TestProxyToEcho(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	back := harness.NewServer(t, r.Network+".240", harness.TCPEcho)
	m := r.Run(0, harness.ProxyTo("/immediate", "tcp://"+back.Addr)+
		harness.ProxyTo("/prepared", "tcp://"+back.Addr, "prepared.connection.count", "2")+
		harness.ProxyTo("/deferred", "tcp://"+back.Addr, "connect.strategy", "deferred")+
		harness.ProxyTo("/second", "tcp://"+r.Network+".241:1</connect><connect>tcp://"+back.Addr))
	for _, path := range []string{"/immediate", "/prepared", "/deferred", "/second"} {
		t.Run(path[1:], func(t *testing.T) {
			t.Parallel()
			for range 4 {
				c := m.Connect(t, path)
				for i, n := range []int{1, 125, 126, 65535, 65536, 131072, 0, 3} {
					p := bytes.Repeat([]byte{byte(i), 0xff}, n)[:n]
					if err := c.Send(byte(1+i%2), bytes.ToValidUTF8(p, []byte("?"))); err != nil {
						t.Fatal(err)
					}
					var want, got harness.Tally
					want.Add(bytes.ToValidUTF8(p, []byte("?")))
					got, rest, err := c.Take(want.N)
					if err != nil || got != want || len(rest) > 0 {
						t.Fatalf("%s%d bytes: got %+v and %d more, want %+v: %v", integrity.MarkRead(err), n, got, len(rest), want, err)
					}
				}
				if err := c.Send(harness.OpClose, []byte{0x03, 0xe8}); err != nil {
					t.Fatal(err)
				}
				if code, err := c.Ends(); code != 1000 {
					t.Errorf("close: %d, %v", code, err)
				}
			}
		})
	}
}

// A room is a chat server of lines: whatever one says all hear.
type room struct {
	mu  sync.Mutex
	all []net.Conn
}

func (o *room) serve(c net.Conn) {
	defer c.Close()
	in := bufio.NewScanner(c)
	if !in.Scan() {
		return
	}
	name := in.Text()
	o.mu.Lock()
	o.all = append(o.all, c)
	o.mu.Unlock()
	fmt.Fprintf(c, "welcome %s\n", name)
	for in.Scan() {
		if in.Text() == "/quit" {
			break
		}
		o.mu.Lock()
		for _, to := range o.all {
			fmt.Fprintf(to, "%s: %s\n", name, in.Text())
		}
		o.mu.Unlock()
	}
	o.mu.Lock()
	o.all = slices.DeleteFunc(o.all, func(x net.Conn) bool { return x == c })
	o.mu.Unlock()
}

// TestProxyToChat holds a chat of ten over a line-based server: everybody
// hears every line, in one order.
func TestProxyToChat(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	var o room
	back := harness.NewServer(t, r.Network+".240", o.serve)
	m := r.Run(0, harness.ProxyTo("/chat", "tcp://"+back.Addr))
	const people, lines = 10, 20
	var rest [people][]byte
	var all [people]*harness.WSConn
	for i := range all {
		all[i] = m.Connect(t, "/chat")
		all[i].Send(harness.OpText, fmt.Appendf(nil, "p%d\n", i))
		want := fmt.Sprintf("welcome p%d\n", i)
		y, more, err := all[i].Take(int64(len(want)))
		if err != nil {
			t.Fatalf("%+v: %v", y, err)
		}
		rest[i] = more
	}
	for i, c := range all {
		go func() {
			for n := range lines {
				// One line in two messages, and two lines in one.
				c.Send(harness.OpText, fmt.Appendf(nil, "line %d", n))
				c.Send(harness.OpText, []byte(" of mine\n"))
			}
			if i == 0 {
				c.Send(harness.OpText, []byte("/quit\n"))
			}
		}()
	}
	var heard [people]string
	for i, c := range all[1:] {
		var b bytes.Buffer
		b.Write(rest[i+1])
		for bytes.Count(b.Bytes(), []byte{'\n'}) < people*lines {
			_ = c.SetReadDeadline(time.Now().Add(harness.Patience))
			p, err := c.Next()
			if err != nil {
				t.Fatalf("p%d: %v", i+1, err)
			}
			b.Write(p)
		}
		heard[i+1] = b.String()
	}
	for i := range heard[1:] {
		if heard[i+1] != heard[1] {
			t.Fatalf(integrity.Marker+"p%d heard another conversation than p1", i+1)
		}
	}
	if got := strings.Count(heard[1], ": line 7 of mine\n"); got != people {
		t.Errorf(integrity.Marker+"line 7 was heard %d times, want %d", got, people)
	}
	if code, err := all[0].Ends(); code != 1012 {
		t.Errorf("after /quit: close %d, %v; want 1012 for the back end's FIN", code, err)
	}
}

// TestWithRedis speaks RESP to a Redis server over WebSocket.
func TestWithRedis(t *testing.T) {
	t.Parallel()
	path := harness.Installed(t, "redis-server", "redis-server")
	r := harness.NewRig(t, 1)
	ip, port := r.Network+".240", harness.Itoa(harness.FreePort())
	redis := harness.Start(t, r.Dir, "redis", nil, path, "--bind", ip, "--port", port, "--save", "", "--appendonly", "no", "--daemonize", "no", "--protected-mode", "no")
	redis.WaitFor("eady to accept connections", 0, harness.Patience)
	m := r.Run(0, harness.ProxyTo("/redis", "tcp://"+ip+":"+port))

	c := newRESP(t, m)
	big := strings.Repeat("0123456789abcdef", 1<<16)
	for _, x := range []struct {
		command []string
		want    string
	}{
		{[]string{"PING"}, "+PONG"},
		{[]string{"SET", "k", "v"}, "+OK"},
		{[]string{"GET", "k"}, "$v"},
		{[]string{"GET", "none"}, "$nil"},
		{[]string{"SET", "big", big}, "+OK"},
		{[]string{"STRLEN", "big"}, ":1048576"},
		{[]string{"GET", "big"}, "$" + big},
		{[]string{"NOSUCH"}, "-ERR unknown command"},
	} {
		if got := c.do(x.command...); !strings.HasPrefix(got, x.want) || len(x.want) > 100 && got != x.want {
			t.Fatalf("%.40q: got %.60q, want %.60q", x.command, got, x.want)
		}
	}
	var pipeline []byte
	for i := range 1000 {
		pipeline = appendRESP(pipeline, "RPUSH", "list", harness.Itoa(i))
	}
	c.write(pipeline)
	for i := range 1000 {
		if got := c.read(); got != ":"+harness.Itoa(i+1) {
			t.Fatalf(integrity.Marker+"pipelined RPUSH %d: %q", i, got)
		}
	}
	sub := newRESP(t, m)
	sub.write(appendRESP(nil, "SUBSCRIBE", "news"))
	if got := sub.read(); got != "*[$subscribe $news :1]" {
		t.Fatalf("SUBSCRIBE: %q", got)
	}
	var wg sync.WaitGroup
	for range 10 {
		p := newRESP(t, m)
		wg.Go(func() {
			for range 100 {
				p.do("INCR", "n")
			}
			p.do("PUBLISH", "news", "done")
		})
	}
	wg.Wait()
	if got := c.do("GET", "n"); got != "$1000" {
		t.Errorf(integrity.Marker+"1000 INCR over ten connections: %q", got)
	}
	for range 10 {
		if got := sub.read(); got != "*[$message $news $done]" {
			t.Errorf("published: %q", got)
		}
	}
	redis.Kill()
	if code, err := c.ws.Ends(); code != 1012 {
		t.Errorf("Redis was killed: close %d, %v; want 1012", code, err)
	}
}

// A resp is a Redis client on a WebSocket.
type resp struct {
	t    *testing.T
	ws   *harness.WSConn
	in   *bufio.Reader
	rest []byte // of a message
}

func newRESP(t *testing.T, m *harness.Member) *resp {
	c := &resp{t: t, ws: m.Connect(t, "/redis")}
	c.in = bufio.NewReader(c)
	return c
}

// Read is the payload of the messages as a stream.
func (c *resp) Read(p []byte) (int, error) {
	_ = c.ws.SetReadDeadline(time.Now().Add(harness.Patience))
	for len(c.rest) == 0 {
		var err error
		if c.rest, err = c.ws.Next(); err != nil {
			return 0, err
		}
	}
	n := copy(p, c.rest)
	c.rest = c.rest[n:]
	return n, nil
}

func appendRESP(dst []byte, args ...string) []byte {
	dst = fmt.Appendf(dst, "*%d\r\n", len(args))
	for _, a := range args {
		dst = fmt.Appendf(dst, "$%d\r\n%s\r\n", len(a), a)
	}
	return dst
}

// write sends commands in messages of at most 64 KiB.
func (c *resp) write(p []byte) {
	for part := range slices.Chunk(p, 64<<10) {
		if err := c.ws.Send(2, part); err != nil {
			c.t.Error(err)
			return
		}
	}
}

func (c *resp) do(args ...string) string {
	c.write(appendRESP(nil, args...))
	return c.read()
}

// read renders the next reply in one line.
func (c *resp) read() string {
	line, err := c.in.ReadString('\n')
	if err != nil {
		return "error " + err.Error()
	}
	line = strings.TrimSuffix(line, "\r\n")
	n := 0
	fmt.Sscan(line[1:], &n)
	switch {
	case line[0] == '$' && n < 0:
		return "$nil"
	case line[0] == '$':
		b := make([]byte, n+2)
		if _, err := io.ReadFull(c.in, b); err != nil {
			return "error " + err.Error()
		}
		return "$" + string(b[:n])
	case line[0] == '*':
		var list []string
		for range n {
			list = append(list, c.read())
		}
		return "*[" + strings.Join(list, " ") + "]"
	}
	return line
}

// TestProxyRecovery takes back ends away and brings them back, and watches
// through the balancer where clients are sent.
func TestProxyRecovery(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	back := []*harness.Server{harness.NewServer(t, r.Network+".240", harness.TCPEcho), harness.NewServer(t, r.Network+".241", harness.TCPEcho)}
	config := func(i int) string {
		return `<service><name>b</name><accept>ws://{balancer}/echo</accept><type>balancer</type>` +
			harness.Props("kz:balancer.affinity", "none") + `<accept-options><ws.bind>{ip}:{port}</ws.bind></accept-options></service>` +
			harness.Svc("p", "proxy", "ws", "/echo", "<connect>tcp://"+back[i].Addr+"</connect><balance>ws://{balancer}/echo</balance>", harness.Props("maximum.recovery.interval", "1"))
	}
	r.RunEach(config)
	r.Formed(r.Members...)

	// lose makes member i notice: it connects when a client comes. A connection
	// that was made just before ends with 1012 and tells it nothing.
	lose := func(i int) {
		t.Helper()
		back[i].Stop()
		harness.Eventually(t, harness.Patience, func() bool {
			c, reply, err := harness.Knock(harness.Plain, r.Members[i].Addr(), r.Members[i].URI())
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			if reply.Status != 101 {
				return true
			}
			_ = c.SetDeadline(time.Now().Add(harness.Patience))
			code, err := c.Ends()
			if code != 1013 && code != 1012 {
				t.Errorf("back end refuses: close %d, %v; want 1013", code, err)
			}
			return code == 1013
		}, "back end refuses: no close 1013")
	}
	// sent asks every door twenty times: how often to each member, and the
	// refusals.
	sent := func() (counts [2]int, refused map[int]int) {
		refused = make(map[int]int)
		for _, door := range r.Doors() {
			for range 20 {
				a, err := harness.Ask(harness.Plain, door, r.URI())
				if err != nil {
					t.Fatal(err)
				}
				if m := r.ByURI(a.Location()); m != nil {
					counts[slices.Index(r.Members, m)]++
				} else {
					refused[a.Status]++
				}
				if a.Status == 503 && a.Header.Get("Retry-After") == "" {
					t.Error("503 without Retry-After")
				}
			}
		}
		return counts, refused
	}
	expect := func(what string, ok func(counts [2]int, refused map[int]int) bool) {
		t.Helper()
		began := time.Now()
		var counts [2]int
		var refused map[int]int
		if !harness.Holds(harness.Patience, func() bool { counts, refused = sent(); return ok(counts, refused) }) {
			t.Fatalf("%s: redirected %v, refused %v", what, counts, refused)
		}
		t.Logf("%s after %.2f s: redirected %v, refused %v", what, time.Since(began).Seconds(), counts, refused)
	}
	both := func(c [2]int, refused map[int]int) bool { return c[0] > 0 && c[1] > 0 && len(refused) == 0 }
	expect("both serve", both)
	lose(0)
	expect("only the second serves", func(c [2]int, refused map[int]int) bool { return c[0] == 0 && c[1] == 40 })
	if a, err := harness.Ask(harness.Plain, r.Members[0].Addr(), r.Members[0].URI()); err != nil || a.Status != 503 || a.Header.Get("Retry-After") == "" {
		t.Errorf("withdrawn accept: got %v, %v; want 503 and Retry-After", a, err)
	}
	lose(1)
	expect("none serves", func(c [2]int, refused map[int]int) bool { return refused[503] == 40 })
	back[0].Start()
	expect("the first is back", func(c [2]int, refused map[int]int) bool { return c[0] == 40 })
	back[1].Start()
	expect("both are back", both)
	c := r.Members[1].Connect(t, "/echo")
	if err := c.Echo("served again"); err != nil {
		t.Error(err)
	}
}

// TestProxyEnds shows what an end of the back end is to the client, and the
// other way round.
func TestProxyEnds(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	gone := make(chan error, 10)
	back := harness.NewServer(t, r.Network+".240", func(c net.Conn) {
		defer c.Close()
		line, err := bufio.NewReader(c).ReadString('\n')
		if err != nil {
			gone <- err
			return
		}
		fmt.Fprintf(c, "bye\n")
		switch line {
		case "reset\n":
			c.(*net.TCPConn).SetLinger(0)
		case "wait\n":
			_, err := c.Read(make([]byte, 1))
			gone <- err
		case "much\n":
			for i := range 64 {
				c.Write(harness.Part(i))
			}
		}
	})
	m := r.Run(0, harness.ProxyTo("/p", "tcp://"+back.Addr)+harness.ProxyTo("/refused", "tcp://"+r.Network+".241:9"))
	for _, word := range []string{"fin", "reset", "much"} {
		t.Run(word, func(t *testing.T) {
			c := m.Connect(t, "/p")
			c.Send(harness.OpText, []byte(word+"\n"))
			_, rest, err := c.Take(4)
			if word == "reset" && err != nil {
				t.Skip("the reset overtook the line, as resets may")
			}
			if err != nil {
				t.Fatal(err)
			}
			if word == "much" {
				y, _, err := c.TakeOn(rest, 64*harness.Chunk)
				if err != nil || y != harness.Wanted(64) {
					t.Errorf("%s2 MiB before the FIN: %+v, %v; want %+v", integrity.MarkRead(err), y, err, harness.Wanted(64))
				}
			}
			if code, err := c.Ends(); code != 1012 {
				t.Errorf("close %d, %v; want 1012", code, err)
			}
		})
	}
	t.Run("client closes", func(t *testing.T) {
		c := m.Connect(t, "/p")
		c.Send(harness.OpText, []byte("wait\n"))
		c.Take(4)
		c.Send(harness.OpClose, []byte{0x03, 0xe8})
		if code, err := c.Ends(); code != 1000 {
			t.Errorf("close %d, %v", code, err)
		}
		if err := <-gone; err != io.EOF {
			t.Errorf("back end saw %v, want FIN", err)
		}
	})
	t.Run("client is cut", func(t *testing.T) {
		c := m.Connect(t, "/p")
		c.Send(harness.OpText, []byte("wait\n"))
		c.Take(4)
		c.Conn.(*net.TCPConn).SetLinger(0)
		c.Close()
		if err := <-gone; !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("back end saw %v, want a reset", err)
		}
	})
	t.Run("refused", func(t *testing.T) {
		c := m.Connect(t, "/refused")
		if code, err := c.Ends(); code != 1013 {
			t.Errorf("close %d, %v; want 1013", code, err)
		}
		m.WaitFor("backend=tcp://"+r.Network+".241:9  reason=\"nothing listens there", m.Began, harness.Patience)
	})
}

// TestProxyTCP joins tcp accepts with a tcp back end.
func TestProxyTCP(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	back := harness.NewServer(t, r.Network+".240", harness.BulkServer)
	raw := harness.Itoa(harness.FreePort())
	m := r.Run(0, fmt.Sprintf(`<service><name>raw</name><accept>tcp://{ip}:%s</accept><connect>tcp://%s</connect><type>proxy</type></service>
<service><name>raw echo</name><accept>tcp://{ip}:%d</accept><type>echo</type></service>`, raw, back.Addr, r.Port))
	t.Run("proxy", func(t *testing.T) {
		const chunks = 320
		c, err := harness.Plain(m.IP + ":" + raw)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(harness.Patience))
		fmt.Fprintf(c, "both %d\n", chunks)
		sent := make(chan struct{})
		go func() {
			defer close(sent)
			harness.Source(c, chunks)
		}()
		var y harness.Tally
		in := bufio.NewReader(c)
		harness.Drain(in, chunks*harness.Chunk, &y)
		<-sent
		line, err := in.ReadString('\n')
		want := harness.Wanted(chunks)
		if y != want || line != fmt.Sprintf("%d %d\n", want.N, want.Sum) {
			t.Errorf("%sdown %+v, up %q, %v; want %+v both ways", integrity.MarkRead(err), y, line, err, want)
		}
	})
	t.Run("echo", func(t *testing.T) {
		c, err := harness.Plain(m.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(harness.Patience))
		go harness.Source(c, 32)
		var y harness.Tally
		harness.Drain(c, 32*harness.Chunk, &y)
		if y != harness.Wanted(32) {
			t.Errorf("got %+v, want %+v", y, harness.Wanted(32))
		}
	})
}

// TestProxyWithdrawnKeepsConnections closes the door of a back end but not its
// connections: the service is withdrawn, and conversations that are under way
// go on, emulated ones too, which come as new requests.
func TestProxyWithdrawnKeepsConnections(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	l, err := net.Listen("tcp4", r.Network+".240:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go harness.TCPEcho(c)
		}
	}()
	m := r.Run(0, harness.ProxyTo("/p", "tcp://"+l.Addr().String(), "maximum.recovery.interval", "1"))
	uri := "ws://" + m.Addr() + "/p"
	native := r.Vendor(t, uri, vendorclient.Options{Trace: harness.NewSteps(t).Add})
	emulated := r.Vendor(t, uri, vendorclient.Options{NoNative: true, Trace: harness.NewSteps(t).Add})
	all := []*vendorclient.Conn{native, emulated}
	for _, c := range all {
		harness.Echoes(t, r.Ctx, c, vendorclient.Binary([]byte("before")))
	}
	l.Close()
	m.Connect(t, "/p").Ends()
	m.WaitFor("up=false", m.Began, harness.Patience)
	harness.Eventually(t, harness.Patience, func() bool {
		a, err := harness.Ask(harness.Plain, m.Addr(), uri)
		return err == nil && a.Status == 503
	}, "the service is not withdrawn")
	for _, c := range all {
		harness.Echoes(t, r.Ctx, c, vendorclient.Binary([]byte("and after")))
	}
}
