//go:build linux

package sessions

import (
	"bytes"
	"compress/flate"
	"time"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/wsproto"
)

// This file has what a webSocket does above its frames: fragments, compression and heartbeats.

const (
	// stallTime is how long a sender stops inside a message. The event and a heartbeat fall into that time.
	stallTime = 4 * time.Second
	// fragmentPing is the payload of a ping between two fragments.
	fragmentPing = "between"

	// deflateEnd is what a sender removes (RFC 7692 §7.2.1), and a final block.
	deflateEnd = "\x00\x00\xff\xff\x01\x00\x00\xff\xff"
	// minDeflateBytes is the size from which a peer compresses a message, so that a session has both kinds.
	minDeflateBytes = 150

	heartbeatQuery = ".kh=k3v9&.kh=progress"
	heartbeatText  = "\uf0ffHk3v9"
	// heartbeatQuarter is a quarter of the default of kzfast.js, which asks after two quarters without a message.
	heartbeatQuarter = 1125 * time.Millisecond
)

func (w *webSocket) write(message []byte) error {
	f := ws.NewFrame(w.opcode, true, message)
	if w.dialect.deflates && len(message) >= minDeflateBytes {
		f = ws.NewFrame(w.opcode, true, wsproto.Deflate(nil, message))
		f.Header.Rsv = ws.Rsv(true, false, false)
	}
	stallsAt := w.dialect.stallsAt
	w.dialect.stallsAt = 0
	if w.dialect.fragments == 0 {
		return w.send(f, stallsAt)
	}
	for i, fragment := range split(f, w.dialect.fragments) {
		if i == 1 && stallsAt > 0 {
			_ = w.writeFrame(ws.OpPing, []byte(fragmentPing)) // the next write fails too
			time.Sleep(stallTime)
		}
		if err := w.send(fragment, 0); err != nil {
			return err
		}
	}
	return nil
}

// split cuts a message into n fragments of equal size. Those of a short message may be empty, except for the last.
func split(message ws.Frame, n int) []ws.Frame {
	fragments := make([]ws.Frame, n)
	size := len(message.Payload)
	for i := range fragments {
		fragments[i] = ws.NewFrame(ws.OpContinuation, i == n-1, message.Payload[size*i/n:size*(i+1)/n])
	}
	fragments[0].Header.OpCode = message.Header.OpCode
	fragments[0].Header.Rsv = message.Header.Rsv
	return fragments
}

// read skips heartbeats, which are the only text that their client gets. A compressed message appears when it is whole.
func (w *webSocket) read(limit int) (piece, verdict) {
	var gathered []byte
	for w.inflated.Len() == 0 {
		in, v := w.readFrame(limit)
		if v != untold {
			return in, v
		}
		if in.endsMessage {
			w.heardAt = time.Now()
		}
		switch {
		case w.dialect.hasHeartbeats && w.first.OpCode == ws.OpText:
			w.isGreeted = true
		case !w.first.Rsv1():
			return in, untold
		case !in.endsMessage:
			gathered = append(gathered, in.data...)
		default:
			if err := w.inflate(append(gathered, in.data...)); err != nil {
				return piece{}, violation
			}
		}
	}
	data := w.inflated.Next(limit)
	return piece{data, w.inflated.Len() == 0}, untold
}

// inflate uses the standard library, which shares no code with the gateway's compressor.
func (w *webSocket) inflate(message []byte) error {
	if w.inflater == nil {
		w.inflater = flate.NewReader(nil)
	}
	in := bytes.NewReader(append(message, deflateEnd...))
	if err := w.inflater.(flate.Resetter).Reset(in, nil); err != nil {
		return err
	}
	_, err := w.inflated.ReadFrom(w.inflater)
	return err
}

// sendHeartbeats asks the gateway for a sign of life whenever no message has arrived for a while, as kzfast.js does.
func (p *peer) sendHeartbeats(w *webSocket) {
	for !p.isEnding {
		time.Sleep(heartbeatQuarter)
		release := p.takeTurn()
		isDue := w.isGreeted && time.Since(w.heardAt) >= 2*heartbeatQuarter
		if isDue && !p.isEnding {
			_ = w.writeFrame(ws.OpText, []byte(heartbeatText)) // the reader notices a lost connection
		}
		release()
	}
}
