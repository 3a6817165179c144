package proxy

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

const (
	closeTimeout = 5 * time.Second
	lookInterval = 500 * time.Millisecond
	ownClose     = "\x0f\xa0"
)

// every has the slow end send a frame at that interval.
func every(interval time.Duration, op wsproto.Opcode, payload string) func(frameWire, time.Duration) {
	return func(slow frameWire, since time.Duration) {
		if since%interval == 0 {
			slow.send(op, payload)
		}
	}
}

func sendMessages(from frameWire, n int) {
	for range n {
		from.send(wsproto.OpText, "x")
	}
}

// awaitEnd lets time pass until closer is closed, and reports how long that took and whether it was answered.
func awaitEnd(r *rig, closer, slow frameWire, meanwhile func(slow frameWire, since time.Duration)) (waited time.Duration, isAnswered bool) {
	for !closer.Closed && waited < time.Hour {
		r.l.Advance(lookInterval)
		if waited += lookInterval; meanwhile != nil {
			meanwhile(slow, waited)
		}
		slow.Handler.Timeout()
		r.l.Settle()
	}
	return waited, slices.Contains(closer.take(), "close:"+ownClose)
}

func TestCloseWaitsOnlyForWhatIsUndelivered(t *testing.T) {
	ticks := every(lookInterval, wsproto.OpText, "tick")
	repliesThenAnswers := func(replies int, interval time.Duration) func(frameWire, time.Duration) {
		return func(slow frameWire, since time.Duration) {
			if every(interval, wsproto.OpText, "reply")(slow, since); since == time.Duration(replies)*interval {
				slow.send(wsproto.OpClose, ownClose)
			}
		}
	}
	for name, tt := range map[string]struct {
		pushed     int // by the other end, beforehand
		messages   int
		idle       time.Duration // between them and the Close frame
		meanwhile  func(slow frameWire, since time.Duration)
		want       time.Duration
		isAnswered bool
	}{
		"nothing sent to a silent end": {want: lookInterval, isAnswered: true},
		"nothing sent to a ticker":     {meanwhile: ticks, want: lookInterval, isAnswered: true},
		"one message to a ticker":      {messages: 1, meanwhile: ticks, want: closeTimeout + time.Second},
		"long ago to a silent end":     {messages: 1000, idle: time.Hour, want: closeTimeout},
		"long ago to one that pings":   {messages: 1000, idle: time.Hour, meanwhile: every(time.Second, wsproto.OpPing, ""), want: closeTimeout},
		"long ago to one that pongs":   {messages: 1000, idle: time.Hour, meanwhile: every(time.Second, wsproto.OpPong, ""), want: closeTimeout},
		"300 to a silent end":          {messages: 300, want: 30*time.Second + closeTimeout},
		"300 with a reply each":        {messages: 300, meanwhile: repliesThenAnswers(300, lookInterval), want: 150 * time.Second, isAnswered: true},
		"100 with slow replies":        {messages: 100, meanwhile: repliesThenAnswers(100, 4*time.Second), want: 400 * time.Second, isAnswered: true},
		"slow replies to old messages": {messages: 20, idle: time.Minute, meanwhile: repliesThenAnswers(20, 4*time.Second), want: 80 * time.Second, isAnswered: true},
		"slow replies after pushes":    {pushed: 100, messages: 20, meanwhile: repliesThenAnswers(20, 4*time.Second), want: 80 * time.Second, isAnswered: true},
		"20 messages to a ticker":      {pushed: 100, messages: 20, idle: time.Minute, meanwhile: ticks, want: 20*lookInterval + closeTimeout},
		"replies for ever":             {messages: 2000, meanwhile: ticks, want: 10 * time.Minute},
		"a gateway reports progress":   {messages: 1, meanwhile: every(time.Second, wsproto.OpPong, "kzfast\x00"), want: 10 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			inBothDirections(t, func(t *testing.T, r *rig, closer, slow frameWire) {
				sendMessages(slow, tt.pushed)
				sendMessages(closer, tt.messages)
				r.l.Advance(tt.idle)
				closer.send(wsproto.OpClose, ownClose)
				waited, isAnswered := awaitEnd(r, closer, slow, tt.meanwhile)
				if (waited-tt.want).Abs() > time.Second || isAnswered != tt.isAnswered {
					t.Errorf("ended after %v, want %v; answered: %v", waited, tt.want, isAnswered)
				}
			})
		})
	}
}

