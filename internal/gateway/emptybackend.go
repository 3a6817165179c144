package gateway

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/tasks"
	"github.com/kzfast/kzfast/wsproto"
)

// emptying holds the evictions that are under way, by backend.
type emptying struct {
	mu sync.Mutex
	of map[backEnd]*eviction
}

// An eviction closes the clients of a drained backend by a deadline.
type eviction struct {
	cancel context.CancelFunc
	until  time.Time
}

// evictBy closes the clients of a backend by the given time. The zero time cancels that.
func (d *drain) evictBy(b backEnd, until time.Time) {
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
		e.of = make(map[backEnd]*eviction)
	}
	ctx, cancel := context.WithCancel(d.tasks.Ctx)
	own := &eviction{cancel, until}
	e.of[b] = own
	d.tasks.Go(func() {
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
// backends can take at once.
func (d *drain) evict(ctx context.Context, b backEnd, until time.Time) {
	all, began, sent := b.connections(), time.Now(), 0
	enough := until.Sub(began) * 9 / 10 // those that move need a while
	for ctx.Err() == nil && b.connections() > 0 && time.Now().Before(until) {
		part := float64(time.Since(began)+evictInterval) / float64(enough)
		due := int(math.Ceil(float64(all) * min(part, 1)))
		n, err := session.SendBack(ctx, d.workers(), due-sent, b.serves)
		if err != nil {
			return
		}
		sent += n
		tasks.Pause(ctx, min(evictInterval, time.Until(until)))
	}
	if ctx.Err() != nil {
		return
	}
	left := b.connections()
	if left > 0 {
		session.CloseThose(d.services.traffic.Sessions, wsproto.CodeServiceRestart, func(_ *session.Worker, c session.Conversation) bool { return b.serves(c) })
	}
	d.log.Info("back end left by its clients", "service", b.service.conf.Name, "backend", b.uri(), "closed", left)
}

// A keptBackEnd is the snapshot of a drained backend. Until is the deadline of its eviction, or zero.
type keptBackEnd struct {
	Service, URI string
	Until        time.Time
}

func (d *drain) keepBackEnds() (list []keptBackEnd) {
	d.emptying.mu.Lock()
	defer d.emptying.mu.Unlock()
	for b := range d.services.eachBackEnd {
		if !b.Drained() {
			continue
		}
		k := keptBackEnd{Service: b.service.conf.Name, URI: b.uri()}
		if own := d.emptying.of[b]; own != nil {
			k.Until = own.until
		}
		list = append(list, k)
	}
	return list
}

// resumeBackEnds drains the listed backends again, before any client comes.
func (d *drain) resumeBackEnds(list []keptBackEnd) {
	for _, k := range list {
		for _, b := range d.services.backEnds(k.URI, k.Service) {
			b.drain()
		}
	}
}

// emptyOn resumes their evictions, once their clients are restored.
func (d *drain) emptyOn(list []keptBackEnd) {
	for _, k := range list {
		for _, b := range d.services.backEnds(k.URI, k.Service) {
			d.evictBy(b, k.Until)
		}
	}
}
