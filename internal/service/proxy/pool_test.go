package proxy

import (
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// prepared is a rig with n connections ready.
func prepared(t *testing.T, n int) *rig {
	t.Helper()
	r := newRig(t, Options{Strategy: mode.Prepared, Prepared: n, MaxPending: 10})
	r.s.Start()
	r.l.Settle()
	r.last(n)
	for _, d := range r.l.Dials {
		d.Connect()
	}
	return r
}

// A client takes a connection that stands, and another is made in its place.
func TestPreparedTake(t *testing.T) {
	r := prepared(t, 2)
	second := r.last(2)
	c := r.open("")
	if n := len(r.l.Dials); n != 3 {
		t.Fatalf("%d connects after the first client, want 3", n)
	}
	c.text("hello")
	second.Says("answer")
	if second.Text() != "hello" || string(c.out) != "answer" || second.HighWater != 10 {
		t.Errorf("heard %q and %q with mark %d", second.Text(), c.out, second.HighWater)
	}
	second.Handler.EOF()
	c.closedWith(t, wsproto.CodeServiceRestart)
	r.l.Advance(2 * refillDelay)
	r.last(3)
}

// Without a ready connection the client's own is dialled.
func TestPreparedEmpty(t *testing.T) {
	r := newRig(t, Options{Strategy: mode.Prepared, Prepared: 1})
	c := r.open("")
	r.last(2)
	far := r.l.Dials[0]
	far.Connect()
	c.text("hello")
	if far.Text() != "hello" {
		t.Errorf("back end heard %q", far.Text())
	}
}

// A back end that speaks first is heard by the client, once there is one.
func TestPreparedGreeting(t *testing.T) {
	r := prepared(t, 1)
	far := r.last(1)
	far.Says("220 ready")
	if !far.Paused {
		t.Error("a prepared connection is read on after its greeting")
	}
	c := r.open("")
	if far.Paused {
		t.Error("still paused with its client")
	}
	far.Says(" and more")
	if got, want := string(c.out), "220 ready and more"; got != want {
		t.Errorf("client heard %q, want %q", got, want)
	}
}

// A greeting that fills the client's queue leaves the back end paused.
func TestPreparedGreetingFills(t *testing.T) {
	r := prepared(t, 1)
	far := r.last(1)
	far.Says("220 ready")
	ch := &recorder{Stub: sessiontest.NewStub(r.w), w: r.w, over: true}
	c := &client{ch, r.s.Open(ch, &session.Request{})}
	if !far.Paused {
		t.Error("back end read above the limit")
	}
	c.taken()
	if far.Paused {
		t.Error("back end still paused")
	}
}

// A prepared connection that ends is not given to a client, and replaced
// after a while.
func TestSpareDies(t *testing.T) {
	r := prepared(t, 3)
	dead := r.l.Dials[1]
	if dead.Paused {
		t.Fatal("a silent prepared connection is not read from: its end stays unseen")
	}
	dead.Handler.EOF()
	dead.Handler.Closed(nil)
	r.last(3)
	r.l.Advance(refillDelay)
	r.last(4).Connect()
	var got []int
	for range 3 {
		r.open("").text("hello")
	}
	for i, d := range r.l.Dials[:4] {
		if d.Text() == "hello" {
			got = append(got, i)
		}
	}
	if want := []int{0, 2, 3}; !slices.Equal(got, want) {
		t.Errorf("clients were given %v, want %v", got, want)
	}
	if failures(r.s) != 0 {
		t.Errorf("failures = %d, want 0", failures(r.s))
	}
}

// A back end that refuses is tried again once per delay, however many
// connections are wanted.
func TestSparesRefused(t *testing.T) {
	r := newRig(t, Options{Strategy: mode.Prepared, Prepared: 2})
	r.s.Start()
	r.l.Settle()
	for i := range 3 {
		r.last(2 * (i + 1))
		for _, d := range r.l.Dials[2*i:] {
			d.Refuse()
		}
		r.l.Advance(refillDelay / 2)
		r.last(2 * (i + 1))
		r.l.Advance(refillDelay / 2)
	}
	if got := failures(r.s); got != 6 {
		t.Errorf("failures = %d, want 6", got)
	}
}

// The count is of all loops together, and at least one each.
func TestPreparedShare(t *testing.T) {
	for _, tt := range []struct {
		prepared, loops int
		want            []int
	}{
		{4, 2, []int{2, 2}}, {3, 2, []int{2, 1}}, {5, 2, []int{3, 2}}, {6, 4, []int{2, 2, 1, 1}},
		{1, 4, []int{1, 1, 1, 1}}, {0, 1, []int{1}},
	} {
		s := New(Options{Prepared: tt.prepared, State: NewState(tt.loops)})
		var got []int
		for i := range tt.loops {
			got = append(got, s.share(i))
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%d prepared on %d loops: %v, want %v", tt.prepared, tt.loops, got, tt.want)
		}
	}
}

// WebSockets are not prepared: the handshake names the client's subprotocol.
func TestPreparedWebSocket(t *testing.T) {
	r := newRig(t, Options{Strategy: mode.Prepared, Prepared: 2, Targets: []Target{
		{Addrs: addrs(backEnd), WebSocket: &session.Dialing{Host: backEnd, Target: "/"}}}})
	r.s.Start()
	r.l.Settle()
	r.last(0)
	r.open("")
	r.last(1)
}

// Stop closes what no client took, and nothing is prepared any more; pairs
// live on.
func TestPreparedStop(t *testing.T) {
	r := prepared(t, 2)
	taken := r.last(2)
	c := r.open("")
	dialling := r.last(3)
	r.s.Stop()
	r.l.Settle()
	if taken.Closed || len(c.closes) != 0 {
		t.Error("a pair was ended")
	}
	if !r.l.Dials[0].Closed {
		t.Error("a prepared connection stays open")
	}
	dialling.Connect()
	if !dialling.Closed {
		t.Error("a connection made after the stop stays open")
	}
	r.l.Dials[0].Handler.Closed(nil)
	dialling.Handler.Closed(nil)
	r.l.Advance(time.Hour)
	r.last(3)
	r.open("")
	r.last(4)
}
