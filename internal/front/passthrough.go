package front

import (
	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A passthrough forwards the bytes of a backend or another cluster member to a client without decoding them. For a
// WebSocket it tracks frame boundaries, so that the gateway can insert its own Close frame. The client's reply then
// reaches the server like any other frame, and tells it the close code.
type passthrough struct {
	cursor      wsproto.Cursor
	closeFrame  []byte              // closeFrame is the Close frame to send at the next frame boundary.
	signals     *Signals            // signals is nil unless the client uses one of kzfast's libraries.
	clock       *session.CloseClock // clock times the closing handshake. It is nil until that handshake starts.
	state       passState
	isCutOff    bool // The client's access has been revoked, so its input is discarded.
	pingPending bool // A Ping has to be sent at the next frame boundary.
	reportsEnd  bool // How the backend ends the WebSocket has yet to be reported.
	// ticket is used to report that to balancers. It is 0 if the service has none.
	ticket outcomes.Ticket
}

// A passState is the progress of the closing handshake on a proxied WebSocket. Snapshots store the numeric values.
type passState uint8

const (
	passOpaque    passState = iota // The stream is not a WebSocket, or its frame boundaries are unknown.
	passOpen                       // Frames are being forwarded.
	passClosing                    // The rest of the current frame is forwarded, followed by closeFrame.
	passCloseSent                  // The client has been sent a Close frame, and the server's frames are discarded.
)

// forward sends the server's bytes p to the client t.
func (f *passthrough) forward(t session.Transport, p []byte) {
	switch f.state {
	case passOpaque:
		t.Send(p)
	case passOpen:
		if f.signals != nil {
			f.forwardMessages(t, p)
			return
		}
		if f.pingPending {
			n := f.cursor.SkipFrame(p)
			t.Write(p[:n])
			p = p[n:]
			f.ping(t)
		}
		f.cursor.Skip(p)
		t.Send(p)
	case passClosing:
		n := f.cursor.SkipFrame(p)
		t.Write(p[:n])
		f.clock.Paused() // Do not time the client yet, because it cannot reply before it has the Close frame.
		f.sendClose(t)
		if n < len(p) {
			f.forward(t, p[n:])
		}
	case passCloseSent:
		f.cursor.Skip(p)
		if f.cursor.SawClose() { // The server has replied to the client's Close frame.
			t.CloseWrite()
		}
	}
}

// ping sends a Ping frame, or defers it until the frame that is being forwarded has ended.
func (f *passthrough) ping(t session.Transport) {
	f.pingPending = !f.cursor.AtBoundary()
	if !f.pingPending && !f.cursor.SawClose() {
		t.Write(wsproto.AppendFrame(nil, wsproto.OpPing, nil))
	}
}

// close starts the closing handshake. It reports false if the bytes are not known to be WebSocket frames.
func (f *passthrough) close(t session.Transport, code wsproto.Code, reason string) bool {
	if f.state == passOpen {
		f.state, f.closeFrame, f.clock = passClosing, wsproto.AppendClose(nil, code, []byte(reason)), new(session.CloseClock)
		f.sendClose(t)
	}
	return f.closing()
}

func (f *passthrough) closing() bool { return f.state >= passClosing }

// sendClose sends the Close frame if the stream is at a frame boundary, unless the server has sent its own.
func (f *passthrough) sendClose(t session.Transport) {
	if !f.cursor.AtBoundary() {
		return
	}
	if !f.cursor.SawClose() {
		t.Write(f.closeFrame)
	}
	f.state, f.closeFrame = passCloseSent, nil
}

// snapshot encodes the frame position and the closing state for a binary upgrade. It returns nil if frames are not
// tracked.
func (f *passthrough) snapshot() []byte {
	if f.state == passOpaque {
		return nil
	}
	return append(append(f.cursor.Append(nil), byte(f.state)), f.closeFrame...)
}

// restore sets the frame position and the closing state from a snapshot. If the snapshot is empty, bytes are forwarded
// without tracking frames.
func (f *passthrough) restore(snapshot []byte) {
	if rest, ok := f.cursor.Restore(snapshot); ok && len(rest) > 0 && passState(rest[0]) <= passCloseSent {
		f.state, f.closeFrame = passState(rest[0]), rest[1:]
		if f.closing() {
			f.clock = new(session.CloseClock)
		}
	}
}
