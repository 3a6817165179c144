// Package backends shows operators the health of the backends of services, which package upstream keeps: it raises
// alarms, and says what helps.
package backends

import (
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A Monitor watches the backends of all services of one member.
type Monitor struct {
	Config  *conf.Config
	Member  string
	all     []*Service
	reached atomic.Pointer[func(*conf.Service, conf.URI) bool] // see Through

	indexed  sync.Once
	connects map[connectKey]conf.Pos // see connectAt
}

// Through says how to find out whether a reversed backend has a tunnel. While it has none it is not judged: that has
// an alarm of its own.
func (w *Monitor) Through(reached func(*conf.Service, conf.URI) bool) { w.reached.Store(&reached) }

// Service are those of one service.
type Service struct {
	Config    *conf.Service
	Withdrawn *atomic.Bool // the service is, because of them
	Log       *slog.Logger
	List      []*BackEnd
	pool      *upstream.Pool // nil if it dials none
	sources   []netip.Addr

	displaced atomic.Int64 // clients; see WatchRooms
	batch     int          // how many of them are closed at a time
}

// A BackEnd is one of a service, with its place in the configuration.
type BackEnd struct {
	*upstream.Backend
	all      *Monitor
	service  *Service
	uri      conf.URI
	carrier  conf.URI // what is dialed
	reversed bool     // an inner gateway serves it
}

// Watch adds the backends of a service.
func (w *Monitor) Watch(s *Service, pool *upstream.Pool, list []*upstream.Backend) {
	s.pool = pool
	connects := s.Config.Connects
	s.sources, _ = s.Config.ConnectOptions.SourceAddrs(conf.SystemResolver{}) // building the service has reported an error
	byText := make(map[string]int)
	for i, u := range slices.Backward(connects) {
		byText[u.String()] = i
	}
	for i, b := range list {
		uri := connects[i] // an http.proxy knows it by another scheme
		if at, ok := byText[b.URI]; ok {
			uri = connects[at]
		}
		carrier := s.Config.Carrier(uri)
		s.List = append(s.List, &BackEnd{Backend: b, all: w, service: s, uri: uri, carrier: carrier.URI, reversed: carrier.Reversed})
	}
	if !s.isView() {
		w.all = append(w.all, s)
		if pool != nil {
			pool.SetConnectTimeout(s.connectTimeout())
		}
	}
}

func (s *Service) connectTimeout() time.Duration {
	if c := s.Config.HTTPProxy; c != nil {
		return c.ConnectTimeout
	}
	return session.DialTimeout
}

// lacksTunnel reports whether b is reversed, and no inner gateway takes its clients.
func (b *BackEnd) lacksTunnel() bool {
	reached := b.all.reached.Load()
	return b.reversed && reached != nil && !(*reached)(b.service.Config, b.uri)
}

// excuseTime is how long it takes to serve the clients that have waited for a tunnel, and at least one look.
const excuseTime = 2500 * time.Millisecond

// Look brings the health of b up to date.
func (b *BackEnd) Look(now time.Time) {
	if b.lacksTunnel() {
		b.Excuse(now.Add(excuseTime))
	}
	b.Evaluate(now)
}
