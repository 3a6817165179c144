package drain

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/members"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A manualDrain is a drain that an operator has started with 'kzfast drain', and can cancel.
type manualDrain struct {
	mu     sync.Mutex
	cancel context.CancelFunc // cancel is nil unless a drain is in effect.
	ended  chan struct{}      // ended is closed when the drain's goroutines have returned.
	order  wire.Drain

	commands   sync.Mutex // commands serializes Drain and Undrain, and the change of isStopping.
	isStopping atomic.Bool
}

// beginShutdown ends any manual drain, and disables Undrain so that clients cannot be admitted again. It returns how
// long the manual drain had run.
func (d *Drainer) beginShutdown() (drained time.Duration) {
	p := &d.manual
	p.commands.Lock()
	defer p.commands.Unlock()
	p.isStopping.Store(true)
	if k := d.Snapshot(); k != nil {
		drained = time.Since(k.Began)
	}
	d.endManual()
	return drained
}

// IsShuttingDown reports whether a shutdown has begun.
func (d *Drainer) IsShuttingDown() bool { return d.manual.isStopping.Load() }

// Drain starts an operator's drain and returns at once. Sessions that are open after deadline are closed, unless that
// is zero. Without force, it fails if no other member can take over.
func (d *Drainer) Drain(deadline time.Duration, force bool) error {
	p := &d.manual
	p.commands.Lock()
	defer p.commands.Unlock()
	if p.isStopping.Load() {
		return nil // The shutdown is already draining the member.
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cancel != nil {
		return errAlreadyDraining
	}
	if err := d.objection(); err != nil && !force {
		return fmt.Errorf("%w; use --force to drain anyway", err)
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

var errAlreadyDraining = errors.New("the member is already draining")

// objection returns why a drain needs force, or nil.
func (d *Drainer) objection() error {
	if ready, _ := d.AvailableMembers(); ready == 0 {
		return errors.New("no other member accepts clients, so they would be rejected")
	}
	return d.target.Running().Relayed.CheckDrain()
}

// PlanDrain returns what [Drainer.Drain] would do now, and an error if it would fail even with force.
func (d *Drainer) PlanDrain(deadline time.Duration) (api.DrainPlan, error) {
	plan := api.DrainPlan{Finishes: d.LetsCallsFinish(), Linger: d.Linger(deadline), Timeout: d.target.Running().Config.Gateway.DrainTimeout}
	if err := d.objection(); err != nil {
		plan.Objection = err.Error()
	}
	if d.IsDraining() {
		return plan, errAlreadyDraining
	}
	return plan, nil
}

// LetsCallsFinish reports whether kz:drain.mode is "finish", in which sessions stay open for as long as the deadline
// allows.
func (d *Drainer) LetsCallsFinish() bool { return d.target.Running().Config.Gateway.DrainFinishes }

// runManual runs a manual drain. It waits for load balancers to notice, refuses new sessions, and closes the open ones
// by order.Until. Without that deadline, it only asks the clients that support it to reconnect elsewhere. It may add a
// goroutine to following, which runs until ctx ends.
func (d *Drainer) runManual(ctx context.Context, order wire.Drain, following *sync.WaitGroup) {
	tasks.Pause(ctx, time.Until(order.LingersUntil))
	if order.MayClosePorts && ctx.Err() == nil {
		d.closePorts(ctx, d.closablePorts(ctx, order.Finishes))
		following.Go(func() {
			_ = d.o.Panics.Run("drain", func() error { d.watchAvailableMembers(ctx, order.Finishes); return nil })
		})
	}
	if ctx.Err() != nil {
		return
	}
	d.RefuseNewSessions(ctx)
	move := session.MoveSome
	if order.Finishes {
		move = session.MoveUnlessResumable
		// Let busy keep-alive connections close after their next response. A drain with a near deadline skips this
		// wait, to leave clients time to reconnect.
		if order.Until.IsZero() || time.Until(order.Until) > 4*KeepAliveGrace {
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
		minAge = time.Since(order.Began) // Requests that began during the drain are spared.
	default:
		d.sendAway(ctx, order.Until, d.isEmpty)
	}
	if !time.Now().Before(order.Until) {
		d.closeRest(ctx, minAge)
	}
	if ctx.Err() == nil {
		d.o.Log.Info("drained", "sessions", d.target.OpenSessions())
	}
	for ; ctx.Err() == nil && time.Now().Before(order.Until); tasks.Pause(ctx, members.DrainInterval) {
		d.detachBatch() // Repeat this, because a resumable stream may reconnect here while the ports are open.
	}
}

// Undrain cancels an operator's drain, so that the member accepts clients again.
func (d *Drainer) Undrain() error {
	p := &d.manual
	p.commands.Lock()
	defer p.commands.Unlock()
	if p.isStopping.Load() {
		return errors.New("the gateway is shutting down")
	}
	if !d.endManual() {
		return errors.New("the member is not draining")
	}
	d.target.SetLeaving(false)
	d.target.SetRefusing(false)
	d.target.SetClosedPorts(accept.NoPorts)
	d.target.Running().Members.Own.Publish(balance.Up)
	d.target.Running().Tunnels.Drain(false)
	d.o.Log.Info("drain taken back", "sessions", d.target.OpenSessions())
	return nil
}

// endManual cancels an operator's drain and waits for its goroutines. It reports whether there was one.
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

// beginManual starts a drain in the background. The caller holds d.manual.mu.
func (d *Drainer) beginManual(order wire.Drain) {
	p := &d.manual
	ctx, cancel := context.WithCancel(d.o.Tasks.Ctx)
	p.cancel, p.ended, p.order = cancel, make(chan struct{}), order
	d.withdraw()
	d.o.Tasks.Go(func() {
		defer close(p.ended)
		var following sync.WaitGroup // This waits for watchAvailableMembers, which runs on after the last session has left.
		defer following.Wait()
		_ = d.o.Panics.Run("drain", func() error { d.runManual(ctx, order, &following); return nil })
	})
}

// Restore resumes the manual drain k, which was in progress before a binary upgrade. It does nothing if k is nil.
func (d *Drainer) Restore(k *wire.Drain) {
	if k == nil {
		return
	}
	p := &d.manual
	p.mu.Lock()
	defer p.mu.Unlock()
	d.beginManual(*k)
}

// IsComplete reports whether a drain or shutdown has finished: new sessions are refused, and either no session is open
// or the deadline of a manual drain has passed.
func (d *Drainer) IsComplete() bool {
	order := d.Snapshot()
	isOverdue := order != nil && !order.Until.IsZero() && time.Since(order.Until) > finalFlushTimeout
	if !d.target.IsRefusing() {
		return false
	}
	return isOverdue || d.target.OpenSessions() == 0
}

// IsDraining reports whether a manual drain ('kzfast drain') is in effect.
func (d *Drainer) IsDraining() bool { return d.Snapshot() != nil }

// Snapshot returns the start time, deadline and settings of the manual drain that is in effect, or nil if there is
// none.
func (d *Drainer) Snapshot() *wire.Drain {
	d.manual.mu.Lock()
	defer d.manual.mu.Unlock()
	if d.manual.cancel == nil {
		return nil
	}
	k := d.manual.order
	k.SetClosedPorts(d.target.ClosedPorts())
	return &k
}
