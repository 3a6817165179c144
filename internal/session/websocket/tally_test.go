package websocket

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// counted is what w has counted of the only route it knows.
func counted(t *testing.T, w *session.Worker) session.Tally {
	t.Helper()
	for _, c := range w.Tallies() {
		if c.Route != nil && !c.Dialed {
			return c
		}
	}
	t.Fatal("nothing is counted")
	return session.Tally{}
}

// Each message counts once in each direction, with its kind and size, however the bytes
// arrive and whatever comes between.
func TestMessagesAreCounted(t *testing.T) {
	var in []byte
	for _, m := range []struct {
		op   wsproto.Opcode
		fin  bool
		size int
	}{
		{wsproto.OpBinary, true, 100}, {wsproto.OpBinary, true, 100}, {wsproto.OpText, true, 100}, {wsproto.OpPing, true, 4},
		{wsproto.OpBinary, true, 64}, {wsproto.OpBinary, true, 65}, {wsproto.OpText, true, 0},
		{wsproto.OpText, false, 10}, {wsproto.OpPing, true, 4}, {wsproto.OpContinuation, true, 7},
		{wsproto.OpBinary, true, 70000},
	} {
		in = append(in, masked(m.op, m.fin, bytes.Repeat([]byte("x"), m.size))...)
	}
	in = append(in, masked(wsproto.OpClose, true, []byte{3, 0xE8})...)
	for _, step := range []int{1, 7, 3000, len(in)} {
		w, _ := sessiontest.NewWorker()
		route, _ := echoRoute()
		c := upgraded(w, route)
		conversation := slices.Collect(w.All())[0]
		for p := bytes.Clone(in); len(p) > 0; p = p[min(step, len(p)):] {
			c.Data(p[:min(step, len(p))])
		}
		n := counted(t, w)
		want := session.Flow{Bytes: 2*100 + 100 + 64 + 65 + 17 + 70000, Control: [3]uint64{1, 2, 0}}
		want.Messages[0][7], want.Messages[0][6], want.Messages[0][17] = 3, 1, 1
		want.Messages[1][7], want.Messages[1][session.NumSizes-1], want.Messages[1][4] = 1, 1, 1
		if n.In != want {
			t.Errorf("in steps of %d: received %+v, want %+v", step, n.In, want)
		}
		if want.Control = [3]uint64{1, 0, 2}; n.Out != want {
			t.Errorf("in steps of %d: sent %+v, want %+v", step, n.Out, want)
		}
		if e := conversation.(*Conn); e.In != (session.Volume{Bytes: want.Bytes, Messages: 8}) || e.Out.Volume() != e.In {
			t.Errorf("in steps of %d: the conversation has %+v and %+v", step, e.In, e.Out)
		}
		if n.Closed[session.ByClient] != 1 || n.Open() != 0 || n.ClientCodes[0].Code != 1000 || n.ClientCodes[0].Count != 1 {
			t.Errorf("in steps of %d: closed %v, %v", step, n.Closed, n.ClientCodes)
		}
	}
}

// Why a conversation ends is found out whoever ends it.
func TestEndsAreCounted(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(w *session.Worker, l *sessiontest.StillLoop, c *sessiontest.Tape)
		want session.End
	}{
		"the client leaves without a word": {func(_ *session.Worker, _ *sessiontest.StillLoop, c *sessiontest.Tape) { c.Handler.EOF() }, session.ByFault},
		"the client breaks the protocol":   {func(_ *session.Worker, _ *sessiontest.StillLoop, c *sessiontest.Tape) { c.Data([]byte{0xFF, 0xFF}) }, session.ByFault},
		"the message is too big": {func(_ *session.Worker, _ *sessiontest.StillLoop, c *sessiontest.Tape) {
			c.Data(masked(wsproto.OpBinary, true, make([]byte, wsproto.DefaultMaxMessage+1)))
		}, session.ByLimit},
		"the member is drained": {func(w *session.Worker, _ *sessiontest.StillLoop, _ *sessiontest.Tape) {
			w.CloseSome(1, wsproto.CodeGoingAway)
		}, session.ByDrain},
		"an operator closes it": {func(w *session.Worker, _ *sessiontest.StillLoop, _ *sessiontest.Tape) {
			w.Kill(slices.Collect(w.All())[0], wsproto.CodeNormal)
		}, session.ByOperator},
		"the service closes it": {func(w *session.Worker, _ *sessiontest.StillLoop, _ *sessiontest.Tape) {
			slices.Collect(w.All())[0].Close(wsproto.CodeNormal, "")
		}, session.ByServer},
		"the client reads slowly": {func(w *session.Worker, _ *sessiontest.StillLoop, _ *sessiontest.Tape) {
			session.Because(slices.Collect(w.All())[0].(session.Channel), session.BySlowness)
		}, session.BySlowness},
		"the client is silent": {func(_ *session.Worker, l *sessiontest.StillLoop, c *sessiontest.Tape) {
			for range 2 {
				l.Time = l.Time.Add(time.Minute)
				c.Handler.Timeout()
			}
		}, session.ByIdling},
	} {
		t.Run(name, func(t *testing.T) {
			w, l := sessiontest.NewWorker()
			route, _ := echoRoute()
			route.Options.Inactivity = time.Minute
			conn := upgraded(w, route)
			c.end(w, l, conn)
			conn.Handler.Closed(nil)
			if n := counted(t, w); n.Closed[c.want] != 1 || n.Open() != 0 {
				t.Errorf("closed %v, want 1 at %d", n.Closed, c.want)
			}
			if private(w, "users").Len()+len(stateOf(w).pinged)+private(w, "paused").Len()+private(w, "full").Len() > 0 || w.Count() > 0 {
				t.Error("the worker remembers a conversation that has ended")
			}
		})
	}
}

