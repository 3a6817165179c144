//go:build linux

package scenario

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// Megabyte is what a slow reader is sent: random letters, which every protocol can carry.
var Megabyte = sync.OnceValue(func() []byte {
	p := make([]byte, 1<<20)
	for i := range p {
		p[i] = 'a' + byte(rand.N(26))
	}
	return p
})

// A ReadPace says how a peer reads: at full speed, but for the bytes from one offset to another.
type ReadPace struct {
	Name     string
	From, To int
	Stall    time.Duration // once, at from
	Rate     int           // bytes a second; 0: no limit
	Buffer   int           // SO_RCVBUF; 0 leaves it to the kernel
}

func (p ReadPace) setBuffer(_, _ string, raw syscall.RawConn) error {
	if p.Buffer == 0 {
		return nil
	}
	var err error
	return errors.Join(raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, p.Buffer) }), err)
}

// A pacedSocket reads at a pace.
type pacedSocket struct {
	net.Conn
	ReadPace
	read int
}

func (c *pacedSocket) Read(p []byte) (int, error) {
	slow := c.read >= c.From && c.read < c.To && c.Rate > 0
	if c.read >= c.From {
		time.Sleep(c.Stall)
		c.Stall = 0
	}
	if slow {
		p = p[:min(len(p), c.Rate/4)]
	}
	_ = c.SetReadDeadline(harness.Deadline())
	n, err := c.Conn.Read(p)
	if c.read += n; slow {
		time.Sleep(time.Duration(n) * time.Second / time.Duration(c.Rate))
	}
	return n, err
}

// chatter writes p to c twice a second until the test ends. A gateway that has closed its socket early answers that
// with a reset, which destroys what its kernel still holds.
func chatter(t *testing.T, c net.Conn, p []byte) {
	done := t.Context().Done()
	go func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(time.Second / 2):
			}
			if _, err := c.Write(p); err != nil {
				return
			}
		}
	}()
}

// unmaskedFrame renders a frame of a server.
func unmaskedFrame(op byte, payload []byte) []byte {
	if len(payload) < 126 {
		return append([]byte{0x80 | op, byte(len(payload))}, payload...)
	}
	return append(binary.BigEndian.AppendUint16([]byte{0x80 | op, 126}, uint16(len(payload))), payload...)
}

// framedMegabyte is the megabyte as messages, and a Close frame.
func framedMegabyte(render func(byte, []byte) []byte) (frames []byte) {
	for message := range slices.Chunk(Megabyte(), 32<<10) {
		frames = append(frames, render(harness.OpBinary, message)...)
	}
	return append(frames, render(harness.OpClose, []byte{0x03, 0xe8})...)
}

// readMessages returns the payload of all messages up to a Close frame, or up to most bytes.
func readMessages(c *harness.WSConn, most int) (all []byte, err error) {
	for len(all) < most {
		first, p, err := c.RawFrame()
		if err != nil || first&0x0f == harness.OpClose {
			return all, err
		}
		if first&0x0f < harness.OpClose {
			all = append(all, p...)
		}
	}
	return all, nil
}

// A transfer begins to move the megabyte to a peer that reads at a pace. It returns the client's socket, and a function
// that has the peer read.
type transfer func(t *testing.T, e Entrance, pace ReadPace) (socket *net.TCPConn, read func() ([]byte, error))

func downloadStream(t *testing.T, e Entrance, pace ReadPace) (*net.TCPConn, func() ([]byte, error)) {
	c, socket := e.Dial(t, pace)
	chatter(t, c, []byte("."))
	return socket, func() ([]byte, error) { return io.ReadAll(c) }
}

// downloadMessages reads at most so many bytes.
func downloadMessages(most int) transfer {
	return func(t *testing.T, e Entrance, pace ReadPace) (*net.TCPConn, func() ([]byte, error)) {
		c, socket := e.Dial(t, pace)
		w := e.upgrade(t, c)
		chatter(t, c, harness.Frame(harness.OpPing, nil))
		return socket, func() ([]byte, error) { return readMessages(w, most) }
	}
}

func downloadEcho(t *testing.T, e Entrance, pace ReadPace) (*net.TCPConn, func() ([]byte, error)) {
	c, socket := e.Dial(t, pace)
	w := e.upgrade(t, c)
	go func() { _, _ = c.Write(framedMegabyte(harness.Frame)) }()
	return socket, func() ([]byte, error) { return readMessages(w, 2<<20) }
}

