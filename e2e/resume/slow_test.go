//go:build linux

package resume

import (
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// The rates of each connection over a bufferedLink, in bytes a second.
const (
	downRate = 1_600_000 / 8
	upRate   = 256_000 / 8
)

// A bufferedLink takes all bytes at once, and delivers them slowly.
type bufferedLink struct {
	addr  string
	down  atomic.Int64 // bytes delivered to clients
	cutAt atomic.Int64 // the connection that brings down to this is closed; 0 for none

	conns    atomic.Int64 // accepted so far
	deadUpTo atomic.Int64 // on the connections up to this one nothing arrives any more, not even their end
}

func newBufferedLink(t *testing.T, m *harness.Member) *bufferedLink {
	l := new(bufferedLink)
	l.addr = harness.NewServer(t, m.IP, func(near net.Conn) {
		defer near.Close()
		far, err := new(net.Dialer).DialContext(t.Context(), "tcp4", m.Addr())
		if err != nil {
			return
		}
		defer far.Close()
		number, ended := l.conns.Add(1), make(chan struct{}, 2)
		isDead := func() bool { return number <= l.deadUpTo.Load() }
		go l.carry(far, near, upRate, isDead, ended)
		go l.carry(near, far, downRate, isDead, ended)
		select {
		case <-ended:
		case <-t.Context().Done():
		}
	}).Addr
	return l
}

func (l *bufferedLink) carry(to io.Writer, from io.Reader, rate int, isDead func() bool, ended chan<- struct{}) {
	queue := make(chan []byte, 4096)
	go func() {
		defer close(queue)
		for {
			segment := make([]byte, rate/10)
			n, err := from.Read(segment)
			if err != nil {
				return
			}
			queue <- segment[:n]
		}
	}()
	for segment := range queue {
		if time.Sleep(time.Duration(len(segment)) * time.Second / time.Duration(rate)); isDead() {
			return
		}
		if _, err := to.Write(segment); err != nil {
			break
		}
		if at := l.cutAt.Load(); rate == downRate && l.down.Add(int64(len(segment))) >= at && at > 0 && l.cutAt.CompareAndSwap(at, 0) {
			break
		}
	}
	if !isDead() {
		ended <- struct{}{}
	}
}

// A slowSite is a member that offers one backend as /grace, /plain and /bridge, and the clients of a test.
type slowSite struct {
	*harness.Rig
	backend *harness.Process
	urls    []string // for kzfast.js
	js      *harness.Process

	mu    sync.Mutex
	goLog strings.Builder // in the format of slow_client.mjs
}

// newSlowSite runs program, or this tree's for "". grace are the properties of /grace.
func newSlowSite(t *testing.T, grace ...string) *slowSite {
	harness.Need(t, harness.AppModules)
	app := backend.NewApp(t)
	app.Serve(nil, "node", backend.AppFile(t, "resume/slow_server.mjs"), app.Host, app.Port)
	s := &slowSite{Rig: harness.NewRig(t, 1), backend: app.Process}
	service := func(name, kind, scheme, properties string) string {
		options := harness.Options(scheme+".bind", "{ip}:{port}", "ws.maximum.message.size", "2M") +
			harness.Elements("connect-options", harness.Elements("kz:connect.request", "client"))
		if scheme == "http" {
			options = harness.Options("http.bind", "{ip}:{port}")
		}
		return harness.Elements("service", harness.Elements("name", name, "accept", scheme+"://{ip}:{port}/"+name+"/",
			"connect", scheme+"://"+app.Host+":"+app.Port+"/", "type", kind)+properties+options)
	}
	s.Run(0, harness.Elements("kz:gateway", harness.Elements("kz:proxy.heartbeat", "enabled"))+
		service("grace", "proxy", "ws", harness.Props(grace...))+
		service("plain", "proxy", "ws", "")+service("bridge", "http.proxy", "http", ""))
	return s
}

// add prepares the client DIRECTION-SERVICE-RUNTIME, and returns its link.
func (s *slowSite) add(name string) *bufferedLink {
	parts, link := strings.Split(name, "-"), newBufferedLink(s.T, s.Members[0])
	url := fmt.Sprintf("ws://%s/%s/?name=%s&via=%s", s.Members[0].Addr(), parts[1], name, link.addr)
	if parts[2] != "go" {
		s.urls = append(s.urls, url)
		return link
	}
	note := func(words ...any) {
		s.mu.Lock()
		defer s.mu.Unlock()
		fmt.Fprintln(&s.goLog, append([]any{name}, words...)...)
	}
	options := client.Options{AnswerTimeout: harness.Patience, HandshakeTimeout: harness.Patience, CloseTimeout: time.Millisecond}
	options.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, link.addr)
	}
	c, err := client.New(url, options, client.Handlers{
		State: func(state client.State) {
			if state.Phase == client.Closed {
				note("close", int(state.Code))
			} else if state.Phase == client.Open {
				if note("open"); parts[0] == "up" {
					_ = state.Conn.Write(s.Ctx, client.Message{Data: make([]byte, 600_000)}) // a failure shows as a close
				}
			}
		},
		Message: func(m client.Message) {
			if len(m.Data) > 100 {
				note("got", len(m.Data))
			} else {
				note(string(m.Data))
			}
		},
	})
	if err != nil {
		s.T.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(s.T.Context()) })
	s.T.Cleanup(running.Wait)
	return link
}

