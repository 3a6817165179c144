//go:build linux

package e2e

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"crypto/x509"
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
)

// megabyte is what a slow reader is sent: random letters, which every protocol can carry.
var megabyte = sync.OnceValue(func() []byte {
	p := make([]byte, 1<<20)
	for i := range p {
		p[i] = 'a' + byte(rand.N(26))
	}
	return p
})

// A readPace says how a peer reads: at full speed, but for the bytes from one offset to another.
type readPace struct {
	name     string
	from, to int
	stall    time.Duration // once, at from
	rate     int           // bytes a second; 0: no limit
	buffer   int           // SO_RCVBUF; 0 leaves it to the kernel
}

func (p readPace) setBuffer(_, _ string, raw syscall.RawConn) error {
	if p.buffer == 0 {
		return nil
	}
	var err error
	return errors.Join(raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, p.buffer) }), err)
}

// A pacedSocket reads at a pace.
type pacedSocket struct {
	net.Conn
	readPace
	read int
}

func (c *pacedSocket) Read(p []byte) (int, error) {
	slow := c.read >= c.from && c.read < c.to && c.rate > 0
	if c.read >= c.from {
		time.Sleep(c.stall)
		c.stall = 0
	}
	if slow {
		p = p[:min(len(p), c.rate/4)]
	}
	_ = c.SetReadDeadline(deadline())
	n, err := c.Conn.Read(p)
	if c.read += n; slow {
		time.Sleep(time.Duration(n) * time.Second / time.Duration(c.rate))
	}
	return n, err
}

// A tlsGatehouse is a gatehouse whose outer gateway offers each service in plain text and over TLS.
type tlsGatehouse struct {
	*gatehouse
	secureAddr   string // of https and wss; the others are at the outer gateway's address
	tls          *tls.Config
	outerXML     string
	innerXML     string
	socksCrosses crossing // by tunnels that carry one client each
}

func newTLSGatehouse(t *testing.T) *tlsGatehouse {
	t.Helper()
	g := &tlsGatehouse{gatehouse: newGatehouse(t)}
	store, authority := makeCertificate(t, g.outer.ip)
	g.secureAddr, g.outerXML = g.newAddr(), g.pemStores(store, authority)
	g.tls = &tls.Config{ServerName: g.outer.ip, RootCAs: x509.NewCertPool()}
	g.tls.RootCAs.AppendCertsFromPEM(readFile(t, authority))
	g.socksCrosses = bySocks("socks://"+g.newAddr(), "")
	return g
}

// An entrance is where a client reaches a service.
type entrance struct {
	name, addr, path string
	tls              *tls.Config // nil for plain text
}

// offer adds a service to the outer gateway. more are its children but for name and accepts.
func (g *tlsGatehouse) offer(name, scheme, more string) []entrance {
	plain := entrance{name, g.outer.addr(), "/" + strings.ReplaceAll(name, " ", "-") + "/", nil}
	secure := entrance{name + " over TLS", g.secureAddr, plain.path, g.tls}
	if scheme == "tcp" {
		plain.addr, secure.addr, plain.path, secure.path = g.newAddr(), g.newAddr(), "", ""
	}
	secureScheme := map[string]string{"tcp": "ssl", "ws": "wss", "http": "https", "sse": "sse+ssl"}[scheme]
	g.outerXML += elements("service", elements("name", name, "accept", scheme+"://"+plain.addr+plain.path, "accept", secureScheme+"://"+secure.addr+secure.path)+more) + "\n"
	return []entrance{plain, secure}
}

// connecting are the children of a service that connects to uri.
func connecting(kind, uri string) string { return elements("connect", uri, "type", kind) }

// byPipe are those of a proxy that reaches back by a pipe of that name.
func (g *tlsGatehouse) byPipe(name, back string) string {
	g.outerXML += elements("service", elements("name", "pipe "+name, "accept", "pipe://"+name)+connecting("proxy", back))
	return connecting("proxy", "pipe://"+name)
}