// downloadResponse asks for a file below the entrance.
func downloadResponse(file string) transfer {
	return func(t *testing.T, e Entrance, pace ReadPace) (*net.TCPConn, func() ([]byte, error)) {
		c, socket := e.Dial(t, pace)
		if _, err := fmt.Fprintf(c, "GET %s%s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n", e.Path, file, e.Addr); err != nil {
			t.Fatal(err)
		}
		return socket, func() ([]byte, error) { return ReadResponse(c, http.StatusOK) }
	}
}

// ReadResponse returns the body of a response that has the given status.
func ReadResponse(c net.Conn, status int) ([]byte, error) {
	res, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	if res.StatusCode != status {
		return nil, fmt.Errorf("status %s, want %d", res.Status, status)
	}
	return io.ReadAll(res.Body)
}

func downloadEvents(t *testing.T, e Entrance, pace ReadPace) (*net.TCPConn, func() ([]byte, error)) {
	socket, read := downloadResponse("")(t, e, pace)
	return socket, func() (all []byte, err error) {
		stream, err := read()
		for line := range bytes.Lines(stream) {
			if data, ok := bytes.CutPrefix(line, []byte("data:")); ok {
				all = append(all, bytes.TrimSpace(data)...)
			}
		}
		return all, err
	}
}

// A slowCase is one service and one peer of it that reads at a pace.
type slowCase struct {
	Entrance
	pace  ReadPace
	begin transfer
}

// A slowRig has services of every type that send the megabyte.
type slowRig struct {
	*tlsGatehouse
	feed  *backend.Station
	Cases []slowCase
}

// SendAndClose is a backend that sends p, ends its direction, and waits for the end of the other.
func SendAndClose(c net.Conn, p []byte) {
	defer c.Close()
	go func() {
		_, _ = c.Write(p)
		_ = c.(*net.TCPConn).CloseWrite()
	}()
	_, _ = io.Copy(io.Discard, c)
}

// NewSlowRig prepares a client of each service for each pace.
func NewSlowRig(t *testing.T, paces ...ReadPace) *slowRig {
	t.Helper()
	r := &slowRig{tlsGatehouse: NewTLSGatehouse(t)}
	r.feed = backend.NewStation(t, r.Behind)
	tcp := "tcp://" + harness.NewServer(t, r.Behind, func(c net.Conn) { SendAndClose(c, Megabyte()) }).Addr
	ws := "ws://" + harness.WSBackend(t, r.Behind, func(_ *http.Request, c *harness.WSConn) { SendAndClose(c.Conn, framedMegabyte(unmaskedFrame)) }).Addr + "/"
	web := "http://" + harness.NewServer(t, r.Behind, func(c net.Conn) {
		if _, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
			SendAndClose(c, fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s", len(Megabyte()), Megabyte()))
		}
	}).Addr + "/"
	r.File("megabyte.txt", string(Megabyte()))
	untilClose := downloadMessages(2 << 20)
	for _, s := range []struct {
		name, scheme, more string
		begin              transfer
	}{
		{"echo", "ws", harness.Elements("type", "echo"), downloadEcho},
		{"proxy from ws to tcp", "ws", Connecting("proxy", tcp), untilClose},
		{"proxy from ws to ws", "ws", Connecting("proxy", ws), untilClose},
		{"proxy from tcp to tcp", "tcp", Connecting("proxy", tcp), downloadStream},
		{"proxy from http to tcp", "http", Connecting("proxy", tcp), downloadResponse("")},
		{"proxy from sse to tcp", "sse", Connecting("proxy", tcp), downloadEvents},
		{"broadcast", "ws", Connecting("broadcast", "tcp://"+r.feed.Addr), downloadMessages(len(Megabyte()))},
		{"http.proxy", "http", Connecting("http.proxy", web), downloadResponse("")},
		{"directory", "http", harness.Elements("type", "directory") + harness.Props("directory", "file://"+r.Dir), downloadResponse("megabyte.txt")},
		{"ws by a pipe", "ws", r.ByPipe("megabyte", tcp), untilClose},
		{"ws by a tunnel", "ws", r.ByTunnel("proxy", "ws://office/ws", ws), untilClose},
		{"tcp by a tunnel", "tcp", r.ByTunnel("proxy", "tcp://office:1", tcp), downloadStream},
		{"http by a tunnel", "http", r.ByTunnel("http.proxy", "http://office/web/", web), downloadResponse("")},
		{"tcp by a socks tunnel", "tcp", r.BySocksTunnel("tcp://office:2", tcp), downloadStream},
	} {
		for _, e := range r.Offer(s.name, s.scheme, s.more) {
			for _, pace := range paces {
				r.Cases = append(r.Cases, slowCase{e, pace, s.begin})
			}
		}
	}
	return r
}

