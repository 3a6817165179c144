package h2client

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

const (
	// maxReplay is how many bytes of a request are buffered so that it can be resent if the server refuses the stream.
	maxReplay = 256 << 10
	// maxData is the largest DATA payload that the client sends. With its header, such a frame fills one TLS record.
	maxData = http2.MinFrame - http2.HeaderLen
	// maxWrite is the number of batched bytes at which the scratch buffer is flushed to the transport.
	maxWrite = 48 << 10
)

// A request is the sending half of a call.
type request struct {
	body       http1.Body      // decodes the body framing in what the handler writes
	queue      bytes.Buffer    // body data blocked by flow control
	sendWindow int64           // in bytes; a SETTINGS frame can make it negative
	replay     *buffers.Buffer // a copy of the request for a retry; nil once it is too long or the response has begun
	isHead     bool            // the method is HEAD
	isSent     bool            // END_STREAM has been sent
}

// Write implements [session.Transport]. The first write of a call must hold the whole request head, and the body must
// be correctly framed. Request trailers are dropped.
func (c *Conn) Write(p []byte) {
	if c.isClosed || len(p) == 0 {
		return
	}
	k, out := &c.call, c.frames()
	switch {
	case k.id == 0:
		out, p = c.beginCall(out, p)
	case k.replay != nil && len(k.replay.B)+len(p) <= maxReplay:
		k.replay = buffers.Append(k.replay, p)
	default:
		k.forgetReplay()
	}
	var last []byte // held back so that it can carry END_STREAM if the body ends in p
	for data := range k.body.Decode(p) {
		out, last = c.appendOrQueue(out, last, false), data
	}
	c.send(c.appendOrQueue(out, last, k.body.Done()))
}

// Send implements [session.Transport]. It is the same as Write.
func (c *Conn) Send(p []byte) { c.Write(p) }

// Lend implements [session.Transport]. It is the same as Write.
func (c *Conn) Lend(p []byte) { c.Write(p) }

// Pending implements [session.Transport].
func (c *Conn) Pending() int { return c.call.queue.Len() + c.Transport.Pending() }

// Congested implements [session.Transport].
func (c *Conn) Congested() bool { return c.call.queue.Len() > 0 || c.Transport.Congested() }

// beginCall opens a stream for the request at the front of p. It appends the request's header block to out, and also
// returns the part of p after the head.
func (c *Conn) beginCall(out, p []byte) (_, rest []byte) {
	k := &c.call
	k.id, k.sendWindow = c.nextID, c.initialWindow
	k.isHead = http1.HasPrefix(p, "HEAD ")
	c.nextID += 2
	c.startKeepalive()
	if len(p) <= maxReplay {
		k.replay = buffers.Append(buffers.Get(len(p)+256), p) // with room for a small message
	}
	out, start := http2.BeginBlock(out, &c.noTable)
	out, k.body, rest = http2.AppendRequest(out, p, c.o.Secure)
	k.isSent = k.body.Done()
	return http2.FinishBlock(out, start, k.id, k.isSent), rest
}

func (r *request) forgetReplay() {
	buffers.Put(r.replay)
	r.replay = nil
}

// appendOrQueue appends the frames for as much of data as the windows admit, and queues the rest.
func (c *Conn) appendOrQueue(out, data []byte, isLast bool) []byte {
	k, n := &c.call, 0
	if k.isSent || k.isReset {
		return out
	}
	if k.queue.Len() == 0 {
		out, n = c.appendData(out, data, isLast)
	}
	k.queue.Write(data[n:])
	return out
}

// appendData appends DATA frames for as much of data as the windows admit, and returns that number of bytes. If isLast
// is set and all of data fits, the last frame has END_STREAM.
func (c *Conn) appendData(out, data []byte, isLast bool) (_ []byte, n int) {
	for k := &c.call; !k.isSent; {
		size := int(max(min(int64(len(data)-n), k.sendWindow, c.window, maxData), 0))
		h := http2.Header{Length: size, Type: http2.Data, Stream: k.id}
		if k.isSent = isLast && n+size == len(data); k.isSent {
			h.Flags = http2.EndStream
		} else if size == 0 {
			break
		}
		if out = append(h.Append(out), data[n:n+size]...); len(out) >= maxWrite {
			c.send(out)
			out = c.frames()
		}
		n += size
		k.sendWindow -= int64(size)
		c.window -= int64(size)
	}
	return out, n
}

// sendQueued sends as much of the queued request body as flow control allows, and tells the handler when it may write
// again.
func (c *Conn) sendQueued() {
	k := &c.call
	if k.queue.Len() == 0 {
		return
	}
	out, n := c.appendData(c.frames(), k.queue.Bytes(), k.body.Done())
	k.queue.Next(n)
	c.send(out)
	if !c.Congested() {
		c.h.Drained()
	}
}
