//go:build linux

package fleets

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
	"github.com/kzfast/kzfast/internal/testutil/sim/world"
)

// rejectedPrefix begins the messages of clients that the application does not want.
const rejectedPrefix = "rejected"

// A backend is a WebSocket server that repeats each message behind the name of the member that has brought it.
type backend struct {
	f        *fleet
	owner    *member // of a sidecar; nil if all members share the backend
	process  *kernel.Process
	listener net.Listener // nil while a sidecar is down
	conns    map[net.Conn]*member
}

func (f *fleet) startBackends() {
	var b *backend
	for _, m := range f.members {
		if f.Is("backend", "sidecar") {
			b = startBackend(f, m.host, m)
		} else if b == nil {
			b = startBackend(f, f.w.Host("app"), nil)
		}
		m.backend = b
	}
}

func startBackend(f *fleet, h *world.Host, owner *member) *backend {
	b := &backend{f: f, owner: owner, conns: make(map[net.Conn]*member)}
	b.process = h.Start("backend", nil)
	b.listen()
	return b
}

// listen opens the backend's port, unless it is open.
func (b *backend) listen() {
	if b.listener != nil {
		return
	}
	b.process.Do(func() {
		l, err := net.Listen("tcp4", fmt.Sprint(":", backendPort))
		if err != nil {
			panic(err)
		}
		b.listener = l
		go b.accept(l)
	})
}

func (b *backend) accept(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go b.serve(conn)
	}
}

func (b *backend) serve(conn net.Conn) {
	defer conn.Close()
	m := b.owner
	if m == nil {
		m = b.f.byAddr[conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()]
	}
	rw := buffered(conn)
	if status := b.errorStatus(rw, m); status != 0 {
		respondWithError(rw, status)
		return
	}
	if b.f.isPlainHTTP() {
		b.conns[conn] = m
		defer delete(b.conns, conn)
		serveDownload(rw, conn, m)
		return
	}
	if h, err := upgrade(rw); err == nil {
		b.f.recordHandshake(h, m)
		b.serveWebSocket(rw, conn, m)
	}
}

// errorStatus waits for the start of a request, and returns the status with which it fails, or 0.
func (b *backend) errorStatus(rw bufferedConn, m *member) int {
	start, _ := rw.Peek(len(pictureRequest)) // a connection that ends here fails in the next read too
	switch {
	case m.isDown:
		return http.StatusServiceUnavailable
	case string(start) == pictureRequest, m.isIll && b.f.isPlainHTTP() && b.f.Is("illness", "backend-fails"):
		return http.StatusInternalServerError
	}
	return 0
}

func respondWithError(rw bufferedConn, status int) {
	if _, err := http.ReadRequest(rw.Reader); err == nil {
		_, _ = fmt.Fprintf(rw, "HTTP/1.1 %d %s\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", status, http.StatusText(status))
	}
}

func (b *backend) serveWebSocket(rw bufferedConn, conn net.Conn, m *member) {
	if m.isIll && b.f.dropsAfter() > 0 {
		defer time.AfterFunc(b.f.dropsAfter(), func() { closeWithError(conn) }).Stop()
	}
	b.conns[conn] = m
	defer delete(b.conns, conn)
	for isFirst := true; !m.isIll || !b.f.Is("illness", "backend-fails"); isFirst = false {
		message, err := wsutil.ReadClientText(rw)
		if err != nil {
			return
		}
		isRejected := strings.HasPrefix(string(message), rejectedPrefix)
		if isFirst {
			m.admissions = append(m.admissions, admission{b.f.now(), isRejected})
		}
		if isRejected {
			b.f.recordRejection(m)
			break
		}
		if m.isIll && b.f.Is("illness", "monitored") && string(message) != monitorName {
			break
		}
		if _, err := conn.Write(ws.MustCompileFrame(ws.NewTextFrame([]byte(m.name + " " + string(message))))); err != nil {
			return
		}
	}
	closeWithError(conn)
	_, _ = io.Copy(io.Discard, conn)
}

// dismiss closes the WebSockets of m with 1011, or cuts its responses short.
func (b *backend) dismiss(m *member) {
	if b.f.isPlainHTTP() {
		b.drop(m)
	} else {
		b.each(m, closeWithError)
	}
}

// drop closes the connections of m without a word.
func (b *backend) drop(m *member) { b.each(m, func(conn net.Conn) { _ = conn.Close() }) }

// refuse drops the connections of m, and closes the port of a sidecar. A shared backend's port is closed by the filter.
func (b *backend) refuse(m *member) {
	b.drop(m)
	if b.owner != nil {
		b.process.Do(func() { _ = b.listener.Close() })
		b.listener = nil
	}
}

func (b *backend) each(m *member, f func(net.Conn)) {
	b.process.Do(func() {
		for conn, from := range b.conns {
			if from == m {
				f(conn)
			}
		}
	})
}

// closeWithError sends the close code 1011, and leaves the peer a second to respond.
func closeWithError(conn net.Conn) {
	_, _ = conn.Write(ws.CompiledCloseInternalServerError)
	conn.SetReadDeadline(time.Now().Add(time.Second))
}

// A bufferedConn saves system calls when frames are read in pieces.
type bufferedConn struct {
	*bufio.Reader
	io.Writer
}

func buffered(conn net.Conn) bufferedConn { return bufferedConn{bufio.NewReaderSize(conn, 512), conn} }