// A burst counts for each receiver.
func TestBurstsAreCounted(t *testing.T) {
	w, _ := sessiontest.NewWorker()
	route, _ := echoRoute()
	for range 3 {
		upgraded(w, route)
	}
	var g session.Gathering
	for _, text := range []string{"one", "two", "a longer one"} {
		g.Add(wsproto.OpText, []byte(text))
	}
	var m session.Shared
	g.Move(&m)
	for _, c := range slices.Collect(w.All()) {
		c.(session.Channel).SendShared(&m)
	}
	n := counted(t, w)
	if n.Fanout != 9 || n.Out.Bytes != 3*18 || n.Out.Messages[1][2] != 6 || n.Out.Messages[1][4] != 3 || n.Out.Count() != 9 {
		t.Errorf("fan-out %d, %+v", n.Fanout, n.Out)
	}
}

// A peer that is not read from, or does not read, shows in the counts until it goes on.
func TestBackPressureIsCounted(t *testing.T) {
	w, _ := sessiontest.NewWorker()
	route, _ := echoRoute()
	c := upgraded(w, route)
	c.IsOver, c.Queued = true, 5000
	c.Data(masked(wsproto.OpText, true, []byte("x")))
	if n := counted(t, w); n.Queued != 5000 || !c.Paused {
		t.Errorf("%d bytes queued, paused: %v", n.Queued, c.Paused)
	}
	c.IsOver, c.Queued = false, 0
	c.Handler.Drained()
	if n := counted(t, w); n.Queued != 0 || n.Paused <= 0 {
		t.Errorf("%d bytes queued, paused for %v", n.Queued, n.Paused)
	}
}

func TestRoundTripsAreMeasured(t *testing.T) {
	w, l := sessiontest.NewWorker()
	route, _ := echoRoute()
	route.Options.Inactivity = time.Minute
	c := upgraded(w, route)
	c.Data(masked(wsproto.OpPong, true, nil)) // that nobody has asked for
	l.Time = l.Time.Add(31 * time.Second)
	c.Handler.Timeout()
	c.Data(masked(wsproto.OpPong, true, nil))
	if n := counted(t, w); n.Out.Control[1] != 1 || n.In.Control[2] != 2 || slices.Max(n.RTT.Counts[:]) != 1 {
		t.Errorf("sent %v, received %v, round trips %v", n.Out.Control, n.In.Control, n.RTT)
	}
}

func TestOutagesAreCountedAfterManyOtherStatuses(t *testing.T) {
	var live, old, sum session.Counts
	for status := 400; status < 430; status++ {
		live.CountStatus(status)
		old.Statuses.Count(status, 1) // reserves no room for these statuses
	}
	for _, status := range []int{500, 502, 503, 504, 505} {
		live.CountStatus(status)
	}
	sum.Add(&old)
	sum.Add(&live)
	got := make(map[int]uint64)
	for status, n := range sum.AllStatuses {
		got[status] = n
	}
	for status, want := range map[int]uint64{500: 1, 502: 1, 503: 1, 504: 1, 418: 2, 0: 23} {
		if got[status] != want {
			t.Errorf("status %d: got %d, want %d", status, got[status], want)
		}
	}
}
