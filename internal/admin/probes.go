package admin

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
)

// Condition is whether this member works.
type Condition interface {
	// Alive fails when an event loop has not answered before ctx ended. It asks neither
	// the cluster nor back ends: an orchestrator would restart every member for nothing.
	Alive(ctx context.Context) error
	// Ready says why no clients should be sent to this member, nil when they should. poller is the address of whoever
	// asks, or zero if that cannot be a load balancer.
	Ready(poller netip.Addr) error
	// Serving returns an error if the member neither accepts clients nor has any left to close.
	Serving() error
	// HasBackends returns an error if a service has no healthy backend.
	HasBackends() error
}

// ServeProbes answers load balancers and orchestrators at l until ctx ends, without a
// login: with /health, /ready and /serving, and with /metrics if that is wanted.
func (s *Server) ServeProbes(ctx context.Context, l net.Listener, metrics bool) (wait func()) {
	return s.ServeOpen(ctx, l, s.probes(metrics))
}

func (s *Server) probes(metrics bool) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /health", s.health)
	mux.HandleFunc("GET /ready", s.ready)
	mux.HandleFunc("GET /serving", s.serving)
	if metrics {
		mux.Handle("GET /metrics", s.scrape)
	}
	return mux
}

// aliveTime is how long an event loop may take for an answer.
const aliveTime = 5 * time.Second

func (s *Server) health(rw http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), aliveTime)
	defer cancel()
	say(rw, s.o.Condition.Alive(ctx))
}

// serving is the check for a floating address, which takes all open connections with it when it moves.
func (s *Server) serving(rw http.ResponseWriter, r *http.Request) {
	if err := s.o.Condition.Serving(); err != nil {
		say(rw, err)
		return
	}
	s.health(rw, r)
}

func (s *Server) ready(rw http.ResponseWriter, r *http.Request) {
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // zero on a Unix socket
	err := s.o.Condition.Ready(from.Addr())
	if err == nil {
		err = s.meets(r.URL.Query().Get("require"))
	}
	say(rw, err)
}

// meets reports whether a requirement of a script holds: cluster:2 is for two members that
// take clients, tunnels for a tunnel of each name, backends for a healthy backend of each service.
func (s *Server) meets(require string) error {
	switch require {
	case "":
		return nil
	case "tunnels":
		return s.hasTunnels()
	case "backends":
		return s.o.Condition.HasBackends()
	}
	count, ok := strings.CutPrefix(require, "cluster:")
	want, err := strconv.Atoi(count)
	if !ok || err != nil {
		return fmt.Errorf("require=%s is invalid; use cluster:2, tunnels or backends", record.Excerpt(require))
	}
	up := 0
	for _, m := range append(s.o.Members.Others(), s.o.Members.Self()) {
		if m.State == api.Up || m.State == api.Full {
			up++
		}
	}
	if up < want {
		return fmt.Errorf("%d of %d members accept clients", up, want)
	}
	return nil
}

// say answers a probe in plain text.
func say(rw http.ResponseWriter, err error) {
	rw.Header().Set("Content-Type", "text/plain; charset=utf-8")
	rw.Header().Set("Cache-Control", "no-store")
	if err != nil {
		rw.WriteHeader(http.StatusServiceUnavailable)
		_, _ = io.WriteString(rw, err.Error()+"\n")
		return
	}
	_, _ = io.WriteString(rw, "ok\n")
}
