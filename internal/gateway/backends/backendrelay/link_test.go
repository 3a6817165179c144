package backendrelay

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"sync/atomic"
	"testing"
	"time"
	"weak"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
)

const clusterKey = "0123456789abcdef"

// newServices returns one service with one backend.
func newServices(t *testing.T, addr netip.AddrPort, o upstream.Options, probe upstream.ProbeFunc) (*Services, *Service) {
	log := slog.New(slog.DiscardHandler)
	all := New().NewServices(log, func() bool { return false })
	s := &Service{
		Config:    &conf.Service{Name: "app", Connects: []conf.URI{testkit.Must(conf.ParseURI("http://app:80/"))}},
		Pool:      upstream.New([]*upstream.Backend{{URI: "http://app:80/", Addrs: func() []netip.AddrPort { return []netip.AddrPort{addr} }, Probe: probe}}, o, log),
		Withdrawn: new(atomic.Bool), State: new(ServiceState), CloseIdle: func() {},
		Path: func(conf.URI) (*dialer.Path, error) { return new(dialer.Path), nil },
	}
	if err := all.Add(s); err != nil {
		t.Fatal(err)
	}
	all.Activate()
	pool := weak.Make(s.Pool)
	t.Cleanup(func() {
		if p := pool.Value(); p != nil {
			p.Stop()
		}
	})
	return all, s
}

func startCluster(t *testing.T, secret string) *cluster.Cluster {
	o := cluster.Options{Name: "test", Bind: netip.MustParseAddrPort(freeport.At(t, "127.0.0.1")), Events: func(cluster.Event) {}}
	if secret != "" {
		o.Keys = [][]byte{[]byte(secret)}
	}
	c := testkit.Must(cluster.Start(t.Context(), o))
	t.Cleanup(func() { c.Shutdown() })
	return c
}

// startBackend greets, echoes until a half-close, and counts its connections.
func startBackend(t *testing.T, accepted *atomic.Int64) netip.AddrPort {
	l := testkit.Must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			accepted.Add(1)
			go func() {
				defer conn.Close()
				io.WriteString(conn, "hello ")
				io.Copy(conn, conn)
			}()
		}
	}()
	return netip.MustParseAddrPort(l.Addr().String())
}

// startPeer returns a member's service, and a valid route to its backend.
func startPeer(t *testing.T, secret string, accepted *atomic.Int64) (*Service, *route) {
	addr, c := startBackend(t, accepted), startCluster(t, secret)
	all, s := newServices(t, addr, upstream.Options{}, nil)
	e := testkit.Must(engine.New(engine.Options{Loops: 1}))
	t.Cleanup(func() { e.Stop(context.Background()) })
	all.relays.Serve(c, e)
	return s, &route{peer: &peer{Member: c.Self(), cluster: c}, key: s.keys[0], addr: addr}
}

func TestLinkCarriesBothDirectionsToTheirEnd(t *testing.T) {
	s, r := startPeer(t, clusterKey, new(atomic.Int64))
	conn := testkit.Must(connect(t, r, []byte("prefix ")))
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(testkit.Patience))
	body := bytes.Repeat([]byte("0123456"), 1<<20)
	go func() {
		conn.Write(body)
		conn.(interface{ CloseWrite() error }).CloseWrite()
	}()
	if got, err := io.ReadAll(conn); err != nil || string(got) != "hello prefix "+string(body) {
		t.Errorf("%s got %d bytes that begin with %.20q, and %v", integrity.Marker, len(got), got, err)
	}
	conn.Close()
	testkit.Eventually(t, "the link is released", func() bool {
		return s.State.links.Load() == 0 && s.Pool.Backends()[0].Summary().Connections == 0
	})
}

func TestPeerConnectsOnlyMembersToWhatItOffers(t *testing.T) {
	var accepted atomic.Int64
	for name, spoil := range map[string]func(*Service, *route){
		"no key":          func(_ *Service, r *route) { r.peer.cluster = startCluster(t, "") },
		"another key":     func(_ *Service, r *route) { r.peer.cluster = startCluster(t, "fedcba9876543210") },
		"keyless cluster": func(_ *Service, r *route) { _, keyless := startPeer(t, "", &accepted); *r = *keyless },
		"another address": func(_ *Service, r *route) { r.addr = startBackend(t, &accepted) },
		"other pinned certificates": func(s *Service, r *route) {
			pinned := *s.Config
			pinned.ConnectOptions.Fingerprints = []string{"ab"}
			r.key = keyOf(&pinned, pinned.Connects[0])
		},
		"another service": func(s *Service, r *route) { r.key = keyOf(&conf.Service{Name: "other"}, s.Config.Connects[0]) },
		"drained backend": func(s *Service, _ *route) { s.Pool.Backends()[0].SetDrained(true) },
		"stopped service": func(s *Service, _ *route) { s.Withdrawn.Store(true) },
		"huge request":    func(_ *Service, r *route) { r.key = key(make([]byte, maxRequestBytes)) },
	} {
		s, r := startPeer(t, clusterKey, &accepted)
		spoil(s, r)
		if _, err := connect(t, r, nil); !errors.Is(err, upstream.ErrRelay) || accepted.Load() > 0 {
			t.Fatalf("%s: got %v, and %d connections to a server", name, err, accepted.Load())
		}
	}
}

func TestLinkKeepsNoOldPoolInMemory(t *testing.T) {
	addr, c := startBackend(t, new(atomic.Int64)), startCluster(t, clusterKey)
	all, s := newServices(t, addr, upstream.Options{}, nil)
	e := testkit.Must(engine.New(engine.Options{Loops: 1}))
	defer e.Stop(context.Background())
	all.relays.Serve(c, e)
	r := &route{peer: &peer{Member: c.Self(), cluster: c}, key: s.keys[0], addr: addr}
	conn := testkit.Must(connect(t, r, nil))
	defer conn.Close()

	old := weak.Make(s.Pool)
	all.relays.NewServices(all.log, all.isFull).Activate()
	testkit.Eventually(t, "the old pool is freed", func() bool {
		runtime.GC()
		return old.Value() == nil
	})
}

// connect dials r as the member that is cut off does.
func connect(t *testing.T, r *route, preamble []byte) (net.Conn, error) {
	e := testkit.Must(engine.New(engine.Options{Loops: 1}))
	t.Cleanup(func() { e.Stop(context.Background()) })
	return dialer.DialContext(t.Context(), e.Loop(0), session.DialInfo{Addr: r.peer.Addr, Path: &dialer.Path{Relay: r}, Preamble: preamble})
}