// AddSlowBackends adds clients that send the megabyte and close, to backends that read at a pace.
func (r *slowRig) AddSlowBackends(pace ReadPace) {
	for _, way := range [][2]string{{"ws", "tcp"}, {"ws", "ws"}, {"tcp", "tcp"}} {
		from, to := way[0], way[1]
		arrived := make(chan *harness.WSConn, 1)
		var back *harness.Server
		if to == "ws" {
			back = harness.WSBackend(r.T, r.Behind, func(_ *http.Request, c *harness.WSConn) { arrived <- c; <-r.T.Context().Done() })
		} else {
			back = harness.NewServer(r.T, r.Behind, func(c net.Conn) { arrived <- &harness.WSConn{Conn: c} })
		}
		raw, err := back.L.(*net.TCPListener).SyscallConn()
		if err != nil || pace.setBuffer("", "", raw) != nil {
			r.T.Fatal("cannot set the receive buffer of a backend")
		}
		e := r.Offer(fmt.Sprintf("%s backend of a %s client %s", to, from, harness.Itoa(len(r.Cases))), from, Connecting("proxy", to+"://"+back.Addr))[0]
		r.Cases = append(r.Cases, slowCase{e, pace, func(t *testing.T, e Entrance, pace ReadPace) (*net.TCPConn, func() ([]byte, error)) {
			c, socket := e.Dial(t, ReadPace{})
			upload := Megabyte()
			if from == "ws" {
				e.upgrade(t, c)
				upload = framedMegabyte(harness.Frame)
			}
			go SendAndClose(socket, upload)
			return socket, func() ([]byte, error) { return readAsBackend(t, arrived, pace) }
		}})
	}
}

// readAsBackend reads from the next connection that arrives, which is a WebSocket if it has a reader.
func readAsBackend(t *testing.T, arrived <-chan *harness.WSConn, pace ReadPace) ([]byte, error) {
	select {
	case c := <-arrived:
		paced := &pacedSocket{Conn: c.Conn, ReadPace: pace}
		if c.In == nil {
			chatter(t, c, []byte("."))
			return io.ReadAll(paced)
		}
		chatter(t, c, unmaskedFrame(harness.OpPing, nil))
		return readMessages(&harness.WSConn{Conn: paced, In: bufio.NewReader(paced)}, 2<<20)
	case <-time.After(harness.Patience):
		return nil, errors.New("the backend was not connected")
	}
}

// Run has all cases go on at the same time, and calls check for each in a subtest.
func (r *slowRig) Run(t *testing.T, check func(t *testing.T, pace ReadPace, socket *net.TCPConn, read func() ([]byte, error))) {
	r.feed.Heard(1)
	var begun, done sync.WaitGroup
	for _, c := range r.Cases {
		begun.Add(1)
		done.Go(func() { // t.Parallel would run only a few at a time
			hasBegun := sync.OnceFunc(begun.Done)
			defer hasBegun()
			t.Run(c.Name+", "+c.pace.Name, func(t *testing.T) {
				socket, read := c.begin(t, c.Entrance, c.pace)
				hasBegun()
				check(t, c.pace, socket, read)
			})
		})
	}
	begun.Wait()
	r.feed.Say(Megabyte())
	done.Wait()
}

// WantMegabyte is the check for a peer that reads.
func WantMegabyte(t *testing.T, _ ReadPace, _ *net.TCPConn, read func() ([]byte, error)) {
	if got, err := read(); err != nil || !bytes.Equal(got, Megabyte()) {
		t.Errorf("%sgot %d of %d bytes, or others: %v", integrity.MarkRead(err), len(got), len(Megabyte()), err)
	}
}

// IsReset reports whether a socket gets reset within that time. It reads nothing.
func IsReset(socket *net.TCPConn, within time.Duration) bool {
	raw, err := socket.SyscallConn()
	return err == nil && harness.Holds(within, func() (reset bool) {
		time.Sleep(time.Second / 10)
		_ = raw.Control(func(fd uintptr) {
			info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
			reset = err == nil && info.State == unix.BPF_TCP_CLOSE
		})
		return reset
	})
}

// SendTimeouts is the number of peers that the outer gateway has cut.
func (r *slowRig) SendTimeouts() int {
	for series, v := range r.Outer.Samples() {
		if strings.HasPrefix(series, "gateway_send_timeouts_total") {
			return int(v)
		}
	}
	return 0
}
