//go:build linux

package e2e

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/wsproto"
)

// options make our Go client find the balancer's name at all doors.
func (f *fleet) options(inBand bool) client.Options {
	return client.Options{
		InBand:          inBand,
		ResponseTimeout: 2 * time.Second, // echoes are quick, and each drain waits for this
		LookupNetIP: func(_ context.Context, host string) ([]netip.Addr, error) {
			var list []netip.Addr
			for _, m := range f.members {
				list = append(list, netip.MustParseAddr(m.ip))
			}
			return list, nil
		},
		DialContext: (&net.Dialer{Timeout: patience}).DialContext,
	}
}

// A goClient is our Go client, which says hello on each connection.
type goClient struct {
	*client.Client
	f      *fleet
	opened chan string // URIs of members
	echoes chan string
	ended  chan error
}

func (f *fleet) goClient(o client.Options) *goClient {
	f.t.Helper()
	c := &goClient{f: f, opened: make(chan string, 16), echoes: make(chan string, 16), ended: make(chan error, 1)}
	var err error
	c.Client, err = client.New(f.uri(), o, client.Handlers{
		State: func(s client.State) {
			if s.Phase == client.Open {
				c.opened <- s.Member
				_ = c.Send(f.t.Context(), client.Message{Text: true, Data: []byte("hello " + s.Member)})
			}
		},
		Message: func(m client.Message) { c.echoes <- string(m.Data) },
	})
	if err != nil {
		f.t.Fatal(err)
	}
	go func() { c.ended <- c.Run(f.t.Context()) }()
	return c
}

// next waits for the next connection and its echo and answers whose they are.
func (c *goClient) next() *member {
	c.f.t.Helper()
	m := c.f.byURI(await(c.f.t, c.opened))
	if got := await(c.f.t, c.echoes); m == nil || got != "hello "+m.uri() {
		c.f.t.Fatalf("echo %q from %s", got, where(m))
	}
	return m
}

func (c *goClient) end() {
	c.f.t.Helper()
	if err := c.Close(wsproto.CodeNormal, ""); err != nil {
		c.f.t.Error(err)
	}
	if err := await(c.f.t, c.ended); err != nil {
		c.f.t.Errorf("Run: %v", err)
	}
}

// TestGoClient brings our Go client in by 302 and by directive, and over
// kill -9 of its member to another.
func TestGoClient(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		inBand bool
	}{{"302", false}, {"directive", true}} {
		t.Run(c.name, func(t *testing.T) {
			f := newFleet(t, fleetSpec{})
			f.start()
			cl := f.goClient(f.options(c.inBand))
			first := cl.next()
			killed := time.Now()
			first.kill()
			second := cl.next()
			took := time.Since(killed)
			if second == first {
				t.Errorf("back on %s, which is dead", first.name)
			}
			cl.end()
			t.Logf("Go client by %s: kill -9 of %s, echo from %s %.2f s later", c.name, first.name, second.name, took.Seconds())
		})
	}
}

func await[T any](t *testing.T, c <-chan T) T {
	t.Helper()
	select {
	case v := <-c:
		return v
	case <-time.After(patience):
		t.Fatal("nothing came")
		panic("unreachable")
	}
}

// TestJavaScriptClient does the same with our client for JavaScript in Node.
func TestJavaScriptClient(t *testing.T) {
	t.Parallel()
	need(t, nodeModules)
	keepsConnected(t, absolute(t, "node/client.js"))
}

// keepsConnected kills the member of a script that is like client.js, and drains the next one.
func keepsConnected(t *testing.T, script string) {
	t.Helper()
	f := publicFleet(t)
	p := start(t, f.dir, "client-js", nil, "node", script, f.uri())
	first := f.echoedBy(p, 0)
	at := p.mark()
	killed := time.Now()
	first.kill()
	second := f.echoedBy(p, at)
	took := time.Since(killed)
	if second == first {
		t.Errorf("back on %s, which is dead", first.name)
	}
	first.start()
	f.formed(f.members...)
	at = p.mark()
	second.terminate()
	if third := f.echoedBy(p, at); third != first {
		t.Errorf("after the drain of %s on %s", second.name, where(third))
	}
	t.Logf("JavaScript client: kill -9 of %s, echo from %s %.2f s later; moved again by a drain", first.name, second.name, took.Seconds())
}

// TestGoClientLeavesAStoppedMember stops the process that the client is on. It
// keeps its connections, accepts new ones and says nothing: only pings tell, and
// only a client that does not wait for the answer gets in elsewhere.
func TestGoClientLeavesAStoppedMember(t *testing.T) {
	t.Parallel()
	f := newFleet(t, fleetSpec{})
	f.start()
	c := f.goClient(f.options(false))
	first := c.next()
	stopped := time.Now()
	first.signal(syscall.SIGSTOP)
	second := c.next()
	took := time.Since(stopped)
	if second == first {
		t.Errorf("back on %s, which is stopped", first.name)
	}
	c.end()
	t.Logf("Go client: SIGSTOP of %s, echo from %s %.2f s later", first.name, second.name, took.Seconds())
}

// TestJavaScriptClientLeavesAStoppedMember does the same with a client that has
// no pings, as in a browser.
func TestJavaScriptClientLeavesAStoppedMember(t *testing.T) {
	need(t, nodeModules)
	t.Parallel()
	script := absolute(t, "node/client.js")
	f := newFleet(t, fleetSpec{})
	f.start()
	var addresses []string
	for _, m := range f.members {
		addresses = append(addresses, m.ip)
	}
	p := start(t, f.dir, "client-js", nil, "node", script, f.uri(), strings.Join(addresses, ","))
	first := f.echoedBy(p, 0)
	at := p.mark()
	stopped := time.Now()
	first.signal(syscall.SIGSTOP)
	second := f.echoedBy(p, at)
	took := time.Since(stopped)
	if second == first {
		t.Errorf("back on %s, which is stopped", first.name)
	}
	t.Logf("JavaScript client: SIGSTOP of %s, echo from %s %.2f s later:\n%s", first.name, second.name, took.Seconds(), p.text(at))
}

// echoedBy waits for the next echo in the output of client.js and answers who
// it came from.
func (f *fleet) echoedBy(p *process, from int) *member {
	f.t.Helper()
	const mark = "echo hello "
	p.waitFor(mark, from, patience)
	_, rest, _ := strings.Cut(p.text(from), mark)
	uri, _, _ := strings.Cut(rest, "\n")
	m := f.byURI(uri)
	if m == nil {
		f.t.Fatalf("echo from %q", uri)
	}
	return m
}
