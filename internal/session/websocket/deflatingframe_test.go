package websocket

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

const testHeartbeat = "\uf0ffHabc123"

// A halfSentFrame is a session with compression and heartbeats, whose service has sent only the beginning of a long frame.
type halfSentFrame struct {
	*sayer
	loop    *looptest.Loop[session.Transport]
	conn    *looptest.Conn
	payload []byte
	offset  int
	earlier []byte // what the client got before an upgrade
}

// forHalfSentFrames runs a test before and after the first part has left, for payloads that compress and that do not.
func forHalfSentFrames(t *testing.T, test func(*testing.T, *halfSentFrame)) {
	noise := make([]byte, 300_000)
	rand.NewChaCha8([32]byte{}).Read(noise)
	for name, payload := range map[string][]byte{"text": records(len(noise)), "noise": noise} {
		for _, offset := range []int{1000, 100_000} {
			t.Run(fmt.Sprint(name, "/", offset), func(t *testing.T) {
				h := &halfSentFrame{sayer: new(sayer), conn: new(looptest.Conn), payload: payload, offset: offset}
				h.loop = &looptest.Loop[session.Transport]{Time: time.Unix(1e9, 0)}
				upgrade := &session.Upgrade{Request: session.Request{Deflate: true}, Heartbeat: []byte(testHeartbeat)}
				Accept(session.NewWorker(h.loop, 0, 0), h.conn, &session.Route{Service: h.sayer}, upgrade)
				h.ch.SendFrame(&wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: int64(len(payload)), Data: payload[:offset]})
				test(t, h)
			})
		}
	}
}

func (h *halfSentFrame) ws() *Conn { return h.ch.(*Conn) }

// upgrade moves the session to a new worker by its snapshot.
func (h *halfSentFrame) upgrade(t *testing.T) {
	p := new(looptest.Passage[session.Transport])
	kept, _ := h.ws().Snapshot(p)
	h.earlier = append(h.earlier, h.conn.Out.Bytes()...)
	looptest.Carried(t, kept).(*WebSocketSnapshot).Continue(session.NewWorker(h.loop, 0, 0), &session.Snapshot{What: kept}, h.ws().Route(), p)
	h.conn = p.Conns[0]
}

// finish sends the rest of the frame, and checks that the client has got just that message, followed by tail.
func (h *halfSentFrame) finish(t *testing.T, tail []byte) {
	t.Helper()
	h.sayFrom(wsproto.OpBinary, true, h.payload, h.offset, 20_000)
	sent, hasTail := bytes.CutSuffix(append(h.earlier, h.conn.Out.Bytes()...), tail)
	if !hasTail {
		t.Fatalf("the output does not end with % x", tail)
	}
	if got := heard(t, sent); len(got) != 1 || !bytes.Equal(got[0], h.payload) {
		t.Errorf("the client gets %d messages in %d bytes, want the one that was sent", len(got), len(sent))
	}
}

func TestNoSignalInterruptsACompressedFrame(t *testing.T) {
	for name, signal := range map[string]func(*Conn){
		"heartbeat": func(s *Conn) { s.Data(masked(wsproto.OpText, true, []byte(testHeartbeat))) },
		"progress":  (*Conn).sendSignOfLife,
		"move":      func(s *Conn) { s.SendSignal([]byte("\uf0ffMabc")) },
	} {
		t.Run(name, func(t *testing.T) {
			forHalfSentFrames(t, func(t *testing.T, h *halfSentFrame) {
				signal(h.ws())
				h.upgrade(t)
				signal(h.ws())
				h.finish(t, nil)
			})
		})
	}
}

func TestDrainWaitsForTheEndOfACompressedFrame(t *testing.T) {
	for _, upgrade := range []string{"never", "before", "after"} {
		t.Run("upgrade "+upgrade, func(t *testing.T) {
			forHalfSentFrames(t, func(t *testing.T, h *halfSentFrame) {
				if upgrade == "before" {
					h.upgrade(t)
				}
				if !IsInFrame(h.ws()) {
					t.Error("a reload would not wait for the frame")
				}
				h.ws().Drain(wsproto.CodeGoingAway)
				if upgrade == "after" {
					h.upgrade(t)
				}
				h.finish(t, wsproto.AppendClose(nil, wsproto.CodeGoingAway, nil))
			})
		})
	}
}

// An incomplete session would give its backend 1006 in place of the answer to its close.
func TestHeartbeatThatCrossesOurCloseIsNoLoss(t *testing.T) {
	w, _ := sessiontest.NewWorker()
	s := new(sayer)
	c := accept(w, &session.Route{Service: s}, &session.Upgrade{Heartbeat: []byte(testHeartbeat)})
	s.ch.CloseWrite(wsproto.CodeNormal, "")
	c.Data(masked(wsproto.OpText, true, []byte(testHeartbeat)))
	if s.ch.IsIncomplete() {
		t.Error("the session counts as incomplete")
	}
}
