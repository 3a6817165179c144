//go:build linux

package restarts

import (
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/e2e/harness"
)

const (
	backendHost   = "backends.test" // of an upstream that is named
	healthPath    = "/health"
	sessionPath   = "/session"
	iconPath      = "/favicon.ico" // which is missing
	socketPath    = "/chat"
	sessionCookie = "sid"
	brokenQuery   = "broken" // makes a WebSocket handshake fail with 500
	// lostSessionHeader is in the response to a request whose session the backend does not have.
	lostSessionHeader = "Session-Lost"
)

// A backend is a server of the application. It has pages, sessions in memory and WebSockets on one port, and TCP clients
// on another. It greets each client with its name.
type backend struct {
	r         *run
	name, ip  string
	startedAt time.Time

	checksToFail atomic.Int32 // the next health checks
	checks       atomic.Int32 // that it has received
	fault        atomic.Pointer[fault]
	closesEarly  atomic.Bool                                                   // it accepts each WebSocket, and then closes it with 1011
	intercept    atomic.Pointer[func(http.ResponseWriter, *http.Request) bool] // see interceptWith

	workers *workers // nil if it serves any number of clients at once

	mu       sync.Mutex
	http     *http.Server // nil while it is stopped
	tcp      net.Listener
	sessions map[string]bool
	sockets  map[net.Conn]time.Time // when each was opened
}

// A fault makes a backend respond with status to a share of the WebSocket handshakes.
type fault struct{ status, percent int }

func (r *run) startBackends() {
	u := r.deployment.upstream
	var ips []string
	for i := range u.size() {
		ips = append(ips, r.ip(101+i))
		r.backends = append(r.backends, &backend{r: r, name: fmt.Sprint("backend-", i+1), ip: ips[i], sockets: make(map[net.Conn]time.Time)})
	}
	if u.isTLS {
		r.keystore, r.authority = harness.MakeCertificate(r.t, ips...)
	}
	if u.isSocketIO {
		r.startSocketIO()
		return
	}
	for _, b := range r.backends {
		r.t.Cleanup(b.stop)
		if u.hasStandby {
			b.workers = newWorkers(r)
		}
		if !u.startsLate {
			b.start()
		}
	}
}

// start has the backend listen, without any session. If the backends have a name, it joins that.
func (b *backend) start() {
	pages, tcp := b.listen(b.r.suite.ports.pages), b.listen(b.r.suite.ports.tcp)
	if b.r.keystore != "" {
		certificate, err := tls.LoadX509KeyPair(b.r.keystore, b.r.keystore)
		must(b.r.t, err)
		pages = tls.NewListener(pages, &tls.Config{Certificates: []tls.Certificate{certificate}})
	}
	server := &http.Server{Handler: b, ErrorLog: log.New(io.Discard, "", 0)}
	b.mu.Lock()
	b.http, b.tcp, b.sessions = server, tcp, make(map[string]bool)
	b.mu.Unlock()
	b.startedAt = time.Now()
	go server.Serve(pages)
	go b.serveTCP(tcp)
	if b.r.deployment.upstream.isNamed {
		b.r.publishBackends()
	}
}

// listen retries, since a process that another run is starting may still have a copy of the previous listener.
func (b *backend) listen(port int) (l net.Listener) {
	b.r.await("a free port", func() bool {
		l, _ = net.Listen("tcp4", hostPort(b.ip, port))
		return l != nil
	})
	return b.workers.limit(l)
}

func (r *run) publishBackends() {
	var ips []string
	for _, b := range r.backends {
		if b.http != nil {
			ips = append(ips, b.ip)
		}
	}
	r.zone.Set(backendHost, ips...)
}

// stop closes the ports, and then the WebSockets with 1012.
func (b *backend) stop() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.http == nil {
		return
	}
	b.tcp.Close()
	b.http.Close()
	b.http = nil
	const serviceRestart = 1012
	b.closeSockets(serviceRestart)
}

// closeSockets closes all WebSockets. The caller must hold b.mu.
func (b *backend) closeSockets(code ws.StatusCode) {
	for c := range b.sockets {
		closeSocket(c, code)
	}
}

func closeSocket(c net.Conn, code ws.StatusCode) {
	c.Write(ws.MustCompileFrame(ws.NewCloseFrame(ws.NewCloseFrameBody(code, ""))))
	c.Close()
}

// socketSources returns the address of the gateway of each open WebSocket, apart from those that a newcomer has just opened.
func (b *backend) socketSources() (ips []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for c, opened := range b.sockets {
		if time.Since(opened) > aftermath/2 {
			ips = append(ips, c.RemoteAddr().(*net.TCPAddr).IP.String())
		}
	}
	return ips
}

func (b *backend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if serve := b.intercept.Load(); serve != nil && (*serve)(w, r) {
		return
	}
	switch r.URL.Path {
	case socketPath:
		b.serveSocket(w, r)
		return
	case healthPath:
		b.checks.Add(1)
		if b.checksToFail.Add(-1) >= 0 {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else {
			b.checksToFail.Add(1)
		}
	case workPath:
		b.workers.work()
	case iconPath:
		w.WriteHeader(http.StatusNotFound)
	case sessionPath:
		b.continueSession(w.Header(), r)
	}
	io.WriteString(w, b.name)
}

// continueSession begins a new session unless the backend has that of the request.
func (b *backend) continueSession(response http.Header, r *http.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if cookie, err := r.Cookie(sessionCookie); err == nil {
		if b.sessions[cookie.Value] {
			return
		}
		response.Set(lostSessionHeader, "true")
	}
	id := rand.Text()
	b.sessions[id] = true
	response.Add("Set-Cookie", sessionCookie+"="+id+"; Path=/")
}

// serveSocket answers each message with the backend's name.
func (b *backend) serveSocket(w http.ResponseWriter, r *http.Request) {
	if f := b.fault.Load(); f != nil && mathrand.N(100) < f.percent {
		w.WriteHeader(f.status)
		return
	}
	if r.URL.RawQuery == brokenQuery {
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	if b.r.deployment.upstream.hasSocketSessions {
		b.continueSession(w.Header(), r)
	}
	c, _, _, err := ws.HTTPUpgrader{Header: w.Header()}.Upgrade(r, w)
	if c != nil {
		defer c.Close()
	}
	if err == nil && b.closesEarly.Load() {
		closeSocket(c, ws.StatusInternalServerError)
		return
	}
	if err != nil || !b.addSocket(c) {
		return
	}
	defer b.removeSocket(c)
	greeting := ws.MustCompileFrame(ws.NewTextFrame([]byte(b.name)))
	for err == nil {
		c.Write(greeting)
		_, err = wsutil.ReadClientText(c)
	}
}

func (b *backend) addSocket(c net.Conn) (isRunning bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.http != nil {
		b.sockets[c] = time.Now()
	}
	return b.http != nil
}

func (b *backend) removeSocket(c net.Conn) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.sockets, c)
}

// serveTCP answers the first byte of each client with the backend's name, and closes when the client does.
func (b *backend) serveTCP(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer c.Close()
			if _, err := c.Read(make([]byte, 1)); err == nil {
				b.workers.work()
				fmt.Fprintln(c, b.name)
				io.Copy(io.Discard, c)
			}
		}()
	}
}
