package gateway

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

// A mover is a client that can move. It reaches whatever address its route names at the time.
type mover struct{ opens, moves, losses atomic.Int32 }

func startMover(t *testing.T, uri string, resumable bool, route func() string) *mover {
	t.Helper()
	m := new(mover)
	c := testkit.Must(client.New(uri, client.Options{
		NoResume: !resumable, Ping: -1, AnswerTimeout: patience, HandshakeTimeout: patience, Retry: client.Retry{Cap: 50 * time.Millisecond},
		LookupNetIP: func(context.Context, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr("127.0.0.1")}, nil
		},
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, route())
		},
	}, client.Handlers{State: func(s client.State) {
		switch {
		case s.Phase == client.Open && s.Moved:
			m.moves.Add(1)
		case s.Phase == client.Open:
			m.opens.Add(1)
		case s.Phase == client.Closed && !s.Moved:
			m.losses.Add(1)
		}
	}}))
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(t.Context()) })
	t.Cleanup(running.Wait)
	eventually(t, "the client connects", func() bool { return m.opens.Load() > 0 })
	return m
}

// inTurn returns a route to each address in turn, and from then on to the last.
func inTurn(addrs ...string) func() string {
	var n atomic.Int32
	return func() string { return addrs[min(int(n.Add(1)), len(addrs))-1] }
}

func graceProxy(t *testing.T) string {
	back := "ws://" + localAddr(t) + "/"
	start(t, echoAt("echo", back, ""))
	return "<connect>" + back + "</connect><properties><kz:client.grace>30</kz:client.grace></properties>"
}

// A plainPair is two members without a balancer. The first one is to be drained.
type plainPair struct {
	*reloading
	other  *Gateway
	addrs  [2]string
	config string
	uri    string // of WebSockets
}

func newPlainPair(t *testing.T, mode string) *plainPair {
	p := &plainPair{addrs: [2]string{localAddr(t), localAddr(t)}}
	p.uri = "ws://" + p.addrs[0] + "/ws"
	site, sockets, seed := namedSite(t, "site", nil), graceProxy(t), freeport.New(t)
	config := func(addr string, gossip int) string {
		bind := "<accept-options><tcp.bind>" + addr + "</tcp.bind></accept-options>"
		return "<kz:gateway><kz:drain.linger>1ms</kz:drain.linger><kz:drain.mode>" + mode + "</kz:drain.mode></kz:gateway>" +
			clusterOf("127.0.0.1", gossip, "<kz:profile>wan</kz:profile>", hostPort("127.0.0.1", seed)) +
			serviceXML("site", "http.proxy", "http://"+p.addrs[0]+"/", site+bind) + serviceXML("ws", "proxy", p.uri, sockets+bind)
	}
	p.config = config(p.addrs[0], seed)
	p.reloading = startReloading(t, p.config)
	p.other = start(t, config(p.addrs[1], freeport.New(t)))
	eventually(t, "the other member takes clients", func() bool { ready, _ := p.drain.AvailableMembers(); return ready == 1 })
	return p
}

func (p *plainPair) pollReadiness() {
	for range 2 {
		_ = p.views().Condition.Ready(netip.Addr{})
	}
}

func (p *plainPair) beginDrain(deadline time.Duration, force bool) {
	p.t.Helper()
	if err := p.drain.Drain(deadline, force); err != nil {
		p.t.Fatal(err)
	}
	eventually(p.t, "the drain takes effect", p.services.catalog.Routes()[0].Draining.Load)
}

func (p *plainPair) isListening() bool {
	c, err := net.Dial("tcp", p.addrs[0])
	if err == nil {
		_ = c.Close()
	}
	return err == nil
}

func declineResumption(o *client.Options) { o.NoResume = true }

func TestGradualDrainAndShutdownBeginAtOnce(t *testing.T) {
	t.Parallel()
	for mode, leave := range map[string]func(*plainPair){
		"gradual": func(p *plainPair) { p.beginDrain(time.Hour, false) },
		"finish":  func(p *plainPair) { p.Drain(p.t.Context()) },
	} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			p := newPlainPair(t, mode)
			call, m, began := mustEcho(t, "127.0.0.1", p.uri, declineResumption), startMover(t, p.uri, true, inTurn(p.addrs[:]...)), time.Now()
			leave(p)
			if code := closed(t, call); code != wsproto.CodeGoingAway || time.Since(began) > p.cfg.Gateway.DrainTimeout/2 {
				t.Errorf("got %d after %v", code, time.Since(began))
			}
			eventually(t, "the client moves", func() bool { return m.moves.Load() == 1 })
		})
	}
}

