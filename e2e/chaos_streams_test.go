//go:build linux

package e2e

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

func runChaosTCP(c *chaosRun, f *chaosFlow) {
	conn, err := c.connect(f)
	if err != nil {
		f.finish(err)
		return
	}
	var sender sync.WaitGroup
	defer sender.Wait()
	defer conn.Close()
	upload := func() {
		if f.send(conn) == nil {
			_ = conn.CloseWrite()
		}
	}
	if _, err = conn.Write(f.wireID()); err == nil {
		if f.mode == modeEcho || f.mode == modeUpload {
			sender.Go(upload)
		}
		err = f.receive(conn)
	}
	if errors.Is(err, endTruncated) && f.arrivals.Load() == 0 {
		err = endRefused
	}
	if err == nil && f.mode == modeLateUpload {
		upload()
		select {
		case err = <-f.uploaded:
		case <-time.After(patience):
			err = endHung
		}
		if errors.Is(err, endTruncated) { // the client cannot mistake that for a regular end: it had not ended its direction
			err = fmt.Errorf("%w: %v", endAborted, err)
		}
	}
	f.finish(err)
}

// A chaosMessageReader reads whole messages, and the control frames between their fragments.
type chaosMessageReader struct {
	conn    *wsConn
	partial []byte
}

func (r *chaosMessageReader) next() (op byte, payload []byte, err error) {
	for {
		// A length beyond all that is sent means that the framing is lost.
		if head, err := r.conn.in.Peek(2); err == nil && head[1]&0x7f == 127 {
			if head, err = r.conn.in.Peek(10); err == nil && binary.BigEndian.Uint64(head[2:]) > uint64(len(chaosBytes())) {
				return 0, nil, fmt.Errorf("%w: frame header %x", endCorrupted, head)
			}
		}
		first, p, err := r.conn.rawFrame()
		switch op := first & 0x7f; {
		case err != nil:
			return 0, nil, err
		case op == opPong:
			continue
		case op == opClose, op == opPing:
			return op, p, nil
		case op != 0 && op != opBinary, (op == 0) != (r.partial != nil):
			return 0, nil, fmt.Errorf("%w: a frame begins with %#x", endCorrupted, first)
		}
		if r.partial == nil {
			r.partial = p
		} else {
			r.partial = append(r.partial, p...)
		}
		if first&0x80 != 0 {
			payload, r.partial = r.partial, nil
			return opBinary, payload, nil
		}
	}
}

// A chaosWebSocket is the sending side of a client. Each write is a message.
type chaosWebSocket struct {
	conn       chaosConn
	fragmented bool

	mu      sync.Mutex
	closing bool
}

func (w *chaosWebSocket) Write(p []byte) (int, error) {
	if !w.fragmented {
		return len(p), w.sendFrame(0x80|opBinary, p)
	}
	half := len(p) / 2
	return len(p), errors.Join(w.sendFrame(opBinary, p[:half]), w.sendFrame(0x80|opPing, nil), w.sendFrame(0x80, p[half:]))
}

func (w *chaosWebSocket) sendFrame(first byte, p []byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closing {
		return io.ErrClosedPipe
	}
	w.closing = first == 0x80|opClose
	b := frame(0, p)
	b[0] = first
	_, err := w.conn.Write(b)
	return err
}

func runChaosWebSocket(c *chaosRun, f *chaosFlow) {
	conn, err := c.connect(f)
	if err != nil {
		f.finish(err)
		return
	}
	var sender sync.WaitGroup
	defer sender.Wait()
	defer conn.Close()
	in := &wsConn{Conn: conn, in: bufio.NewReader(conn)}
	if err := c.upgrade(f, in); err != nil {
		f.finish(err)
		return
	}
	out := &chaosWebSocket{conn: conn, fragmented: f.shape.fragmented}
	sender.Go(func() {
		if _, err := out.Write(f.wireID()); err == nil && f.mode == modeEcho {
			_ = f.send(out)
		}
	})
	err = f.receiveMessages(in, out)
	f.finish(err)
	if frame, ok := errors.AsType[*closed](err); ok {
		_ = conn.SetWriteDeadline(time.Now().Add(time.Second))
		_ = out.sendFrame(0x80|opClose, chaosCloseFrame(uint16(frame.code), ""))
	}
}

func (c *chaosRun) upgrade(f *chaosFlow, conn *wsConn) error {
	_, host, path := c.endpoint(f)
	if _, err := io.WriteString(conn, upgradeRequest(host, path, "Authorization: "+chaosLogin)); err != nil {
		return err
	}
	response, err := readReply(conn.in)
	if err != nil {
		return err
	}
	if response.status != http.StatusSwitchingProtocols {
		return &refusal{path, response.status}
	}
	f.accepted = true
	return nil
}

// receiveMessages reads the flow's id, each piece as a message, and the Close frame. The client closes an echo, the
// backend a download.
func (f *chaosFlow) receiveMessages(in *wsConn, out *chaosWebSocket) error {
	messages := chaosMessageReader{conn: in}
	for piece := -1; ; {
		op, p, err := messages.next()
		switch {
		case err != nil:
			return err
		case op == opPing:
			continue // no service has an inactivity timeout that would want a Pong
		case op == opClose:
			code := 1005
			if len(p) >= 2 {
				code = int(binary.BigEndian.Uint16(p))
			}
			if code != 1000 || piece < len(f.pieces) {
				return &closed{code}
			}
			_ = out.sendFrame(0x80|opClose, p)
			return nil
		case piece < 0:
			if !bytes.Equal(p, f.wireID()) {
				return fmt.Errorf("%w: the first message is %.20q", endCorrupted, p)
			}
		case piece == len(f.pieces) || len(p) != f.pieces[piece]:
			return fmt.Errorf("%w: message %d has %d bytes, of the lengths %v", endCorrupted, piece, len(p), f.pieces)
		default:
			if _, err := f.Write(p); err != nil {
				return err
			}
		}
		if piece++; piece == len(f.pieces) && f.mode == modeEcho {
			_ = out.sendFrame(0x80|opClose, chaosCloseFrame(1000, ""))
		}
	}
}