// events returns what a client has seen, once that ends in last.
func (s *slowSite) events(name, last string) string {
	s.T.Helper()
	var events []string
	isDone := harness.Holds(harness.Patience, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		events = nil
		for line := range strings.Lines(s.js.Text(0) + s.goLog.String()) {
			if event, ok := strings.CutPrefix(strings.TrimSpace(line), name+" "); ok {
				events = append(events, event)
			}
		}
		return slices.Contains(events, last)
	})
	if !isDone {
		s.T.Fatalf("%s has seen %q, and not %q", name, events, last)
	}
	return strings.Join(events, ", ")
}

// All clients run at once, with their default timers, because each takes up to 20 s.
//
//ci:must-run // a slow client is not a dead one
func TestWithOurClientsOnSlowLinks(t *testing.T) {
	t.Parallel()
	s := newSlowSite(t, "kz:client.grace", "5 s", "kz:client.silence", "4 s")
	want, vanishing := make(map[string]string), make(map[string]*bufferedLink)
	for _, runtime := range []string{"browser", "node", "go"} {
		for _, service := range []string{"grace", "plain", "bridge"} {
			for direction, events := range map[string]string{"down": "open, got 1200000", "up": "open, got 600000"} {
				name := direction + "-" + service + "-" + runtime
				s.add(name)
				want[name] = events
			}
		}
		s.add("downcut-grace-" + runtime).cutAt.Store(400_000)
		want["downcut-grace-"+runtime] = "open, close 1006, open, got 1200000"
		vanishing["vanish-grace-"+runtime] = s.add("vanish-grace-" + runtime)
	}
	s.startJS()
	for name, link := range vanishing {
		s.events(name, "open")
		link.deadUpTo.Store(math.MaxInt64)
	}
	for name := range vanishing {
		s.backend.WaitFor("close "+name+"\n", 0, harness.Patience) // the kernel would never tell, because the link acknowledges all
	}
	s.wantEvents(want)
}

func (s *slowSite) startJS() {
	s.js = harness.Start(s.T, s.Dir, "client", nil, append([]string{"node", backend.AppFile(s.T, "resume/slow_client.mjs")}, s.urls...)...)
}

// wantEvents checks what each client has seen, and that the backend has had no more connections than the client.
func (s *slowSite) wantEvents(want map[string]string) {
	t := s.T
	t.Helper()
	for name, events := range want {
		if got := s.events(name, strings.TrimSpace(events[strings.LastIndex(events, ",")+1:])); got != events {
			t.Errorf("%s: got %q, want %q", name, got, events)
		}
		if got, want := strings.Count(s.backend.Text(0), "open "+name+"\n"), strings.Count(events, "open"); got != want {
			t.Errorf("%s: the backend had %d connections, want %d", name, got, want)
		}
	}
}