func TestDrainClosesPortsUnlessReadinessIsPolled(t *testing.T) {
	t.Parallel()
	p := newPlainPair(t, "gradual")
	call := mustEcho(t, "127.0.0.1", p.uri, declineResumption)
	check := func(what string, force, wantOpen bool) {
		t.Helper()
		p.beginDrain(0, force)
		before := p.isListening()
		if p.reload(p.config); before != wantOpen || p.isListening() != wantOpen {
			t.Errorf("%s: the port is open: %v, and after a reload: %v", what, before, p.isListening())
		}
		echoes(t, call, what)
		if err := p.drain.Undrain(); err != nil {
			t.Fatal(err)
		}
		mustEcho(t, "127.0.0.1", p.uri)
	}
	check("nobody polls", false, false)
	check("forced", true, true)
	p.pollReadiness()
	check("polled", false, true)
}

func TestPublicNamesWithoutABalancer(t *testing.T) {
	t.Parallel()
	g := start(t, clusterOf("127.0.0.1", freeport.New(t), "")+
		serviceXML("echo", "echo", "ws://gw.example.com/", "<accept-options><tcp.bind>"+localAddr(t)+"</tcp.bind></accept-options>"))
	start(t, clusterOf("127.0.0.1", freeport.New(t), "", strings.TrimPrefix(g.members.ID, "tcp://")))
	eventually(t, "the cluster forms", func() bool { return len(g.members.Others()) == 1 })
	g.dial.Names.System = func(context.Context, string, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("192.0.2.1")}, nil
	}
	if found := g.members.CheckPublicNames(t.Context()); len(found) != 1 || !strings.Contains(found[0].Text, "also resolves to 192.0.2.1") {
		t.Errorf("got %+v, want the address without a member", found)
	}
}

func TestDrainAnnouncesTheEndOfKeepAlive(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ linger, firstPath string }{
		"during the linger":    {"1 min", "/"},
		"between two requests": {"1 ms", "/"},
		"during a response":    {"1 ms", "/slow"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr, release := localAddr(t), make(chan struct{})
			g := start(t, "<kz:gateway><kz:drain.linger>"+tt.linger+"</kz:drain.linger></kz:gateway>"+
				serviceXML("site", "http.proxy", "http://"+addr+"/", namedSite(t, "site", release)))
			c := testkit.Must(net.Dial("tcp", addr))
			defer c.Close()
			in := bufio.NewReader(c)
			get := func(path string) (body io.Reader, closes bool) {
				_, _ = io.WriteString(c, "GET "+path+" HTTP/1.1\r\nHost: "+addr+"\r\n\r\n")
				res, err := http.ReadResponse(in, nil)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { _ = res.Body.Close() })
				return res.Body, res.Close
			}
			first, _ := get(tt.firstPath)
			if err := g.drain.Drain(0, true); err != nil {
				t.Fatal(err)
			}
			if tt.linger == "1 ms" {
				g.drain.RefuseNewSessions(t.Context())
				g.drain.CloseIdle(t.Context())
			}
			close(release)
			testkit.Must(io.ReadAll(first))
			if _, closes := get("/"); !closes {
				t.Error("the response lacks Connection: close")
			}
		})
	}
}

func TestPolledMemberLingersAndThenClosesItsPorts(t *testing.T) {
	t.Parallel()
	p := newPlainPair(t, "finish")
	wantLinger := func(what string, deadline, want time.Duration) {
		t.Helper()
		if got := p.drain.Linger(deadline); got != want {
			t.Errorf("%s: the linger is %v, want %v", what, got, want)
		}
	}
	unset := strings.Replace(p.config, "<kz:drain.linger>1ms</kz:drain.linger>", "", 1)
	p.reload(unset)
	wantLinger("not polled", 0, time.Second)
	p.pollReadiness()
	wantLinger("polled", time.Minute, 7*time.Second)
	wantLinger("a short deadline", 4*time.Second, 2*time.Second)
	p.reload(strings.Replace(unset, "finish", "gradual", 1))
	wantLinger("gradual", 0, time.Second)
	p.reload(p.config)
	wantLinger("configured", 0, time.Millisecond)
	if p.beginDrain(0, false); p.isListening() {
		t.Error("polling keeps the port open")
	}
}

func TestShutdownDoesNotWaitForALoadBalancer(t *testing.T) {
	t.Parallel()
	p := newPlainPair(t, "finish")
	p.reload(strings.Replace(p.config, "<kz:drain.linger>1ms</kz:drain.linger>", "", 1))
	p.pollReadiness()
	began, polledLinger := time.Now(), p.drain.Linger(0)
	if p.Drain(t.Context()); time.Since(began) >= polledLinger {
		t.Errorf("an empty member took %v to shut down", time.Since(began))
	}
}

func TestDrainedMemberListensWhileItIsTheLast(t *testing.T) {
	t.Parallel()
	p := newPlainPair(t, "gradual")
	p.beginDrain(0, false)
	if err := p.other.drain.Drain(0, true); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the port reopens", p.isListening)
	if err := p.other.drain.Undrain(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the port closes again", func() bool { return !p.isListening() })
}
