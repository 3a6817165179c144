package h2client

import (
	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// maxInterim is how many 1xx responses may precede the final response. The limit is needed because flow control does
// not apply to headers.
const maxInterim = 8

// sizeLine is a placeholder for the size line of an HTTP/1.1 chunk, which is filled in when the chunk is complete. It
// has enough digits for maxStreamWindow.
const sizeLine = "000000\r\n"

// errLength reports a malformed response (RFC 9113 §8.1.1). The check must happen here, because the response is passed
// on chunked and the client could not detect the mismatch.
var errLength = protocolError("a response body that does not match its content-length")

// A response is the receiving half of a call.
type response struct {
	text      *buffers.Buffer // the response as HTTP/1.1, not yet delivered to the handler; nil if empty
	delivered int             // bytes at the front of text that have been delivered
	chunk     int             // the size of the open chunk at the end of text, which the next DATA frame extends; 0 if there is none
	recv      recvWindow
	bodyLeft  int64 // body bytes still expected according to content-length, or -1
	interim   int
	code      http2.Code // the error code, if isReset

	hasHead    bool // the final response head has arrived
	isComplete bool // END_STREAM has arrived
	isReset    bool // the server sent RST_STREAM, or a GOAWAY that excludes the stream
	isPaused   bool
}

// isReceiving reports whether stream is that of the response being received. Frames for other streams were in flight
// when those streams were reset.
func (c *Conn) isReceiving(stream uint32) bool {
	return stream == c.call.id && !c.call.isComplete && !c.call.isReset
}

// onHeaderBlock handles response headers or trailers. The block must be decoded even if its stream is over, because it
// updates the HPACK table.
func (c *Conn) onHeaderBlock(h http2.Header, block []byte) error {
	k, r, isEnd := &c.call, &c.o.Scratch.response, h.Has(http2.EndStream)
	if !c.isReceiving(h.Stream) {
		return c.fields.Skip(r, block)
	}
	if err := c.fields.DecodeResponse(r, block, maxHead); err != nil {
		return err
	}
	k.forgetReplay()
	switch {
	case k.hasHead && (r.Status != 0 || !isEnd):
		return protocolError("a second response head")
	case k.hasHead:
		return k.complete(r.Lines)
	case r.Status == 0, r.Status == 101:
		return protocolError("a response without a valid :status")
	case r.Status < 200:
		if k.interim++; k.interim > maxInterim || isEnd {
			return protocolError("interim responses without a final one")
		}
	default:
		if k.bodyLeft = -1; r.AllowsBody(k.isHead) {
			k.bodyLeft = r.Length
		}
		if isEnd && k.bodyLeft > 0 {
			return errLength
		}
		k.hasHead, k.isComplete = true, isEnd
	}
	k.text = buffers.Grow(k.text, len(r.Lines)+256) // with room for a small message and its trailers
	k.text.B = r.AppendHead(k.text.B, isEnd, k.isHead)
	return nil
}

func (c *Conn) onData(h http2.Header, p []byte) error {
	p, err := h.Content(p)
	if err != nil {
		return err
	}
	if c.recvUsed += h.Length; c.recvUsed > http2.MaxWindow/2 {
		c.send(http2.AppendWord(c.frames(), http2.WindowUpdate, 0, uint32(c.recvUsed)))
		c.recvUsed = 0
	}
	k := &c.call
	switch {
	case !c.isReceiving(h.Stream):
		return nil
	case !k.hasHead:
		return protocolError("DATA before the response head")
	case k.recv.used+h.Length > k.recv.size():
		return http2.Error{Code: http2.FlowControlError, Text: "more DATA than the window allows"}
	case k.bodyLeft >= 0:
		if k.bodyLeft -= int64(len(p)); k.bodyLeft < 0 {
			return errLength
		}
	}
	k.recv.used += h.Length
	k.appendBody(p)
	if h.Has(http2.EndStream) {
		return k.complete(nil)
	}
	return nil
}

// appendBody adds p to the open chunk, so that the DATA frames of one read reach the client as one chunk.
func (r *response) appendBody(p []byte) {
	if len(p) == 0 {
		return
	}
	r.text = buffers.Grow(r.text, len(sizeLine)+len(p)+len("\r\n"))
	if r.chunk == 0 {
		r.text.B = append(r.text.B, sizeLine...)
	}
	r.text.B = append(r.text.B, p...)
	r.chunk += len(p)
}

func (r *response) closeChunk() {
	if r.chunk == 0 {
		return
	}
	for i := len(r.text.B) - r.chunk - len("\r\n") - 1; r.chunk > 0; i, r.chunk = i-1, r.chunk>>4 {
		r.text.B[i] = "0123456789abcdef"[r.chunk&0xf]
	}
	r.text.B = append(r.text.B, "\r\n"...)
}

// complete ends the body with its trailers.
func (r *response) complete(trailers []byte) error {
	if r.bodyLeft > 0 {
		return errLength
	}
	r.closeChunk()
	r.text = buffers.Grow(r.text, len("0\r\n\r\n")+len(trailers))
	r.text.B = append(append(append(r.text.B, "0\r\n"...), trailers...), "\r\n"...)
	r.isComplete = true
	return nil
}
