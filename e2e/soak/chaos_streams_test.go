//go:build linux

package soak

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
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
	var sendErr error
	upload := func() {
		if sendErr = f.send(conn); sendErr == nil {
			sendErr = conn.CloseWrite()
		}
	}
	if _, err = conn.Write(f.wireID()); err == nil {
		if f.mode == modeEcho || f.mode == modeUpload {
			sender.Go(upload)
		}
		err = f.receive(conn)
	}
	if errors.Is(err, endTruncated) {
		conn.Close()
		sender.Wait()
		if f.arrivals.Load() == 0 {
			err = endRefused
		} else if errors.Is(sendErr, syscall.ECONNRESET) { // the kernel reports a reset once, to the reader or the writer
			err = sendErr
		}
	}
	if err == nil && f.mode == modeLateUpload {
		upload()
		select {
		case err = <-f.uploaded:
		case <-time.After(harness.Patience):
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
	conn    *harness.WSConn
	partial []byte
}

func (r *chaosMessageReader) next() (op byte, payload []byte, err error) {
	for {
		// A length beyond all that is sent means that the framing is lost.
		if head, err := r.conn.In.Peek(2); err == nil && head[1]&0x7f == 127 {
			if head, err = r.conn.In.Peek(10); err == nil && binary.BigEndian.Uint64(head[2:]) > uint64(len(chaosBytes())) {
				return 0, nil, fmt.Errorf("%w: frame header %x", endCorrupted, head)
			}
		}
		first, p, err := r.conn.RawFrame()
		switch op := first & 0x7f; {
		case err != nil:
			return 0, nil, err
		case op == harness.OpPong:
			continue
		case op == harness.OpClose, op == harness.OpPing:
			return op, p, nil
		case op != 0 && op != harness.OpBinary, (op == 0) != (r.partial != nil):
			return 0, nil, fmt.Errorf("%w: a frame begins with %#x", endCorrupted, first)
		}
		if r.partial == nil {
			r.partial = p
		} else {
			r.partial = append(r.partial, p...)
		}
		if first&0x80 != 0 {
			payload, r.partial = r.partial, nil
			return harness.OpBinary, payload, nil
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
		return len(p), w.sendFrame(0x80|harness.OpBinary, p)
	}
	half := len(p) / 2
	return len(p), errors.Join(w.sendFrame(harness.OpBinary, p[:half]), w.sendFrame(0x80|harness.OpPing, nil), w.sendFrame(0x80, p[half:]))
}

func (w *chaosWebSocket) sendFrame(first byte, p []byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closing {
		return io.ErrClosedPipe
	}
	w.closing = first == 0x80|harness.OpClose
	b := harness.Frame(0, p)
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
	in := &harness.WSConn{Conn: conn, In: bufio.NewReader(conn)}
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
	if frame, ok := errors.AsType[*harness.Closed](err); ok {
		_ = conn.SetWriteDeadline(time.Now().Add(time.Second))
		_ = out.sendFrame(0x80|harness.OpClose, chaosCloseFrame(uint16(frame.Code), ""))
	}
}

func (c *chaosRun) upgrade(f *chaosFlow, conn *harness.WSConn) error {
	_, host, path := c.endpoint(f)
	if _, err := io.WriteString(conn, harness.UpgradeRequest(host, path, f.identity.headers()...)); err != nil {
		return err
	}
	response, err := harness.ReadReply(conn.In)
	if err != nil {
		return err
	}
	if response.Status != http.StatusSwitchingProtocols {
		return &harness.Refusal{URI: path, Status: response.Status}
	}
	f.accepted = true
	return nil
}

// receiveMessages reads the flow's id, each piece as a message, and the Close frame. The client closes an echo, the
// backend a download.
func (f *chaosFlow) receiveMessages(in *harness.WSConn, out *chaosWebSocket) error {
	messages := chaosMessageReader{conn: in}
	for piece := -1; ; {
		op, p, err := messages.next()
		switch {
		case err != nil:
			return err
		case op == harness.OpPing:
			continue // no service has an inactivity timeout that would want a Pong
		case op == harness.OpClose:
			code := 1005
			if len(p) >= 2 {
				code = int(binary.BigEndian.Uint16(p))
			}
			if code != 1000 || piece < len(f.pieces) {
				return &harness.Closed{Code: code}
			}
			_ = out.sendFrame(0x80|harness.OpClose, p)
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
			_ = out.sendFrame(0x80|harness.OpClose, chaosCloseFrame(1000, ""))
		}
	}
}
