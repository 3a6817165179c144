//go:build linux

package endings

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/gobwas/ws"
)

const (
	// patience bounds a peer's reading. The slowest case takes a minute.
	patience = 2 * time.Minute
	// transitTime lets what was sent reach the other end's host, where no application shows its arrival.
	transitTime = 500 * time.Millisecond
)

// An ending is how a session has ended for a peer: a close code, or one of these.
type ending string

const (
	normal    ending = "1000"
	goingAway ending = "1001"
	abnormal  ending = "1006"
	fin       ending = "FIN"
	reset     ending = "reset"
	stillOpen ending = "no end"
)

// A result is what a peer has received.
type result struct {
	messages, bytes int // whole ones
	ending          ending
}

func (r result) String() string {
	return fmt.Sprintf("%d messages with %d bytes, and then %s", r.messages, r.bytes, r.ending)
}

// A peer is a client or a backend, over a WebSocket or TCP.
type peer struct {
	*socket
	t    *testing.T
	name string
	side ws.State // 0 for TCP

	recordBytes int                    // over TCP, the size of a message; 0 is whatever a read returns
	handle      func(number int) error // is called for each message, from 1. An error ends the session
	beforeReply func()                 // is called before a Close frame is answered

	writing   sync.Mutex
	isClosing atomic.Bool
	wasReset  atomic.Bool // a write has taken the error that a read would have had
}

func (p *peer) write(op ws.OpCode, payload []byte) error {
	p.writing.Lock()
	defer p.writing.Unlock()
	if p.side != 0 {
		frame := ws.NewFrame(op, true, payload)
		if p.side.ClientSide() {
			frame = ws.MaskFrame(frame)
		}
		payload = ws.MustCompileFrame(frame)
	}
	_, err := p.Write(payload)
	if errors.Is(err, syscall.ECONNRESET) {
		p.wasReset.Store(true)
	}
	return err
}

// send stops at the first error. The results at both ends show what that has cost.
func (p *peer) send(messages, size int) {
	for range messages {
		if p.write(ws.OpBinary, make([]byte, size)) != nil {
			return
		}
	}
}

// close sends a Close frame with 1000, or a FIN.
func (p *peer) close() { p.closeWith(ws.StatusNormalClosure, "") }

func (p *peer) closeWith(code ws.StatusCode, reason string) {
	switch {
	case p.isClosing.Swap(true):
	case p.side == 0:
		p.CloseWrite()
	default:
		p.write(ws.OpClose, ws.NewCloseFrameBody(code, reason))
	}
}

func (p *peer) sendAndClose(messages, size int) {
	p.send(messages, size)
	p.close()
}

func (p *peer) reset() {
	p.SetLinger(0)
	p.Close()
}

func (p *peer) vanish() {
	if err := p.dropPackets(); err != nil {
		p.t.Fatal(err)
	}
}

// work has the peer take some time for each message, and then reply.
func (p *peer) work(duration func(number int) time.Duration) {
	p.handle = func(number int) error {
		time.Sleep(duration(number))
		return p.write(ws.OpBinary, []byte("done"))
	}
}

// start reads in the background. The function that it returns waits for the result.
func (p *peer) start() func() result {
	done := make(chan result, 1)
	go func() { done <- p.read() }()
	return sync.OnceValue(func() result { return <-done })
}

func (p *peer) read() result { return p.readFor(patience) }

// readFor reads until the session ends, and then closes the connection.
func (p *peer) readFor(limit time.Duration) (r result) {
	defer p.Close()
	p.SetReadDeadline(time.Now().Add(limit))
	for {
		size, end := p.next()
		if end != "" {
			r.ending = end
			return r
		}
		r.messages++
		r.bytes += size
		if p.handle != nil && p.handle(r.messages) != nil {
			r.ending = "a failed reply"
			return r
		}
	}
}

// next returns the size of the next message, or the ending.
func (p *peer) next() (int, ending) {
	if p.side == 0 {
		return p.nextRecord()
	}
	for size := 0; ; {
		header, err := ws.ReadHeader(p.socket)
		f := ws.Frame{Header: header, Payload: make([]byte, header.Length)}
		if err == nil {
			_, err = io.ReadFull(p.socket, f.Payload)
		}
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			return 0, stillOpen
		case err != nil:
			return 0, abnormal
		case f.Header.OpCode.IsControl():
			if end := p.answer(f); end != "" {
				return 0, end
			}
		case f.Header.Fin:
			return size + len(f.Payload), ""
		default:
			size += len(f.Payload)
		}
	}
}

func (p *peer) answer(f ws.Frame) ending {
	if f.Header.Masked {
		f = ws.UnmaskFrameInPlace(f)
	}
	switch f.Header.OpCode {
	case ws.OpPing:
		p.write(ws.OpPong, f.Payload)
	case ws.OpClose:
		code, _ := ws.ParseCloseFrameData(f.Payload)
		if p.beforeReply != nil {
			p.beforeReply()
		}
		p.closeWith(code, "")
		return ending(fmt.Sprint(code))
	}
	return ""
}

func (p *peer) nextRecord() (int, ending) {
	buffer := make([]byte, 4<<10)
	if p.recordBytes > 0 {
		buffer = make([]byte, p.recordBytes)
	}
	n, err := io.ReadAtLeast(p.socket, buffer, max(p.recordBytes, 1))
	switch {
	case err == nil:
		return n, ""
	case errors.Is(err, os.ErrDeadlineExceeded):
		return 0, stillOpen
	case errors.Is(err, syscall.ECONNRESET) || p.wasReset.Load():
		return 0, reset
	default:
		return 0, fin
	}
}

// want checks the payload bytes and the ending of a result.
func (p *peer) want(got result, bytes int, end ending) {
	p.t.Helper()
	if got.bytes != bytes || got.ending != end {
		p.t.Errorf("the %s got %v; want %d bytes, and then %s", p.name, got, bytes, end)
	}
}

// wantFailure checks that a peer whose messages were lost has been told so.
func (p *peer) wantFailure(got result) {
	p.t.Helper()
	switch got.ending {
	case normal, fin, stillOpen:
		p.t.Errorf("the %s got %s, although its messages were lost", p.name, got.ending)
	default:
		p.t.Logf("the %s got %s", p.name, got.ending)
	}
}
