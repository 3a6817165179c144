//go:build linux

package harness

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/wsproto"
)

// Options make our Go client find the balancer's name at all doors.
func (f *Fleet) Options(inBand bool) client.Options {
	return client.Options{
		InBand:          inBand,
		ResponseTimeout: 2 * time.Second, // echoes are quick, and each drain waits for this
		LookupNetIP: func(_ context.Context, host string) ([]netip.Addr, error) {
			var list []netip.Addr
			for _, m := range f.Members {
				list = append(list, netip.MustParseAddr(m.IP))
			}
			return list, nil
		},
		DialContext: (&net.Dialer{Timeout: Patience}).DialContext,
	}
}

// A goClient is our Go client, which says hello on each connection.
type goClient struct {
	*client.Client
	f      *Fleet
	opened chan string // URIs of members
	echoes chan string
	ended  chan error
}

func (f *Fleet) GoClient(o client.Options) *goClient {
	f.T.Helper()
	c := &goClient{f: f, opened: make(chan string, 16), echoes: make(chan string, 16), ended: make(chan error, 1)}
	var err error
	c.Client, err = client.New(f.URI(), o, client.Handlers{
		State: func(s client.State) {
			if s.Phase == client.Open {
				c.opened <- s.Member
				_ = c.Send(f.T.Context(), client.Message{Text: true, Data: []byte("hello " + s.Member)})
			}
		},
		Message: func(m client.Message) { c.echoes <- string(m.Data) },
	})
	if err != nil {
		f.T.Fatal(err)
	}
	go func() { c.ended <- c.Run(f.T.Context()) }()
	return c
}

// Next waits for the next connection and its echo and answers whose they are.
func (c *goClient) Next() *Member {
	c.f.T.Helper()
	m := c.f.ByURI(Await(c.f.T, c.opened))
	if got := Await(c.f.T, c.echoes); m == nil || got != "hello "+m.URI() {
		c.f.T.Fatalf("echo %q from %s", got, Where(m))
	}
	return m
}

func (c *goClient) End() {
	c.f.T.Helper()
	if err := c.Close(wsproto.CodeNormal, ""); err != nil {
		c.f.T.Error(err)
	}
	if err := Await(c.f.T, c.ended); err != nil {
		c.f.T.Errorf("Run: %v", err)
	}
}

func Await[T any](t *testing.T, c <-chan T) T {
	t.Helper()
	select {
	case v := <-c:
		return v
	case <-time.After(Patience):
		t.Fatal("nothing came")
		panic("unreachable")
	}
}

// KeepsConnected kills the member of a script that is like client.js, and drains the next one.
func KeepsConnected(t *testing.T, script string) {
	t.Helper()
	f := PublicFleet(t)
	p := Start(t, f.Dir, "client-js", nil, "node", script, f.URI())
	first := f.EchoedBy(p, 0)
	at := p.Mark()
	killed := time.Now()
	first.Kill()
	second := f.EchoedBy(p, at)
	took := time.Since(killed)
	if second == first {
		t.Errorf("back on %s, which is dead", first.Name)
	}
	first.Start()
	f.Formed(f.Members...)
	at = p.Mark()
	second.Terminate()
	if third := f.EchoedBy(p, at); third != first {
		t.Errorf("after the drain of %s on %s", second.Name, Where(third))
	}
	t.Logf("JavaScript client: kill -9 of %s, echo from %s %.2f s later; moved again by a drain", first.Name, second.Name, took.Seconds())
}

// EchoedBy waits for the next echo in the output of client.js and answers who
// it came from.
func (f *Fleet) EchoedBy(p *Process, from int) *Member {
	f.T.Helper()
	const mark = "echo hello "
	p.WaitFor(mark, from, Patience)
	_, rest, _ := strings.Cut(p.Text(from), mark)
	uri, _, _ := strings.Cut(rest, "\n")
	m := f.ByURI(uri)
	if m == nil {
		f.T.Fatalf("echo from %q", uri)
	}
	return m
}

