//go:build linux

package harness

import (
	"encoding/binary"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/wsproto"
)

func AcceptOf(key string) string { return string(wsproto.AppendAccept(nil, []byte(key))) }

// RawFrame reads one frame as it is on the wire, unmasked: for servers of the
// test and for clients that want fragments one by one.
func (c *WSConn) RawFrame() (first byte, payload []byte, err error) {
	var h [14]byte
	if _, err := io.ReadFull(c.In, h[:2]); err != nil {
		return 0, nil, err
	}
	first, n, masked := h[0], uint64(h[1]&0x7f), h[1]&0x80 != 0
	ext := map[uint64]int{126: 2, 127: 8}[n]
	if _, err := io.ReadFull(c.In, h[:ext]); err != nil {
		return 0, nil, err
	}
	switch ext {
	case 2:
		n = uint64(binary.BigEndian.Uint16(h[:]))
	case 8:
		n = binary.BigEndian.Uint64(h[:])
	}
	var mask [4]byte
	if masked {
		if _, err := io.ReadFull(c.In, mask[:]); err != nil {
			return 0, nil, err
		}
	}
	payload = make([]byte, n)
	_, err = io.ReadFull(c.In, payload)
	for i := range payload {
		payload[i] ^= mask[i%4]
	}
	return first, payload, err
}

// Reply sends a frame as a server does.
func (c *WSConn) Reply(first byte, payload []byte) {
	b := wsproto.AppendHeader(nil, wsproto.Opcode(first&0x0f), first&0x80 != 0, false, int64(len(payload)))
	c.Write(append(b, payload...))
}

// Fragment sends one frame with the first byte as given.
func (c *WSConn) Fragment(first byte, payload []byte) {
	b := Frame(first&0x0f, payload)
	b[0] = first
	c.Write(b)
}

// A bystander echoes all the time and keeps how long each took.
type bystander struct {
	stop  chan struct{}
	done  chan struct{}
	times Spread
	err   error
}

func (r *Rig) Bystander(t *testing.T, m *Member) *bystander {
	b := &bystander{stop: make(chan struct{}), done: make(chan struct{})}
	c := m.Connect(t, "/echo")
	go func() {
		defer close(b.done)
		for i := 0; ; i++ {
			select {
			case <-b.stop:
				return
			case <-time.After(2 * time.Millisecond):
			}
			began := time.Now()
			if b.err = c.Echo(fmt.Sprintf("calm %d", i)); b.err != nil {
				return
			}
			b.times = append(b.times, time.Since(began))
		}
	}()
	return b
}

func (b *bystander) End(t *testing.T) Spread {
	t.Helper()
	close(b.stop)
	<-b.done
	if b.err != nil {
		t.Errorf("a bystander suffers: %v", b.err)
	}
	return b.times
}

func (s Spread) Ms() string {
	return fmt.Sprintf("p50 %.2f ms p99 %.2f ms max %.2f ms", 1e3*s.At(0.5).Seconds(), 1e3*s.At(0.99).Seconds(), 1e3*s.At(1).Seconds())
}

// Says sends messages.
func (c *WSConn) Says(t *testing.T, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err := c.Send(OpText, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
}

// Hears reads messages.
func (c *WSConn) Hears(t *testing.T, want ...string) {
	t.Helper()
	_ = c.SetReadDeadline(Deadline())
	for _, w := range want {
		if got, err := c.Next(); string(got) != w || err != nil {
			t.Fatalf("%sthe client hears %.40q, %v; want %.40q", integrity.MarkRead(err), got, err, w)
		}
	}
}

// CloseCode reads to the end of a connection and answers the code of the close
// frame; 0 when there was none.
func CloseCode(w *WSConn) int {
	for {
		_ = w.SetReadDeadline(time.Now().Add(Patience))
		op, payload, err := w.AnyFrame()
		if err != nil {
			return 0
		}
		if op == OpClose && len(payload) >= 2 {
			return int(binary.BigEndian.Uint16(payload))
		}
	}
}

// Hear reads as much as was said and compares the two.
func (c *WSConn) Hear(all Tally) error {
	got, _, err := c.Take(all.N)
	if err == nil && got != all {
		err = fmt.Errorf(integrity.Marker+"got %+v, want %+v", got, all)
	}
	return err
}
