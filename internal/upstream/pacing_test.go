package upstream

import (
	"net/http"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// droppedLease returns the lease of a client whose connection the first backend has dropped. The second backend has
// responded to its latest request with an error.
func (r *rig) droppedLease(t *testing.T) *Lease {
	t.Helper()
	r.SetConnectTimeout(5 * time.Second)
	r.Endpoints()[1].requests.add(serverError, 1, 0)
	l := r.NewLease(Request{})
	if err := l.Acquire(); err != nil {
		t.Fatal(err)
	}
	l.Admission().releaseIfDropped(&pacing.DroppedError{Dialed: time.Now()})
	return &l
}

// fillWindow has e drop a connection, and then takes the only place in its window.
func fillWindow(e *Endpoint) {
	w := e.pacer.Begin(time.Time{}, time.Time{}).Watch(0)
	_ = w.Rejected()
	e.pacer.Begin(time.Time{}, time.Time{})
}

func TestPacedClientKeepsItsEndpoint(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Endpoint)
		want   int
	}{
		"while it is busy":          {func(*Endpoint) { time.Sleep(4 * time.Second) }, 0},
		"until the connect timeout": {func(*Endpoint) { time.Sleep(5 * time.Second) }, 1},
		"until it is down":          {func(e *Endpoint) { e.apply(connectionFailed) }, 1},
		"until it is full":          {func(e *Endpoint) { e.addLeases(1) }, 1},
		"until no backend fails": {func(e *Endpoint) {
			fillWindow(e)
			e.Backend.pool.active.Load().Endpoints()[1].requests.clear()
		}, 1},
		"until it is stalled": {func(e *Endpoint) {
			fillWindow(e)
			time.Sleep(time.Second)
		}, 1},
	} {
		for _, policy := range []Policy{RoundRobin, LeastConnections} {
			synctest.Test(t, func(t *testing.T) {
				l := newRig(t, 2, Options{Policy: policy, Maximum: 1}).droppedLease(t)
				c.change(l.Endpoint())
				if err := l.Acquire(); err != nil || l.Backend().Index != c.want {
					t.Errorf("%s, policy %d: got backend %d, %v; want %d", name, policy, l.Backend().Index, err, c.want)
				}
			})
		}
	}
}

func TestPacedWaiterCountsAsLoadAndBlocksNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, lp := newRig(t, 2, Options{Policy: LeastConnections}), new(loop)
		paced := r.droppedLease(t)
		fillWindow(paced.Endpoint())
		paced.Admission().Wait(time.Time{}, lp.Post, func(error) { t.Error("the paced client has left the queue") })
		for range 3 {
			got, l := -1, r.NewLease(Request{})
			l.Admission().Wait(time.Time{}, lp.Post, func(error) { got = l.Backend().Index })
			lp.Settle()
			l.Release()
			if got != 1 {
				t.Errorf("a client behind the waiter gets backend %d, want 1", got)
			}
		}
		paced.Release()
		if got := r.comes(0); got != 0 {
			t.Errorf("after the waiter has left, a client gets backend %d, want 0", got)
		}
	})
}

func TestOnlyAFrozenPrimaryLosesItsWaitersToAStandby(t *testing.T) {
	const frozen = time.Second
	for name, c := range map[string]struct {
		options       Options
		acceptsNone   time.Duration
		giveUps       int
		wantAtStandby int
	}{
		"paused":                   {Options{}, frozen, 0, 0},
		"paused, with a maximum":   {Options{Maximum: 5}, frozen, 0, 3},
		"a few clients give up":    {Options{}, frozen, longRun - 1, 0},
		"many clients give up":     {Options{}, frozen, longRun, 8},
		"they give up at a backup": {Options{Weights: []int{1, 0}}, frozen, longRun, 0},
		"busy":                     {Options{Maximum: 5}, frozen / 2, longRun, 0},
		"limit on handshakes":      {Options{Maximum: 5, Handshakes: 1}, frozen, 0, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, lp := newRig(t, 2, c.options), new(loop)
			r.SetConnectTimeout(5 * time.Second)
			primary := r.Endpoints()[0]
			if c.options.Handshakes == 0 {
				fillWindow(primary)
			}
			began := time.Now()
			time.Sleep(c.acceptsNone)
			for range c.giveUps {
				l := r.NewLease(Request{})
				l.Admission().beginPacing(began)
				l.Admission().Wait(time.Time{}, lp.Post, func(error) {})
				l.Release()
			}
			var leases [8]Lease
			atStandby := 0
			for i := range leases {
				l := &leases[i]
				*l = r.NewLease(Request{})
				l.Admission().ExpectHandshake(netip.Addr{})
				err := l.Acquire()
				for err == nil && !l.Admission().mayDial() {
					err = l.Acquire()
				}
				if err != nil {
					l.Admission().Wait(time.Time{}, lp.Post, func(waitErr error) { err = waitErr })
					lp.Settle()
				}
				if err == nil && l.Endpoint() != primary {
					atStandby++
					l.Responded(http.StatusSwitchingProtocols)
				}
			}
			if atStandby != c.wantAtStandby {
				t.Errorf("%s: the standby has %d clients, want %d", name, atStandby, c.wantAtStandby)
			}
			for i := range slices.Backward(leases[:]) {
				leases[i].Release()
			}
		})
	}
}

func TestPoolReportsTheLimitAtWhichAClientFails(t *testing.T) {
	for _, o := range []Options{{Maximum: 1}, {Rate: 1}} {
		synctest.Test(t, func(t *testing.T) {
			var got []bool
			o.OnLimit = func(isMaximum bool) { got = append(got, isMaximum) }
			r, lp := newRig(t, 1, o), new(loop)
			r.comes(0)
			leaves, timesOut := r.NewLease(Request{}), r.NewLease(Request{})
			leaves.Admission().Wait(time.Time{}, lp.Post, func(error) {})
			leaves.Release()
			timesOut.Admission().Wait(runclock.Now().Add(time.Millisecond), lp.Post, func(error) {})
			time.Sleep(2 * time.Millisecond)
			lp.Settle()
			if want := o.Maximum > 0; !slices.Equal(got, []bool{want, want}) {
				t.Errorf("maximum %d, rate %d: got the reports %v, want %v twice", o.Maximum, o.Rate, got, want)
			}
		})
	}
}
