package websocket

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A heartbeat answers a page that asks whether its server still lives. A page
// in a browser sends no pings and sees none, so it asks by a message: it names
// a random word in the query of its handshake (".kh=WORD"), is told by the text
// message U+F0FF "H" WORD that this server knows heartbeats, and gets the same
// message back whenever it sends it. The service sees none of this. Nobody else
// knows the word, so no other message has to be escaped, and a session without
// a word has no heartbeat between itself and its service.
type heartbeat struct {
	session.Receiver // the service's
	ws               *Conn
	text             []byte
}

// heartbeat returns that of s, or nil.
func (s *Conn) heartbeat() *heartbeat {
	h, _ := s.recv.(*heartbeat)
	return h
}

// Heartbeat is the message that r asks for, nil when it asks for none.
func Heartbeat(r *http1.Request) []byte {
	word, _ := r.QueryParam(".kh")
	if !session.IsClientToken(word) {
		return nil
	}
	return append([]byte("\uf0ffH"), word...)
}

// Frame implements [session.Receiver]. While a message is on its way to the client no
// answer can come between its fragments, and none is needed: the message shows
// that the server lives.
func (h *heartbeat) Frame(ch session.Channel, f *wsproto.Frame) {
	if f.Len != int64(len(h.text)) || f.Op != wsproto.OpText || !f.Fin || !bytes.Equal(f.Data, h.text) {
		h.Receiver.Frame(ch, f)
		return
	}
	if maySignal(h.ws) && !ch.Congested() {
		ch.SendFrame(f)
	}
}

// ReportProgress is that of [LinkReceiver].
func (h *heartbeat) ReportProgress(next int64) {
	const room = 64 // for the longest word and size
	var text [room]byte
	h.ws.SendSignal(AppendNextMessageSize(append(text[:0], h.text...), next))
}
