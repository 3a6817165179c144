package session

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/wsproto"
)

// A Forwarder passes pings, pongs and closes from one side of a proxied session to the other.
type Forwarder interface {
	// ForwardClose passes a Close frame or FIN received on the connection from to the other side, after the queued
	// messages, and reports whether it did. If so, the forwarder may keep sending on the closing connection, and must
	// close it eventually.
	ForwardClose(from Channel, code wsproto.Code, reason []byte) bool
	// PingPeer returns the channel to which the pings and pongs received on from are forwarded, or nil if there is none
	// now.
	PingPeer(from Channel) Channel
	// Forwarded is called after a control frame or spliced bytes received on from were forwarded without a call of
	// Frame, so that the forwarder can still apply backpressure.
	Forwarded(from Channel)
}

// A Pair joins a client to a backend, and is the [Receiver] of both.
type Pair interface {
	Forwarder

	// IsAwaited reports whether the other side of the session is waiting for slow, one of the pair's two channels, to
	// answer a close.
	IsAwaited(slow Channel) bool
	// StillClosing tells the side that began a close to keep waiting, because the other side, slow, has not answered
	// yet. The waiting side may be another gateway, which would otherwise time out.
	StillClosing(slow Channel)
	// AnswerCloseFor answers one side's close on behalf of the other side, slow. It is called if slow was sent nothing,
	// or if its host has acknowledged all data.
	AnswerCloseFor(slow Channel)
	// Timeout is called when the timer of [Stream.SetTimeout] fires.
	Timeout(s *Stream)
	// DiscardBuffered discards the client messages that are buffered for a backend, and stops waiting for a backend
	// connection. The caller then closes the client.
	DiscardBuffered()
	// OutlastsBackend reports whether the client stays connected and gets another backend if its backend connection is
	// lost.
	OutlastsBackend() bool

	// ByteStream returns the pair's state for a TCP client, or nil if the pair carries messages.
	ByteStream() ByteStream
	// Destination returns the stream to which the next bytes of from can be spliced, or nil if they must go through
	// Frame.
	Destination(from *Stream) *Stream
	// CanForwardMasked reports whether the next frame received on from is only passed to websocket.Forward. The payload
	// may then stay masked, and Forward replaces the client's mask with ours in one pass instead of two.
	CanForwardMasked(from Channel) bool

	// HandshakeAccepted is called with the backend's 101 response, before Connected. The arguments are valid only
	// during the call.
	HandshakeAccepted(r *http1.Response, protocol string)
	// HandshakeRejected is called with a backend's response other than 101, and the body received so far. ended is set
	// if no more of the body can arrive. Otherwise the result says whether to wait for more. Closed is called
	// afterwards.
	HandshakeRejected(r *http1.Response, body []byte, ended bool) (waits bool)
	// IsQueued reports whether the handshake is queued at a busy backend. The default timeout does not apply while it
	// is.
	IsQueued() bool
}

// A ByteStream is the state of a [Pair] whose client speaks raw TCP, either to this gateway or to another gateway that
// forwards the stream here.
type ByteStream interface {
	// CheckTransfer reports whether the stream is in the middle of a bulk transfer, or is waiting for the reply to such
	// a transfer.
	CheckTransfer() bool
	// Cut closes both sides of the stream, with a TCP reset if a FIN could make truncated data look complete. A
	// WebSocket side is closed with code. Cut reports false if the stream is already closing.
	Cut(code wsproto.Code, reason string) bool
	// CountSpliced records that the kernel has spliced n bytes that arrived on from, so that CheckTransfer and Cut take
	// them into account.
	CountSpliced(from Channel, n int)
	// MarkChainedToTCP records that the backend is a gateway whose own backend speaks TCP.
	MarkChainedToTCP()
	// IsChainedToTCP reports whether the backend is another gateway, which forwards the stream to a TCP server.
	IsChainedToTCP() bool
	// ForwardFIN passes on a FIN that another gateway has sent over the WebSocket from, as a half-close. It reports
	// false if that is not possible.
	ForwardFIN(from Channel) bool
	// FINDeclined is called when the peer of the WebSocket by has not passed our FIN on.
	FINDeclined(by Channel)
}

// DiscardBuffered discards the client messages that recv has buffered for a backend, and cancels its wait for one. It
// does nothing unless recv is a proxy.
func DiscardBuffered(recv Receiver) {
	if pair := recv.Pair(); pair != nil {
		pair.DiscardBuffered()
	}
}

// PairOf returns the proxied session in which c is the client or the backend connection, or nil if c is not proxied.
func PairOf(c Session) Pair {
	pair, _ := c.Served().(Pair)
	return pair
}

// ByteStreamOf returns the state of the proxied TCP stream that c carries, or nil if it carries none.
func ByteStreamOf(c Session) ByteStream {
	if pair := PairOf(c); pair != nil {
		return pair.ByteStream()
	}
	return nil
}

// checkTransfer reports whether c carries a proxied TCP stream with a bulk transfer in progress.
func checkTransfer(c Session) bool {
	stream := ByteStreamOf(c)
	return stream != nil && stream.CheckTransfer()
}

// CutStream closes both sides of the proxied TCP stream that c carries, as [ByteStream.Cut] does. code and reason
// are for a WebSocket side. It reports false if there is no such stream, or if it is already ending.
func CutStream(c Session, code wsproto.Code, reason string) bool {
	stream := ByteStreamOf(c)
	return stream != nil && stream.Cut(code, reason)
}

// SetHolding records whether p still buffers messages for a backend although its client has disconnected. A shutdown
// waits for such pairs.
func (w *Worker) SetHolding(p Pair, isHolding bool) {
	if isHolding {
		w.holding[p] = struct{}{}
	} else {
		delete(w.holding, p)
	}
}

// Holding returns the number of pairs that still buffer messages for a backend after their client has left.
func (w *Worker) Holding() int { return len(w.holding) }

// AwaitsBackend reports whether h handles a closing backend that has yet to confirm the delivery of messages. The
// connection of a resumable client counts too: if the process exited, the client's next acknowledgement would provoke
// a reset, which discards the messages that it has not read.
func AwaitsBackend(h Handler) bool {
	peer, ok := h.(Dialed)
	if !ok {
		return false
	}
	isBackendOrLink := peer.entry().Side() == BackendSide || peer.entry().IsLink()
	return isBackendOrLink && peer.IsUnconfirmed()
}
