package websocket

import (
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A loopState is the state that the WebSockets of one loop share. It is stored in the worker, so that a Conn needs no
// pointer to it.
type loopState struct {
	worker *session.Worker

	reply        reply
	maskedLimits wsproto.Limits   // maskedLimits is scratch space for decoder limits that leave the payload masked.
	chunks       [2]wsproto.Frame // chunks is scratch space for the frames that an extension has unescaped.
	freeIncoming *incoming        // freeIncoming is a reusable decoder state. It is nil while borrowed.
	inflations   inflationQueue

	request  []byte         // request is scratch space for a handshake request to a backend.
	response http1.Response // response is scratch space for parsing a backend's handshake response.

	pinged       map[*session.Entry]time.Time // pinged has the send time of each unanswered Ping of the gateway's own.
	pendingPings map[*Conn]pendingPings       // pendingPings is keyed by the WebSocket that has to send the Pong.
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
	w.Reuse.OnPanic(func() { l.reply, l.chunks, l.freeIncoming = reply{}, [2]wsproto.Frame{}, nil })
	return l
}