// An end with nothing to confirm still gets what congestion has delayed, and the message under way.
func TestEarlyAnswerOvertakesNothing(t *testing.T) {
	const delay = 20 * time.Second
	t.Run("congestion", func(t *testing.T) {
		inBothDirections(t, func(t *testing.T, r *rig, closer, slow frameWire) {
			closer.Full = true
			slow.send(wsproto.OpText, "fills the queue")
			closer.send(wsproto.OpClose, ownClose)
			waited, isAnswered := awaitEnd(r, closer, slow, func(_ frameWire, since time.Duration) {
				if since == delay {
					closer.Drain()
				}
			})
			if waited < delay || waited > delay+2*time.Second || !isAnswered {
				t.Errorf("ended after %v, want %v; answered: %v", waited, delay, isAnswered)
			}
		})
	})
	t.Run("a long message", func(t *testing.T) {
		inBothDirections(t, func(t *testing.T, r *rig, closer, slow frameWire) {
			const chunk = 2000
			payload := []byte(strings.Repeat("x", chunk*int(delay/lookInterval)))
			frame := wsproto.AppendFrame(nil, wsproto.OpText, payload)
			if slow.isClient {
				frame = wsproto.AppendMaskedFrame(nil, wsproto.OpText, payload, [4]byte{})
			}
			sendChunk := func(frameWire, time.Duration) {
				n := min(chunk, len(frame))
				slow.Says(string(frame[:n]))
				frame = frame[n:]
			}
			closer.send(wsproto.OpClose, ownClose) // which the message crosses
			if _, isAnswered := awaitEnd(r, closer, slow, sendChunk); len(frame) > 0 || !isAnswered {
				t.Errorf("%d bytes were left; answered: %v", len(frame), isAnswered)
			}
		})
	})
}

// The next gateway closes its connection if the end behind it has not answered in time.
func TestEOFOfAGatewayIsNoAnswer(t *testing.T) {
	inBothDirections(t, func(t *testing.T, r *rig, closer, gateway frameWire) {
		sendMessages(closer, 1)
		closer.send(wsproto.OpClose, ownClose)
		r.l.Advance(lookInterval)
		gateway.Handler.Timeout()
		closer.want("pong:kzfast\x00")
		gateway.send(wsproto.OpPong, "kzfast\x00")
		gateway.Handler.EOF()
		if _, isAnswered := awaitEnd(r, closer, gateway, nil); isAnswered {
			t.Error("the message is confirmed")
		}
	})
}

func TestEndKeepsItsCloseTimeoutAfterAnEarlyAnswer(t *testing.T) {
	inBothDirections(t, func(t *testing.T, r *rig, closer, slow frameWire) {
		closer.send(wsproto.OpClose, ownClose)
		early, _ := awaitEnd(r, closer, slow, nil)
		rest, _ := awaitEnd(r, slow, slow, every(lookInterval, wsproto.OpText, "tick"))
		if (early + rest - closeTimeout).Abs() > time.Second {
			t.Errorf("cut after %v, want %v", early+rest, closeTimeout)
		}
	})
}

func TestWorkloadSurvivesAnUpgrade(t *testing.T) {
	const messages = 20
	for name, tt := range map[string]struct {
		idle            time.Duration
		client, backend time.Duration // their extra time
	}{
		"just sent": {client: 2 * time.Second, backend: 20 * time.Second},
		"half done": {idle: 10 * time.Second, backend: 10 * time.Second},
		"long ago":  {idle: time.Hour},
	} {
		for side, extra := range map[string]time.Duration{"client": tt.client, "backend": tt.backend} {
			t.Run(name+"/"+side, func(t *testing.T) {
				r := newWebSocketRig(t)
				near := frameWire{&looptest.Conn{Remote: netip.MustParseAddrPort("127.0.0.9:5000")}, t, true}
				client := websocket.Accept(r.w, near.Conn, &session.Route{Service: r.s}, new(session.Upgrade))
				far := frameWire{r.last(1), t, false}
				far.acceptHandshake()
				sendMessages(near, messages)
				sendMessages(far, messages)
				r.l.Advance(tt.idle)

				next, p := newWebSocketRig(t), new(passage)
				about, _ := r.w.Snapshot(client, p)
				kept := looptest.Carried(t, about.What).(*websocket.WebSocketSnapshot)
				kept.Continue(next.w, about, &session.Route{Service: next.s}, p)
				far.Conn, near.Conn = p.Conns[0], p.Conns[1]

				closer, slow := near, far
				if side == "client" {
					closer, slow = far, near
				}
				closer.send(wsproto.OpClose, ownClose)
				if waited, isAnswered := awaitEnd(next, closer, slow, nil); waited != closeTimeout+extra || isAnswered {
					t.Errorf("ended after %v, want %v; answered: %v", waited, closeTimeout+extra, isAnswered)
				}
			})
		}
	}
}
