package gateway

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/kzfast/kzfast/balance"
)

// A pausing is a drain that an operator asked for and can take back.
type pausing struct {
	mu     sync.Mutex
	cancel context.CancelFunc // nil while the member takes clients
	ended  chan struct{}      // closed when nothing of the drain runs any more
	until  time.Time          // when it ends the sessions that are left; zero: never

	commands   sync.Mutex // held for the whole of an operator's drain or undrain; guards isStopping
	isStopping bool
}

// beginShutdown ends an operator's drain, and rules out a later undrain, which would let clients in again.
func (d *drain) beginShutdown() {
	p := &d.pausing
	p.commands.Lock()
	defer p.commands.Unlock()
	p.isStopping = true
	d.endPause()
}

// Drain implements [admin.Steering].
func (d *drain) Drain(deadline time.Duration, force bool) error {
	p := &d.pausing
	p.commands.Lock()
	defer p.commands.Unlock()
	if p.isStopping {
		return nil // the shutdown drains already
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cancel != nil {
		return errors.New("the member is already draining")
	}
	if !force && d.takers() == 0 {
		return errors.New("no other member accepts clients, so they would be rejected; use --force to drain anyway")
	}
	d.log.Info("drain begun", "sessions", d.running().services.open(), "deadline", deadline.String())
	d.beginPause(deadline)
	return nil
}

// drainUntil refuses new sessions once others have heard of the drain, and ends the open
// ones by the deadline. If that is 0, only clients that can move are asked to leave.
func (d *drain) drainUntil(ctx context.Context, deadline time.Duration) {
	began := time.Now()
	d.linger(ctx)
	if ctx.Err() != nil {
		return
	}
	d.closeRoutes(ctx)
	if deadline == 0 {
		d.moveAway(ctx)
		return
	}
	end := began.Add(deadline)
	if d.sendAway(ctx, end, d.isEmpty); !time.Now().Before(end) {
		d.closeRest(ctx)
	}
	if ctx.Err() == nil {
		d.log.Info("drained", "sessions", d.running().services.open())
	}
}

// Undrain implements [admin.Steering].
func (d *drain) Undrain() error {
	p := &d.pausing
	p.commands.Lock()
	defer p.commands.Unlock()
	if p.isStopping {
		return errors.New("the gateway is shutting down")
	}
	if !d.endPause() {
		return errors.New("the member is not draining")
	}
	d.refuseNew(false)
	d.running().members.Own.Publish(balance.Up)
	d.running().tunnels.Drain(false)
	d.log.Info("drain taken back", "sessions", d.running().services.open())
	return nil
}

// endPause stops what an operator's drain still does, and reports whether there was one.
func (d *drain) endPause() bool {
	p := &d.pausing
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cancel == nil {
		return false
	}
	p.cancel()
	<-p.ended
	p.cancel = nil
	return true
}

// beginPause has a drain run until it is done or cancelled. pausing.mu is held.
func (d *drain) beginPause(deadline time.Duration) {
	p := &d.pausing
	ctx, cancel := context.WithCancel(d.lifetime.Ctx)
	p.cancel, p.ended, p.until = cancel, make(chan struct{}), time.Time{}
	if deadline > 0 {
		p.until = time.Now().Add(deadline)
	}
	d.withdraw()
	d.lifetime.Go(func() {
		defer close(p.ended)
		_ = d.panics.Run("drain", func() error { d.drainUntil(ctx, deadline); return nil })
	})
}

// A keptDrain ends the conversations that are left at a time, or lets them be if that is zero.
type keptDrain struct{ Until time.Time }

// restore goes on with the drain of an operator after an upgrade.
func (d *drain) restore(k *keptDrain) {
	if k == nil {
		return
	}
	left := time.Duration(0)
	if !k.Until.IsZero() {
		left = max(time.Until(k.Until), 1)
	}
	p := &d.pausing
	p.mu.Lock()
	defer p.mu.Unlock()
	d.beginPause(left)
}

// isPaused reports whether an operator drains the member.
func (d *drain) isPaused() bool { return d.snapshot() != nil }

// snapshot describes the drain that an operator wants; nil: none.
func (d *drain) snapshot() *keptDrain {
	d.pausing.mu.Lock()
	defer d.pausing.mu.Unlock()
	if d.pausing.cancel == nil {
		return nil
	}
	return &keptDrain{d.pausing.until}
}
