package gateway

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/drain/draining"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A pausing is a drain that an operator asked for and can take back.
type pausing struct {
	mu     sync.Mutex
	cancel context.CancelFunc // nil while the member takes clients
	ended  chan struct{}      // closed when nothing of the drain runs any more
	order  keptDrain

	commands   sync.Mutex // held for the whole of an operator's drain or undrain; guards isStopping
	isStopping bool
}

// beginShutdown ends an operator's drain, and rules out a later undrain, which would let clients in again. It returns
// how long that drain has run.
func (d *drain) beginShutdown() (drained time.Duration) {
	p := &d.pausing
	p.commands.Lock()
	defer p.commands.Unlock()
	p.isStopping = true
	if k := d.snapshot(); k != nil {
		drained = time.Since(k.Began)
	}
	d.endPause()
	return drained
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
	if ready, _ := d.takers(); ready == 0 && !force {
		return errors.New("no other member accepts clients, so they would be rejected; use --force to drain anyway")
	}
	if err := d.running().relayed.CheckDrain(); err != nil && !force {
		return err
	}
	d.log.Info("drain begun", "sessions", d.running().services.open(), "deadline", deadline.String())
	order := keptDrain{Began: time.Now(), Finishes: d.LetsCallsFinish(), MayClosePorts: !force}
	linger := d.Linger(deadline)
	d.warnOfShortLinger(linger)
	order.LingersUntil = order.Began.Add(linger)
	if deadline > 0 {
		order.Until = order.Began.Add(deadline)
	}
	d.beginPause(order)
	return nil
}

// LetsCallsFinish implements [admin.Steering].
func (d *drain) LetsCallsFinish() bool { return d.running().cfg.Gateway.DrainFinishes }

// carryOut refuses new sessions once others have heard of the drain, and ends the open
// ones by the deadline. Without one, only clients that can move are asked to leave.
func (d *drain) carryOut(ctx context.Context, order keptDrain, following *sync.WaitGroup) {
	if tasks.Pause(ctx, time.Until(order.LingersUntil)); order.MayClosePorts && ctx.Err() == nil {
		d.closePorts(ctx, order.Finishes)
		following.Go(func() {
			_ = d.panics.Run("drain", func() error { d.followTakers(ctx, order.Finishes); return nil })
		})
	}
	if ctx.Err() != nil {
		return
	}
	d.closeRoutes(ctx)
	move := session.MoveSome
	if order.Finishes {
		move = session.MoveUnlessResumable
		if order.Until.IsZero() || time.Until(order.Until) > 4*keepAliveGrace { // a short drain needs its time for moves
			tasks.Pause(ctx, keepAliveGrace)
		}
	}
	d.closeIdle(ctx)
	var minAge time.Duration
	switch {
	case order.Until.IsZero():
		d.moveAway(ctx, move)
		return
	case order.Finishes:
		d.letFinish(ctx, order.Until)
		minAge = time.Since(order.Began) // a request that has come during the drain has not had its time
	default:
		d.sendAway(ctx, order.Until, d.isEmpty)
	}
	if !time.Now().Before(order.Until) {
		d.closeRest(ctx, minAge)
	}
	if ctx.Err() == nil {
		d.log.Info("drained", "sessions", d.running().services.open())
	}
	for ; ctx.Err() == nil && time.Now().Before(order.Until); tasks.Pause(ctx, draining.Interval) {
		d.detachSlice() // a stream may return to this member while its ports are open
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
	d.setLeaving(false)
	d.refuseNew(false)
	d.setPortsClosed(false)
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
func (d *drain) beginPause(order keptDrain) {
	p := &d.pausing
	ctx, cancel := context.WithCancel(d.lifetime.Ctx)
	p.cancel, p.ended, p.order = cancel, make(chan struct{}), order
	d.withdraw()
	d.lifetime.Go(func() {
		defer close(p.ended)
		var following sync.WaitGroup // has followTakers, which outlasts the sessions
		defer following.Wait()
		_ = d.panics.Run("drain", func() error { d.carryOut(ctx, order, &following); return nil })
	})
}

// A keptDrain is a drain as the operator has ordered it. Neither a reload nor an upgrade changes it. Release 1.3.0 knows
// only Until.
type keptDrain struct {
	Began         time.Time
	LingersUntil  time.Time // when new sessions are refused
	Until         time.Time // when the conversations that are left end; zero: never
	Finishes      bool      // kz:drain.mode
	MayClosePorts bool
	PortsClosed   bool // in a snapshot
}

// restore goes on with the drain of an operator after an upgrade.
func (d *drain) restore(k *keptDrain) {
	if k == nil {
		return
	}
	p := &d.pausing
	p.mu.Lock()
	defer p.mu.Unlock()
	d.beginPause(*k)
}

// isComplete reports whether a drain or shutdown refuses new sessions, and has ended those that it is going to end.
func (d *drain) isComplete() bool {
	order := d.snapshot()
	isOverdue := order != nil && !order.Until.IsZero() && time.Since(order.Until) > lastFlush
	d.availability.Lock()
	defer d.availability.Unlock()
	return d.refusing && (isOverdue || d.running().services.open() == 0)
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
	k := d.pausing.order
	k.PortsClosed = d.portsClosed.Load()
	return &k
}
