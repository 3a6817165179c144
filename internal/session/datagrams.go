package session

import (
	"encoding/binary"
	"iter"
	"time"

	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/transport"
)

// A datagramStream carries datagrams over a stream, each with a two-byte length prefix. It is the transport of a
// [Stream] and the handler of the underlying transport.
type datagramStream struct {
	transport.Filter
	Handler
	partial []byte // partial buffers an incomplete incoming datagram.
}

// AsDatagrams wraps open so that it receives a datagram transport instead of the underlying stream.
func AsDatagrams(open func(Transport) Handler) func(Transport) Handler {
	return func(t Transport) Handler {
		d := &datagramStream{Filter: transport.Filter{Transport: t}}
		d.Handler = open(d)
		return d
	}
}

// AcceptDatagramStream is [Worker.AcceptStream] for a client whose datagrams arrive over the stream req.Client.
func (w *Worker) AcceptDatagramStream(req *Request, r *Route, claim *clientlimit.Claim) Handler {
	return AsDatagrams(func(t Transport) Handler {
		req.Client = t
		return w.AcceptStream(req, r, Datagrams, claim)
	})(req.Client)
}

// CutDatagrams splits a byte stream into length-prefixed datagrams. partial is the remainder from the previous call,
// and p is the new input. It passes every complete datagram to the callback each, and returns the new remainder.
func CutDatagrams(partial, p []byte, each func([]byte)) (rest []byte) {
	if len(partial) > 0 {
		partial = append(partial, p...)
		p = partial
	}
	for len(p) >= 2 {
		end := 2 + int(binary.BigEndian.Uint16(p))
		if len(p) < end {
			break
		}
		each(p[2:end:end])
		p = p[end:]
	}
	if len(p) == 0 {
		return nil
	}
	return append(partial[:0], p...)
}

// SplitDatagrams yields message in pieces of at most MaxDatagram bytes. An empty message yields one empty datagram.
func SplitDatagrams(message []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for len(message) > MaxDatagram {
			if !yield(message[:MaxDatagram]) {
				return
			}
			message = message[MaxDatagram:]
		}
		yield(message)
	}
}

// Data implements [Handler].
func (d *datagramStream) Data(p []byte) {
	d.partial = CutDatagrams(d.partial, p, func(datagram []byte) { d.Handler.Data(datagram) })
}

// Connected is called by the underlying stream if it was dialed.
func (d *datagramStream) Connected() {
	if c, ok := d.Handler.(interface{ Connected() }); ok {
		c.Connected()
	}
}

// SetHandler implements [Transport].
func (d *datagramStream) SetHandler(h Handler) { d.Handler = h }

// Write implements [Transport]. It sends p as one datagram, or as several if p exceeds MaxDatagram.
func (d *datagramStream) Write(p []byte) {
	for datagram := range SplitDatagrams(p) {
		d.Transport.Write([]byte{byte(len(datagram) >> 8), byte(len(datagram))})
		d.Transport.Write(datagram)
	}
}

// Send writes a copy of p as length-prefixed datagrams, like Write.
func (d *datagramStream) Send(p []byte) { d.Write(p) }

// Lend writes a copy of p as length-prefixed datagrams, like Write.
func (d *datagramStream) Lend(p []byte) { d.Write(p) }

// Unqueued provides the [Transport] methods for a datagram transport, which has no send queue.
type Unqueued struct{ transport.Defaults }

// Pending returns the number of queued bytes, which is always 0.
func (Unqueued) Pending() int { return 0 }

// Congested reports whether the send queue is full, which is never the case.
func (Unqueued) Congested() bool { return false }

// SetHighWater does nothing, because there is no send queue.
func (Unqueued) SetHighWater(int) {}

// SetLimit does nothing, because there is no send queue to limit.
func (Unqueued) SetLimit(int) {}

// SetTimeout does nothing, because datagram sessions use no timer.
func (Unqueued) SetTimeout(time.Duration) {}
