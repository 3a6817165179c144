//go:build linux

package harness

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"time"
)

// Chunk is the unit of the long transfers, in bytes; pattern is what they
// carry, over and over from a different offset.
const Chunk = 32 << 10

var pattern = sync.OnceValue(func() []byte {
	b := make([]byte, 1<<20)
	rng := rand.New(rand.NewPCG(1, 2))
	for i := 0; i < len(b); i += 8 {
		binary.LittleEndian.PutUint64(b[i:], rng.Uint64())
	}
	return b
})

// Part is chunk number i.
func Part(i int) []byte {
	off := i * 4099 % (1<<20 - Chunk)
	return pattern()[off : off+Chunk]
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// A Tally is how many bytes went by and their checksum.
type Tally struct {
	N   int64
	Sum uint32
}

func (y *Tally) Add(p []byte) {
	y.N += int64(len(p))
	y.Sum = crc32.Update(y.Sum, castagnoli, p)
}

// Wanted is the tally of the first n chunks.
func Wanted(chunks int) (y Tally) {
	for i := range chunks {
		y.Add(Part(i))
	}
	return y
}

// BulkServer is a back end for long transfers. The first line says what it
// does: "sink N" reads N bytes and answers their tally, "source N" sends N
// chunks, "both N" does the one while it does the other, "slow N" sinks at
// that many bytes a second, "stop" reads no more.
func BulkServer(c net.Conn) {
	defer c.Close()
	in := bufio.NewReaderSize(c, 64<<10)
	line, err := in.ReadString('\n')
	if err != nil {
		return
	}
	word, arg, _ := strings.Cut(strings.TrimSpace(line), " ")
	var n int64
	fmt.Sscan(arg, &n)
	switch word {
	case "sink":
		sink(c, in, n)
	case "source":
		Source(c, n)
	case "both":
		var wg sync.WaitGroup
		wg.Go(func() { Source(c, n) })
		var y Tally
		Drain(in, n*Chunk, &y)
		wg.Wait()
		fmt.Fprintf(c, "%d %d\n", y.N, y.Sum)
		io.Copy(io.Discard, in)
	case "slow":
		slowSink(c, in, n)
	case "stop":
		c.(*net.TCPConn).SetReadBuffer(16 << 10)
		select {}
	}
}

func sink(c net.Conn, in io.Reader, n int64) {
	var y Tally
	Drain(in, n, &y)
	fmt.Fprintf(c, "%d %d\n", y.N, y.Sum)
	io.Copy(io.Discard, in)
}

func Source(c net.Conn, n int64) {
	for i := range int(n) {
		if _, err := c.Write(Part(i)); err != nil {
			return
		}
	}
}

func Drain(in io.Reader, n int64, y *Tally) {
	buf := make([]byte, 64<<10)
	for y.N < n {
		m, err := in.Read(buf[:min(int64(len(buf)), n-y.N)])
		y.Add(buf[:m])
		if err != nil {
			return
		}
	}
}

// slowSink reads at a pace and tallies until the end.
func slowSink(c net.Conn, in io.Reader, perSecond int64) {
	const step = 10 * time.Millisecond
	tick := time.NewTicker(step)
	defer tick.Stop()
	var y Tally
	buf := make([]byte, perSecond/int64(time.Second/step))
	for range tick.C {
		n, err := io.ReadFull(in, buf)
		y.Add(buf[:n])
		if i := bytes.Index(buf[:n], []byte("<end of all>")); i >= 0 {
			fmt.Fprintf(c, "%d\n", y.N-int64(n-i))
			io.Copy(io.Discard, in)
		}
		if err != nil {
			return
		}
	}
}

// SendParts sends chunks as binary messages.
func (c *WSConn) SendParts(n int) error {
	for i := range n {
		if err := c.Send(2, Part(i)); err != nil {
			return fmt.Errorf("chunk %d: %w", i, err)
		}
	}
	return nil
}

// Take reads messages until n bytes have come, and answers their tally and
// what came beyond.
func (c *WSConn) Take(n int64) (y Tally, rest []byte, err error) { return c.TakeOn(nil, n) }

// TakeOn is take when first has come already.
func (c *WSConn) TakeOn(first []byte, n int64) (y Tally, rest []byte, err error) {
	y.Add(first)
	for y.N < n {
		_ = c.SetReadDeadline(time.Now().Add(Patience))
		p, err := c.Next()
		if err != nil {
			return y, nil, fmt.Errorf("after %d bytes: %w", y.N, err)
		}
		if over := y.N + int64(len(p)) - n; over > 0 {
			rest = p[len(p)-int(over):]
			p = p[:len(p)-int(over)]
		}
		y.Add(p)
	}
	return y, rest, nil
}

// Line reads up to a line end.
func (c *WSConn) Line(rest []byte) (string, error) {
	for !bytes.ContainsRune(rest, '\n') {
		_ = c.SetReadDeadline(time.Now().Add(Patience))
		p, err := c.Next()
		if err != nil {
			return string(rest), err
		}
		rest = append(bytes.Clone(rest), p...)
	}
	s, _, _ := strings.Cut(string(rest), "\n")
	return s, nil
}

// Connect opens a WebSocket at a path of a member.
func (m *Member) Connect(t *testing.T, path string, lines ...string) *WSConn {
	t.Helper()
	uri := "ws://" + m.Addr() + path
	c, r, err := Knock(Plain, m.Addr(), uri, lines...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	if r.Status != 101 {
		t.Fatalf("%s: status %d, want 101", uri, r.Status)
	}
	_ = c.SetDeadline(time.Time{})
	return c
}

// Ends waits for the end of the connection and answers its close code, or the
// error.
func (c *WSConn) Ends() (code int, err error) {
	_ = c.SetReadDeadline(time.Now().Add(Patience))
	for {
		_, err := c.Next()
		var e *Closed
		if errors.As(err, &e) {
			return e.Code, nil
		}
		if err != nil {
			return 0, err
		}
	}
}
