package websocket

import (
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A loopState is what the WebSockets of one loop share. The worker holds it, since an idle WebSocket has no byte to spare.
type loopState struct {
	worker *session.Worker

	reply         reply
	maskKept      wsproto.Limits   // see keepingMask
	chunks        [2]wsproto.Frame // what an extension makes of a frame
	spareIncoming *incoming        // nil while a WebSocket has it
	inflations    inflationQueue

	request  []byte         // scratch space for a handshake with a backend
	response http1.Response // the same for its response

	pinged       map[*session.Entry]time.Time // when a Ping was sent that has no answer yet
	pendingPings map[*Conn]pendingPings       // by the WebSocket that owes the answer
}

func (s *Conn) loop() *loopState { return stateOf(s.Worker()) }

func stateOf(w *session.Worker) *loopState {
	if l, ok := w.WebSockets.(*loopState); ok {
		return l
	}
	return newLoopState(w)
}

func newLoopState(w *session.Worker) *loopState {
	l := &loopState{worker: w, pinged: make(map[*session.Entry]time.Time), pendingPings: make(map[*Conn]pendingPings)}
	w.WebSockets = l
	w.Reuse.OnPanic(func() { l.reply, l.chunks, l.spareIncoming = reply{}, [2]wsproto.Frame{}, nil })
	return l
}
