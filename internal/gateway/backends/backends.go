// Package backends connects package upstream to the configuration and to operators. A [Dialer] translates the
// configuration into addresses, dial paths and health probes. A [Monitor] reports the health of backends as status,
// metrics and alarms with remedies.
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
	roster  roster
	reached atomic.Pointer[func(*conf.Service, conf.URI) bool] // reached reports whether a backend has a reverse tunnel; see SetTunnelCheck.

	indexed  sync.Once
	connects map[connectKey]conf.Pos // connects has the position of each <connect>; see connectAt.
}

// SetTunnelCheck sets the function that reports whether a backend has its reverse tunnel. Failures do not count against
// a backend without one, because a missing tunnel has its own alarm.
func (w *Monitor) SetTunnelCheck(reached func(*conf.Service, conf.URI) bool) {
	w.reached.Store(&reached)
}

// A Service holds the backends of one service.
type Service struct {
	Config    *conf.Service
	Withdrawn *atomic.Bool // Withdrawn is set while the service is withdrawn, as when its backends are down.
	Log       *slog.Logger
	List      []*BackEnd
	pool      *upstream.Pool // pool is nil if the service has no upstream pool.
	sources   []netip.Addr

	displaced atomic.Int64 // displaced counts the clients that are not on the backend that their hash selects; see WatchRooms.
	batch     int          // batch is how many displaced clients are closed at a time.
}

// A BackEnd is one backend of a service, with its connect URI.
type BackEnd struct {
	*upstream.Backend
	monitor  *Monitor
	service  *Service
	uri      conf.URI
	carrier  conf.URI // carrier is the URI that is actually dialed.
	reversed bool     // The backend is reached through a reverse tunnel.
}

// Watch starts monitoring list, the backends of the service s. pool may be nil.
func (w *Monitor) Watch(s *Service, pool *upstream.Pool, list []*upstream.Backend) {
	s.pool = pool
	connects := s.Config.Connects
	s.sources, _ = s.Config.ConnectOptions.SourceAddrs(conf.SystemResolver{}) // Building the service has already reported any error.
	byText := make(map[string]int)
	for i, u := range slices.Backward(connects) {
		byText[u.String()] = i
	}
	for i, b := range list {
		uri := connects[i] // Match by position, since an http.proxy may list the backend with another scheme.
		if at, ok := byText[b.URI]; ok {
			uri = connects[at]
		}
		carrier := s.Config.Carrier(uri)
		s.List = append(s.List, &BackEnd{Backend: b, monitor: w, service: s, uri: uri, carrier: carrier.URI, reversed: carrier.Reversed})
	}
	if !s.isView() {
		w.all = append(w.all, s)
		w.roster.add(s)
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

// lacksTunnel reports whether b needs a reverse tunnel, and no inner gateway provides one.
func (b *BackEnd) lacksTunnel() bool {
	reached := b.monitor.reached.Load()
	return b.reversed && reached != nil && !(*reached)(b.service.Config, b.uri)
}

// excuseTime is how long a backend's failures are still ignored after its reverse tunnel was last missing. It is long
// enough for the clients that waited for the tunnel to fail, and for one more health evaluation.
const excuseTime = 2500 * time.Millisecond

// UpdateHealth updates the health of b.
func (b *BackEnd) UpdateHealth(now time.Time) {
	if b.lacksTunnel() {
		b.SuppressAlarmUntil(now.Add(excuseTime))
	}
	b.Evaluate(now)
}
