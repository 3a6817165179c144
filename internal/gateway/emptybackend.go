package gateway

import (
	"context"
	"math"
	"net/netip"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/tasks"
	"github.com/kzfast/kzfast/wsproto"
)

// emptying holds the evictions that are under way, by backend.
type emptying struct {
	mu sync.Mutex
	of map[*upstream.BackendState]*eviction
}

// An eviction closes the clients of a drained backend by a deadline.
type eviction struct {
	cancel context.CancelFunc
	until  time.Time
}

// evictBy closes the clients of a backend by the given time. The zero time cancels that.
func (d *drain) evictBy(b *upstream.BackendState, until time.Time) {
	e := &d.emptying
	e.mu.Lock()
	defer e.mu.Unlock()
	if former := e.of[b]; former != nil {
		former.cancel()
		delete(e.of, b)
	}
	if until.IsZero() {
		return
	}
	if e.of == nil {
		e.of = make(map[*upstream.BackendState]*eviction)
	}
	ctx, cancel := context.WithCancel(d.lifetime.Ctx)
	own := &eviction{cancel, until}
	e.of[b] = own
	d.lifetime.Go(func() {
		defer cancel()
		_ = d.panics.Run("drain", func() error { d.evict(ctx, b, until); return nil })
		e.mu.Lock()
		defer e.mu.Unlock()
		if e.of[b] == own {
			delete(e.of, b)
		}
	})
}

// evictInterval is the time between two batches of an eviction.
const evictInterval = time.Second / 2

// evict has the clients of a backend reconnect, spread over the available time: nobody knows how many the other
// backends can take at once. It gives up if a reload removes the backend, whose clients then stay.
func (d *drain) evict(ctx context.Context, b *upstream.BackendState, until time.Time) {
	connections := func() int { return int(b.Figures().Connections) }
	serves := func(c session.Conversation) bool { return b.MustLeave(session.Served(c), netip.AddrPort{}) }
	all, began, sent := connections(), time.Now(), 0
	enough := until.Sub(began) * 9 / 10 // those that move need a while
	for ctx.Err() == nil && d.serviceOf(b) != "" && connections() > 0 && time.Now().Before(until) {
		part := float64(time.Since(began)+evictInterval) / float64(enough)
		due := int(math.Ceil(float64(all) * min(part, 1)))
		n, err := session.SendBack(ctx, d.workers(), due-sent, serves)
		if err != nil {
			return
		}
		sent += n
		tasks.Pause(ctx, min(evictInterval, time.Until(until)))
	}
	service, left := d.serviceOf(b), connections()
	if ctx.Err() != nil || service == "" {
		return
	}
	if left > 0 {
		session.CloseThose(d.workers(), wsproto.CodeServiceRestart, func(_ *session.Worker, c session.Conversation) bool { return serves(c) })
	}
	d.log.Info("back end left by its clients", "service", service, "backend", b.Figures().URI, "closed", left)
}

// serviceOf returns the present name of the service that has the backend, or "" if none has.
func (d *drain) serviceOf(state *upstream.BackendState) string {
	for b := range d.running().services.eachBackEnd {
		if b.BackendState == state {
			return b.service.conf.Name
		}
	}
	return ""
}

// A keptBackEnd is the snapshot of a drained backend. Until is the deadline of its eviction, or zero.
type keptBackEnd struct {
	Service, URI string
	Until        time.Time
}

func (d *drain) snapshotBackEnds() (list []keptBackEnd) {
	d.emptying.mu.Lock()
	defer d.emptying.mu.Unlock()
	for b := range d.running().services.eachBackEnd {
		if !b.Drained() {
			continue
		}
		k := keptBackEnd{Service: b.service.conf.Name, URI: b.uri()}
		if own := d.emptying.of[b.BackendState]; own != nil {
			k.Until = own.until
		}
		list = append(list, k)
	}
	return list
}

// backEndsOf returns the backend of k, unless the configuration has changed and lacks it.
func (d *drain) backEndsOf(k keptBackEnd) []backEnd {
	l := d.running().services
	if s := l.formerly(k.Service); s != nil {
		return l.backEnds(k.URI, s.conf.Name)
	}
	return nil
}

// restoreBackEnds drains the listed backends again, before any client comes.
func (d *drain) restoreBackEnds(list []keptBackEnd) {
	for _, k := range list {
		for _, b := range d.backEndsOf(k) {
			b.drain()
		}
	}
}

// restoreEvictions goes on with their evictions, once their clients are restored.
func (d *drain) restoreEvictions(list []keptBackEnd) {
	for _, k := range list {
		for _, b := range d.backEndsOf(k) {
			d.evictBy(b.BackendState, k.Until)
		}
	}
}