// byTunnel are those of a service that reaches back by the inner gateway, which accepts name.
func (g *tlsGatehouse) byTunnel(kind, name, back string) string {
	g.innerXML += g.inside(kind, name, back)
	return connecting(kind, name) + connectOptions("kz:reverse", g.place)
}

// bySocksTunnel is byTunnel with the options of KAAZING Gateway.
func (g *tlsGatehouse) bySocksTunnel(name, back string) string {
	g.innerXML += g.socksCrosses.inward(name, back)
	return connecting("proxy", name) + elements("connect-options", g.socksCrosses(layerOf(name)))
}

// start runs both gateways with these children of kz:gateway.
func (g *tlsGatehouse) start(settings ...string) {
	g.t.Helper()
	block := elements("kz:gateway", elements("kz:loops", "2")+elements(settings...))
	g.up(g.outer, block+g.outerXML)
	g.up(g.inner, block+g.innerXML)
	names := strings.Count(g.innerXML, "<kz:reverse>")
	eventually(g.t, patience, func() bool { return strings.Count(g.outer.text(0), "name bound") >= names }, "not all names are bound")
}

// dial connects a client that reads at a pace, and also returns its socket.
func (e entrance) dial(t *testing.T, pace readPace) (c net.Conn, socket *net.TCPConn) {
	t.Helper()
	raw, err := (&net.Dialer{Timeout: patience, Control: pace.setBuffer}).Dial("tcp4", e.addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = raw.Close() })
	c = &pacedSocket{Conn: raw, readPace: pace}
	if e.tls != nil {
		secure := tls.Client(c, e.tls)
		if err := secure.Handshake(); err != nil {
			t.Fatal(err)
		}
		c = secure
	}
	return c, raw.(*net.TCPConn)
}

// upgrade opens a WebSocket on c.
func (e entrance) upgrade(t *testing.T, c net.Conn) *wsConn {
	t.Helper()
	w, err := open(func(string) (net.Conn, error) { return c, nil }, e.addr, "ws://"+e.addr+e.path)
	if err != nil {
		t.Fatal(err)
	}
	return w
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
	for message := range slices.Chunk(megabyte(), 32<<10) {
		frames = append(frames, render(opBinary, message)...)
	}
	return append(frames, render(opClose, []byte{0x03, 0xe8})...)
}

// readMessages returns the payload of all messages up to a Close frame, or up to most bytes.
func readMessages(c *wsConn, most int) (all []byte, err error) {
	for len(all) < most {
		first, p, err := c.rawFrame()
		if err != nil || first&0x0f == opClose {
			return all, err
		}
		if first&0x0f < opClose {
			all = append(all, p...)
		}
	}
	return all, nil
}

// A transfer begins to move the megabyte to a peer that reads at a pace. It returns the client's socket, and a function
// that has the peer read.
type transfer func(t *testing.T, e entrance, pace readPace) (socket *net.TCPConn, read func() ([]byte, error))

func downloadStream(t *testing.T, e entrance, pace readPace) (*net.TCPConn, func() ([]byte, error)) {
	c, socket := e.dial(t, pace)
	chatter(t, c, []byte("."))
	return socket, func() ([]byte, error) { return io.ReadAll(c) }
}

// downloadMessages reads at most so many bytes.
func downloadMessages(most int) transfer {
	return func(t *testing.T, e entrance, pace readPace) (*net.TCPConn, func() ([]byte, error)) {
		c, socket := e.dial(t, pace)
		w := e.upgrade(t, c)
		chatter(t, c, frame(opPing, nil))
		return socket, func() ([]byte, error) { return readMessages(w, most) }
	}
}

func downloadEcho(t *testing.T, e entrance, pace readPace) (*net.TCPConn, func() ([]byte, error)) {
	c, socket := e.dial(t, pace)
	w := e.upgrade(t, c)
	go func() { _, _ = c.Write(framedMegabyte(frame)) }()
	return socket, func() ([]byte, error) { return readMessages(w, 2<<20) }
}