// goTour is clients of package client.
type goTour struct {
	clients int
	mu      sync.Mutex
	open    int
	away    Spread
}

func (f *Fleet) GoClients(n int) *goTour {
	f.T.Helper()
	u := &goTour{clients: n}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	f.T.Cleanup(func() { cancel(); running.Wait() })
	for range n {
		c, err := client.New(f.URI(), f.Options(false), client.Handlers{State: u.follow()})
		if err != nil {
			f.T.Fatal(err)
		}
		running.Go(func() { _ = c.Run(ctx) })
	}
	return u
}

// follow makes the state handler of one client.
func (u *goTour) follow() func(client.State) {
	var left time.Time
	return func(s client.State) {
		u.mu.Lock()
		defer u.mu.Unlock()
		switch {
		case s.Phase == client.Open:
			if u.open++; !left.IsZero() {
				u.away = append(u.away, time.Since(left))
			}
		case s.Phase == client.Closed && s.Member != "":
			u.open--
			left = time.Now()
		}
	}
}

func (u *goTour) Whole() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.open == u.clients
}

func (u *goTour) Absences() Spread {
	u.mu.Lock()
	defer u.mu.Unlock()
	s := u.away
	u.away = nil
	return s
}

// nodeTour is clients of client/js in one Node process, which tells of them line by line.
type nodeTour struct {
	*Process
	read int // offset in its output
}

func (f *Fleet) NodeClients(n int) *nodeTour {
	f.T.Helper()
	argv := []string{Installed(f.T, "node", "nodejs"), Absolute(f.T, "node/many.js"), f.URI(), Itoa(n)}
	for _, m := range f.Members {
		argv = append(argv, m.IP)
	}
	return &nodeTour{Process: Start(f.T, f.Dir, "clients", nil, argv...)}
}

func (u *nodeTour) Whole() bool { return strings.Contains(u.Text(u.read), "all inside\n") }

func (u *nodeTour) Absences() (s Spread) {
	text := u.Text(u.read)
	text = text[:strings.LastIndexByte(text, '\n')+1]
	u.read += len(text)
	for line := range strings.Lines(text) {
		var ms int
		if n, _ := fmt.Sscanf(line, "away %d", &ms); n == 1 {
			s = append(s, time.Duration(ms)*time.Millisecond)
		}
	}
	return s
}

// An OfficeProxy connects those who log in, and looks up the balancer's name for them.
type OfficeProxy struct {
	F    *Fleet
	next atomic.Int64 // address of the balancer's name
}

func (p *OfficeProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodConnect || r.Header.Get("Proxy-Authorization") != "Basic am9lOnNlY3JldA==" {
		http.Error(w, "log in", http.StatusProxyAuthRequired)
		return
	}
	host := r.Host
	if host == p.F.Authority() {
		host = p.F.Members[p.next.Add(1)%int64(len(p.F.Members))].Addr()
	}
	server, err := net.Dial("tcp", host)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer server.Close()
	c, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer c.Close()
	_, _ = io.WriteString(c, "HTTP/1.1 200 Connection established\r\n\r\n")
	go func() {
		_, _ = io.Copy(server, c)
		server.Close()
	}()
	_, _ = io.Copy(c, server)
}

// PublicFleet is two members behind one balancer address, for clients that
// know nothing of ours and resolve no names of ours.
func PublicFleet(t *testing.T, balancer ...Setting) *Fleet {
	t.Helper()
	f := NewFleet(t, FleetSpec{Members: 2, Shared: true, Discovery: Multicast, Balancer: balancer})
	f.Start()
	return f
}

func (f *Fleet) DoorsOfMembers() string {
	var list []string
	for _, m := range f.Members {
		list = append(list, m.Addr())
	}
	return strings.Join(list, ", ")
}

func Output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var errors strings.Builder
	cmd.Stderr = &errors
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", filepath.Base(cmd.Args[1]), err, errors.String())
	}
	return strings.TrimSpace(string(out))
}
