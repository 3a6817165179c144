package session

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/wsproto"
)

// A Forwarder passes on what is no message: pings, and the end of a direction.
type Forwarder interface {
	// ForwardClose reports whether it has passed on the end of from's direction, behind its messages. It may then go on
	// sending to from, and has to close it in the end.
	ForwardClose(from Channel, code wsproto.Code, reason []byte) bool
	// PingPeer returns the session that gets the pings and pongs of from, or nil if there is none now.
	PingPeer(from Channel) Channel
	// Forwarded follows a control frame or spliced bytes of from, which Frame does not see. The other side may be Over now.
	Forwarded(from Channel)
}

// A Pair joins a client to a backend, and is the [Receiver] of both.
type Pair interface {
	Forwarder

	// IsAwaited reports whether the other end waits for the answer of slow.
	IsAwaited(slow Channel) bool
	// StillClosing shows that end, which may be a gateway with a [CloseClock] of its own, that slow still has time.
	StillClosing(slow Channel)
	// AnswerFor answers that end in the place of slow, which has been sent nothing, or whose host has acknowledged everything.
	AnswerFor(slow Channel)
	// Timeout follows [Stream.SetTimeout].
	Timeout(s *Stream)
	// DropHeld drops what it holds for a backend, and gives up the wait for one. The client is closed next.
	DropHeld()
	// OutlastsBackend reports whether the client is handed over when its backend connection is lost.
	OutlastsBackend() bool

	// ByteStream returns nil if the pair carries messages.
	ByteStream() ByteStream
	// Destination returns the stream that gets the next bytes of from, or nil if Frame has to see them.
	Destination(from *Stream) *Stream
	// ForwardsUnread reports whether the payload of the next frame of from goes to websocket.Forward and nowhere else. The frame
	// may then keep the client's mask, which Forward exchanges for ours in one pass over the payload instead of two.
	ForwardsUnread(from Channel) bool

	// HandshakeAccepted gets the backend's 101, before Connected. The arguments are valid only during the call.
	HandshakeAccepted(r *http1.Response, protocol string)
	// HandshakeRejected gets any other response, with the body so far. Unless the body has ended, it reports whether
	// it waits for more. Closed follows.
	HandshakeRejected(r *http1.Response, body []byte, ended bool) (waits bool)
	// IsQueued reports whether the handshake awaits its turn at a busy backend. The default timeout does not end that wait.
	IsQueued() bool
}

// A ByteStream is the part of a [Pair] whose client speaks TCP, to this gateway or to one in front of it.
type ByteStream interface {
	// CheckTransfer reports whether the stream has a backlog, or is in the middle of a transfer.
	CheckTransfer() bool
	// Cut ends both directions: with a FIN if the stream is idle, and otherwise with a reset. A side that is a WebSocket
	// gets the code. Cut reports false if the stream is ending already.
	Cut(code wsproto.Code, reason string) bool
	// CountBytes adds n bytes to the traffic by which those two methods decide.
	CountBytes(n int)
	// NoteHop records that the backend is a gateway whose own backend speaks TCP.
	NoteHop()
	// IsHop reports whether NoteHop has been called for the present backend.
	IsHop() bool
}

// DropHeld calls the method of that name if recv is a [Pair].
func DropHeld(recv Receiver) {
	if pair := recv.Pair(); pair != nil {
		pair.DropHeld()
	}
}

// PairOf returns the pair of which c is a side, or nil.
func PairOf(c Session) Pair {
	pair, _ := c.Served().(Pair)
	return pair
}

// ByteStreamOf returns the byte stream of which c is a side, or nil.
func ByteStreamOf(c Session) ByteStream {
	if pair := PairOf(c); pair != nil {
		return pair.ByteStream()
	}
	return nil
}

// checkTransfer calls [ByteStream].CheckTransfer if c carries a byte stream.
func checkTransfer(c Session) bool {
	stream := ByteStreamOf(c)
	return stream != nil && stream.CheckTransfer()
}

// CutStream calls [ByteStream].Cut if c carries a byte stream.
func CutStream(c Session, code wsproto.Code, reason string) bool {
	stream := ByteStreamOf(c)
	return stream != nil && stream.Cut(code, reason)
}

// SetHolding notes whether p holds messages for a backend although its client has left. A stop waits for such pairs.
func (w *Worker) SetHolding(p Pair, isHolding bool) {
	if isHolding {
		w.holding[p] = struct{}{}
	} else {
		delete(w.holding, p)
	}
}

// Holding returns the number of such pairs.
func (w *Worker) Holding() int { return len(w.holding) }

// AwaitsBackend reports whether h handles a closing backend that has yet to confirm messages. The link of a resumable client
// counts too: it acknowledges messages while it reads them, and the reset that this provokes after an exit would lose the rest.
func AwaitsBackend(h Handler) bool {
	peer, ok := h.(Dialed)
	return ok && (peer.entry().Side() == BackendSide || peer.entry().IsLink()) && peer.IsUnconfirmed()
}
