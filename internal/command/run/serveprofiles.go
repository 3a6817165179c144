package run

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/util/missing"
	"github.com/kzfast/kzfast/internal/util/profiles"
)

// A profileServer serves /debug/pprof/ on a loopback host:port or on unix:PATH, since profiles are too sensitive to
// expose to other hosts. A nil server does nothing. Its methods are safe for any goroutine.
type profileServer struct {
	network, address string
	log              *slog.Logger

	mu       sync.Mutex
	server   *http.Server // nil while it does not listen
	listener net.Listener
	giveUp   context.CancelFunc // stops the retries of reopen; nil if there are none
}

// newProfileServer returns nil if addr is "".
func newProfileServer(addr string, log *slog.Logger) (*profileServer, error) {
	if addr == "" {
		return nil, nil
	}
	if path, ok := strings.CutPrefix(addr, "unix:"); ok {
		return &profileServer{network: "unix", address: path, log: log}, nil
	}
	return &profileServer{network: "tcp", address: addr, log: log}, loopback(addr)
}

// open starts to serve, unless ctx has ended.
func (p *profileServer) open(ctx context.Context) error {
	if p == nil {
		return nil
	}
	l, err := net.Listen(p.network, p.address)
	if err != nil {
		return fmt.Errorf("--pprof: %w", err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if ctx.Err() != nil {
		return l.Close()
	}
	mux := http.NewServeMux()
	mux.HandleFunc(profiles.Prefix, profiles.Serve)
	s := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second, ErrorLog: slog.NewLogLogger(p.log.Handler(), slog.LevelDebug)}
	p.server, p.listener = s, l
	go func() { _ = s.Serve(l) }() // returns when close is called
	p.log.Info("profiles served", "addr", l.Addr().String())
	return nil
}

// reopen is like open, for a process that already has clients: it does not fail, but retries until close is called.
func (p *profileServer) reopen(resources *missing.Resources) {
	if p == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	p.mu.Lock()
	p.giveUp = cancel
	p.mu.Unlock()
	missing.Await(resources.Open(ctx, missing.Resource{
		Name: "the --pprof listener", Remedy: "free that address",
		Open: func() error {
			p.removeStale()
			return p.open(ctx)
		},
	}))
}

// removeStale removes a socket file that nobody listens on, as a killed process leaves behind.
func (p *profileServer) removeStale() {
	if info, err := os.Lstat(p.address); p.network != "unix" || err != nil || info.Mode().Type() != os.ModeSocket {
		return
	}
	c, err := net.Dial(p.network, p.address)
	if err == nil {
		c.Close()
	} else if errors.Is(err, syscall.ECONNREFUSED) {
		_ = os.Remove(p.address) // if this fails, open reports the error
	}
}

// close stops the server and removes its Unix socket file, which would otherwise prevent the new process of a binary
// upgrade from listening.
func (p *profileServer) close() {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.giveUp != nil {
		p.giveUp()
	}
	if s, l := p.server, p.listener; s != nil {
		missing.Await(missing.Go(func() {
			l.Close() // Serve may not have registered the listener yet
			s.Close()
		}))
	}
	p.server, p.listener = nil, nil
}

func loopback(addr string) error {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return fmt.Errorf("--pprof %s: want 127.0.0.1:PORT or unix:PATH", addr)
	}
	if ip := net.ParseIP(host); ip == nil || !ip.IsLoopback() {
		return fmt.Errorf("--pprof %s: not a loopback address; profiles are for this machine only", addr)
	}
	return nil
}
