package drain

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/drain/draining"
	wire "github.com/kzfast/kzfast/internal/reload/snapshot/gateway"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A pausing is a drain that an operator asked for and can take back.
type manualDrain struct {
	mu     sync.Mutex
	cancel context.CancelFunc // nil while the member takes clients
	ended  chan struct{}      // closed when nothing of the drain runs any more
	order  wire.Drain

	commands   sync.Mutex // held for the whole of an operator's drain or undrain; guards isStopping
	isStopping bool
}

// beginShutdown ends an operator's drain, and rules out a later undrain, which would let clients in again. It returns
// how long that drain has run.
func (d *Drainer) beginShutdown() (drained time.Duration) {
	p := &d.manual
	p.commands.Lock()
	defer p.commands.Unlock()
	p.isStopping = true
	if k := d.Snapshot(); k != nil {
		drained = time.Since(k.Began)
	}
	d.endManual()
	return drained
}

// Drain implements [admin.Steering].
func (d *Drainer) Drain(deadline time.Duration, force bool) error {
	p := &d.manual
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
	if ready, _ := d.Takers(); ready == 0 && !force {
		return errors.New("no other member accepts clients, so they would be rejected; use --force to drain anyway")
	}
	if err := d.target.Running().Relayed.CheckDrain(); err != nil && !force {
		return err
	}
	d.o.Log.Info("drain begun", "sessions", d.target.OpenSessions(), "deadline", deadline.String())
	order := wire.Drain{Began: time.Now(), Finishes: d.LetsCallsFinish(), MayClosePorts: !force}
	linger := d.Linger(deadline)
	d.warnOfShortLinger(linger)
	order.LingersUntil = order.Began.Add(linger)
	if deadline > 0 {
		order.Until = order.Began.Add(deadline)
	}
	d.beginManual(order)
	return nil
}

// LetsCallsFinish implements [admin.Steering].
func (d *Drainer) LetsCallsFinish() bool { return d.target.Running().Config.Gateway.DrainFinishes }

// carryOut refuses new sessions once others have heard of the drain, and ends the open
// ones by the deadline. Without one, only clients that can move are asked to leave.
func (d *Drainer) carryOut(ctx context.Context, order wire.Drain, following *sync.WaitGroup) {
	if tasks.Pause(ctx, time.Until(order.LingersUntil)); order.MayClosePorts && ctx.Err() == nil {
		d.closePorts(ctx, order.Finishes)
		following.Go(func() {
			_ = d.o.Panics.Run("drain", func() error { d.followTakers(ctx, order.Finishes); return nil })
		})
	}
	if ctx.Err() != nil {
		return
	}
	d.CloseRoutes(ctx)
	move := session.MoveSome
	if order.Finishes {
		move = session.MoveUnlessResumable
		if order.Until.IsZero() || time.Until(order.Until) > 4*KeepAliveGrace { // a short drain needs its time for moves
			tasks.Pause(ctx, KeepAliveGrace)
		}
	}
	d.CloseIdle(ctx)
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
		d.o.Log.Info("drained", "sessions", d.target.OpenSessions())
	}
	for ; ctx.Err() == nil && time.Now().Before(order.Until); tasks.Pause(ctx, draining.Interval) {
		d.detachBatch() // a stream may return to this member while its ports are open
	}
}

// Undrain implements [admin.Steering].
func (d *Drainer) Undrain() error {
	p := &d.manual
	p.commands.Lock()
	defer p.commands.Unlock()
	if p.isStopping {
		return errors.New("the gateway is shutting down")
	}
	if !d.endManual() {
		return errors.New("the member is not draining")
	}
	d.target.SetLeaving(false)
	d.target.SetRefusing(false)
	d.target.SetPortsClosed(false)
	d.target.Running().Members.Own.Publish(balance.Up)
	d.target.Running().Tunnels.Drain(false)
	d.o.Log.Info("drain taken back", "sessions", d.target.OpenSessions())
	return nil
}

// endManual stops what an operator's drain still does, and reports whether there was one.
func (d *Drainer) endManual() bool {
	p := &d.manual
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

// beginManual has a drain run until it is done or cancelled. pausing.mu is held.
func (d *Drainer) beginManual(order wire.Drain) {
	p := &d.manual
	ctx, cancel := context.WithCancel(d.o.Tasks.Ctx)
	p.cancel, p.ended, p.order = cancel, make(chan struct{}), order
	d.withdraw()
	d.o.Tasks.Go(func() {
		defer close(p.ended)
		var following sync.WaitGroup // has followTakers, which outlasts the sessions
		defer following.Wait()
		_ = d.o.Panics.Run("drain", func() error { d.carryOut(ctx, order, &following); return nil })
	})
}

// restore goes on with the drain of an operator after an upgrade.
func (d *Drainer) Restore(k *wire.Drain) {
	if k == nil {
		return
	}
	p := &d.manual
	p.mu.Lock()
	defer p.mu.Unlock()
	d.beginManual(*k)
}

// IsComplete reports whether a drain or shutdown refuses new sessions, and has ended those that it is going to end.
func (d *Drainer) IsComplete() bool {
	order := d.Snapshot()
	isOverdue := order != nil && !order.Until.IsZero() && time.Since(order.Until) > lastFlush
	return d.target.IsRefusing() && (isOverdue || d.target.OpenSessions() == 0)
}

// IsDraining reports whether an operator drains the member.
func (d *Drainer) IsDraining() bool { return d.Snapshot() != nil }

// snapshot describes the drain that an operator wants; nil: none.
func (d *Drainer) Snapshot() *wire.Drain {
	d.manual.mu.Lock()
	defer d.manual.mu.Unlock()
	if d.manual.cancel == nil {
		return nil
	}
	k := d.manual.order
	k.PortsClosed = d.target.ArePortsClosed()
	return &k
}
