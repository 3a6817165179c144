package backends

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

func newDialer(t *testing.T) *Dialer {
	e := testkit.Must(engine.New(engine.Options{Loops: 1}))
	t.Cleanup(func() { _ = e.Stop(context.Background()) })
	return &Dialer{Engine: e, Names: new(resolver.Resolver)}
}

// A backend works while it answers its page with 2xx. Without a page it is enough that it can be connected.
func TestProbe(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	s := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/health":
			w.WriteHeader(http.StatusEarlyHints)
			w.WriteHeader(http.StatusNoContent)
		case "/busy":
			w.WriteHeader(http.StatusServiceUnavailable)
		case "/moved":
			http.Redirect(w, r, "/health", http.StatusFound)
		case "/silent":
			cancel()
			<-r.Context().Done()
		}
	}))
	defer s.Close()
	addr := netip.MustParseAddrPort(strings.TrimPrefix(s.URL, "http://"))
	u, err := conf.ParseURI("ws://" + addr.String() + "/chat")
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ page, want string }{
		{"", ""}, {"/health", ""}, {"/busy", "it responded to /busy with 503 Service Unavailable"}, {"/moved", "it responded to /moved with 302 Found"}, {"/silent", "i/o timeout"},
	} {
		c := &conf.Service{Connects: []conf.URI{u}, Properties: conf.Properties{Proxy: &conf.ProxyProperties{Upstream: conf.Upstream{Probe: tt.page}}}}
		got := ""
		if err := newDialer(t).Probe(c, u, new(dialer.Path))(ctx, addr); err != nil {
			got = err.Error()
		}
		if got != tt.want {
			t.Errorf("%q: %q, want %q", tt.page, got, tt.want)
		}
	}
}

// A WebSocket server may drop any request but a handshake. A port forwarder whose target is gone drops every connection.
func TestProbeTellsAStrictServerFromADeadForwarder(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		scheme         string
		reads, healthy bool
	}{{"ws", true, true}, {"tcp", true, true}, {"http", true, false}, {"ws", false, false}, {"tcp", false, false}} {
		l, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				if tt.reads {
					_, _ = http.ReadRequest(bufio.NewReader(c))
				}
				_ = c.Close()
			}
		}()
		u, err := conf.ParseURI(tt.scheme + "://" + l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		err = newDialer(t).Probe(&conf.Service{Connects: []conf.URI{u}}, u, new(dialer.Path))(t.Context(), netip.MustParseAddrPort(l.Addr().String()))
		if (err == nil) != tt.healthy {
			t.Errorf("%+v: %v", tt, err)
		}
		_ = l.Close()
	}
}
