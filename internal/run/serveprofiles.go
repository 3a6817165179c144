package run

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/util/profiles"
)

// serveProfiles serves /debug/pprof/ on addr: a loopback host:port, or
// unix:PATH. Profiles show too much to be had from elsewhere.
func serveProfiles(addr string, log *slog.Logger) (close func(), err error) {
	network, address := "tcp", addr
	if path, ok := strings.CutPrefix(addr, "unix:"); ok {
		network, address = "unix", path
	} else if err := loopback(addr); err != nil {
		return nil, err
	}
	l, err := net.Listen(network, address)
	if err != nil {
		return nil, fmt.Errorf("--pprof: %w", err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc(profiles.Prefix, profiles.Serve)
	s := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug)}
	go s.Serve(l)
	log.Info("profiles served", "addr", l.Addr().String())
	return func() { s.Close() }, nil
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