// downloadResponse asks for a file below the entrance.
func downloadResponse(file string) transfer {
	return func(t *testing.T, e entrance, pace readPace) (*net.TCPConn, func() ([]byte, error)) {
		c, socket := e.dial(t, pace)
		if _, err := fmt.Fprintf(c, "GET %s%s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n", e.path, file, e.addr); err != nil {
			t.Fatal(err)
		}
		return socket, func() ([]byte, error) { return readResponse(c, http.StatusOK) }
	}
}

// readResponse returns the body of a response that has the given status.
func readResponse(c net.Conn, status int) ([]byte, error) {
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

func downloadEvents(t *testing.T, e entrance, pace readPace) (*net.TCPConn, func() ([]byte, error)) {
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
	entrance
	pace  readPace
	begin transfer
}

// A slowRig has services of every type that send the megabyte.
type slowRig struct {
	*tlsGatehouse
	feed  *station
	cases []slowCase
}

// sendAndClose is a backend that sends p, ends its direction, and waits for the end of the other.
func sendAndClose(c net.Conn, p []byte) {
	defer c.Close()
	go func() {
		_, _ = c.Write(p)
		_ = c.(*net.TCPConn).CloseWrite()
	}()
	_, _ = io.Copy(io.Discard, c)
}

// newSlowRig prepares a client of each service for each pace.
func newSlowRig(t *testing.T, paces ...readPace) *slowRig {
	t.Helper()
	r := &slowRig{tlsGatehouse: newTLSGatehouse(t)}
	r.feed = newStation(t, r.behind)
	tcp := "tcp://" + newServer(t, r.behind, func(c net.Conn) { sendAndClose(c, megabyte()) }).addr
	ws := "ws://" + wsBackend(t, r.behind, func(_ *http.Request, c *wsConn) { sendAndClose(c.Conn, framedMegabyte(unmaskedFrame)) }).addr + "/"
	web := "http://" + newServer(t, r.behind, func(c net.Conn) {
		if _, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
			sendAndClose(c, fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s", len(megabyte()), megabyte()))
		}
	}).addr + "/"
	r.file("megabyte.txt", string(megabyte()))
	untilClose := downloadMessages(2 << 20)
	for _, s := range []struct {
		name, scheme, more string
		begin              transfer
	}{
		{"echo", "ws", elements("type", "echo"), downloadEcho},
		{"proxy from ws to tcp", "ws", connecting("proxy", tcp), untilClose},
		{"proxy from ws to ws", "ws", connecting("proxy", ws), untilClose},
		{"proxy from tcp to tcp", "tcp", connecting("proxy", tcp), downloadStream},
		{"proxy from http to tcp", "http", connecting("proxy", tcp), downloadResponse("")},
		{"proxy from sse to tcp", "sse", connecting("proxy", tcp), downloadEvents},
		{"broadcast", "ws", connecting("broadcast", "tcp://"+r.feed.addr), downloadMessages(len(megabyte()))},
		{"http.proxy", "http", connecting("http.proxy", web), downloadResponse("")},
		{"directory", "http", elements("type", "directory") + props("directory", "file://"+r.dir), downloadResponse("megabyte.txt")},
		{"ws by a pipe", "ws", r.byPipe("megabyte", tcp), untilClose},
		{"ws by a tunnel", "ws", r.byTunnel("proxy", "ws://office/ws", ws), untilClose},
		{"tcp by a tunnel", "tcp", r.byTunnel("proxy", "tcp://office:1", tcp), downloadStream},
		{"http by a tunnel", "http", r.byTunnel("http.proxy", "http://office/web/", web), downloadResponse("")},
		{"tcp by a socks tunnel", "tcp", r.bySocksTunnel("tcp://office:2", tcp), downloadStream},
	} {
		for _, e := range r.offer(s.name, s.scheme, s.more) {
			for _, pace := range paces {
				r.cases = append(r.cases, slowCase{e, pace, s.begin})
			}
		}
	}
	return r
}

// addSlowBackends adds clients that send the megabyte and close, to backends that read at a pace.
func (r *slowRig) addSlowBackends(pace readPace) {
	for _, way := range [][2]string{{"ws", "tcp"}, {"ws", "ws"}, {"tcp", "tcp"}} {
		from, to := way[0], way[1]
		arrived := make(chan *wsConn, 1)
		var back *server
		if to == "ws" {
			back = wsBackend(r.t, r.behind, func(_ *http.Request, c *wsConn) { arrived <- c; <-r.t.Context().Done() })
		} else {
			back = newServer(r.t, r.behind, func(c net.Conn) { arrived <- &wsConn{Conn: c} })
		}
		raw, err := back.l.(*net.TCPListener).SyscallConn()
		if err != nil || pace.setBuffer("", "", raw) != nil {
			r.t.Fatal("cannot set the receive buffer of a backend")
		}
		e := r.offer(fmt.Sprintf("%s backend of a %s client %s", to, from, itoa(len(r.cases))), from, connecting("proxy", to+"://"+back.addr))[0]
		r.cases = append(r.cases, slowCase{e, pace, func(t *testing.T, e entrance, pace readPace) (*net.TCPConn, func() ([]byte, error)) {
			c, socket := e.dial(t, readPace{})
			upload := megabyte()
			if from == "ws" {
				e.upgrade(t, c)
				upload = framedMegabyte(frame)
			}
			go sendAndClose(socket, upload)
			return socket, func() ([]byte, error) { return readAsBackend(t, arrived, pace) }
		}})
	}
}

// readAsBackend reads from the next connection that arrives, which is a WebSocket if it has a reader.
func readAsBackend(t *testing.T, arrived <-chan *wsConn, pace readPace) ([]byte, error) {
	select {
	case c := <-arrived:
		paced := &pacedSocket{Conn: c.Conn, readPace: pace}
		if c.in == nil {
			chatter(t, c, []byte("."))
			return io.ReadAll(paced)
		}
		chatter(t, c, unmaskedFrame(opPing, nil))
		return readMessages(&wsConn{Conn: paced, in: bufio.NewReader(paced)}, 2<<20)
	case <-time.After(patience):
		return nil, errors.New("the backend was not connected")
	}
}

// run has all cases go on at the same time, and calls check for each in a subtest.
func (r *slowRig) run(t *testing.T, check func(t *testing.T, pace readPace, socket *net.TCPConn, read func() ([]byte, error))) {
	r.feed.heard(1)
	var begun, done sync.WaitGroup
	for _, c := range r.cases {
		begun.Add(1)
		done.Go(func() { // t.Parallel would run only a few at a time
			hasBegun := sync.OnceFunc(begun.Done)
			defer hasBegun()
			t.Run(c.name+", "+c.pace.name, func(t *testing.T) {
				socket, read := c.begin(t, c.entrance, c.pace)
				hasBegun()
				check(t, c.pace, socket, read)
			})
		})
	}
	begun.Wait()
	r.feed.say(megabyte())
	done.Wait()
}

// wantMegabyte is the check for a peer that reads.
func wantMegabyte(t *testing.T, _ readPace, _ *net.TCPConn, read func() ([]byte, error)) {
	if got, err := read(); err != nil || !bytes.Equal(got, megabyte()) {
		t.Errorf("got %d of %d bytes, or others: %v", len(got), len(megabyte()), err)
	}
}

// isReset reports whether a socket gets reset within that time. It reads nothing.
func isReset(socket *net.TCPConn, within time.Duration) bool {
	raw, err := socket.SyscallConn()
	return err == nil && holds(within, func() (reset bool) {
		time.Sleep(time.Second / 10)
		_ = raw.Control(func(fd uintptr) {
			info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
			reset = err == nil && info.State == unix.BPF_TCP_CLOSE
		})
		return reset
	})
}
