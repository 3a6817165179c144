//go:build linux

package backends

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
	"github.com/kzfast/kzfast/internal/testutil/sim/world"
)

const (
	shortListenQueue = 4
	// serialReadTimeout is how long a connection that sends nothing can hold up a serial backend.
	serialReadTimeout = 2 * time.Second
)

// A backend is one replica of the application. Like most servers, it finishes its work for a client that has left.
//
// A serial backend accepts a connection only when it is done with the previous one, so its clients wait in the listen queue.
// A pooled backend accepts all connections, which then wait for a worker.
type backend struct {
	*trial
	index   int
	host    *world.Host
	process *kernel.Process
	freeAt  []time.Time // when each worker has done all that is queued for it
	isIll   bool

	lastTurn    time.Time // see noteTurn
	missedTurns int
	served      int // clients after the traffic
	admitted    int // those of them that are long-lived; see checkSpread

	probeDelay  time.Duration // before it responds to a probe
	isUnready   bool          // it fails its probes, but would serve clients
	isKnownDown bool          // the gateway has seen it fail its check, and it has not passed enough probes since
	passed      int           // the probes that it has passed in a row
	blips       int           // how many of its next probes it fails

	isDraining  bool      // from the command to drain it until just after the command that ends that
	drainedAt   time.Time // when the gateway has confirmed the drain; zero from the command that ends it
	undrainedAt time.Time // when its latest drain has ended
	isDeploying bool      // from its stop for a deploy until the clients of that outage have left
}

func (r *trial) startBackends() {
	var hosts []*world.Host
	for i := range r.replicas() {
		b := r.startBackend(i)
		r.backends, hosts = append(r.backends, b), append(hosts, b.host)
	}
	r.w.SetName(poolName, hosts...)
	if r.Is("pool", "backup") {
		r.backup = r.startBackend(r.replicas())
	}
}

func (r *trial) startBackend(index int) *backend {
	b := &backend{trial: r, index: index, host: r.w.Host(backendName(index))}
	if r.Is("listen-queue", "short") {
		b.host.MaxBacklog = shortListenQueue
	}
	b.start()
	return b
}

func (b *backend) start() {
	b.freeAt = make([]time.Time, b.workers())
	var config *tls.Config
	if b.Is("option", "tls") {
		certificate, err := tls.LoadX509KeyPair(b.w.Certificate(time.Time{}, b.hostName()))
		must(err)
		config = &tls.Config{Certificates: []tls.Certificate{certificate}, CurvePreferences: []tls.CurveID{tls.X25519}}
	}
	b.process = b.host.Start(backendName(b.index), func() { b.listen(config) })
}

// fallIll plays the illness, and returns when it is over. Redirects and short idle timeouts are permanent instead.
func (b *backend) fallIll() {
	if !b.Is("illness", "freezes", "restarts", "fails-fast", "resets") {
		return
	}
	b.w.Notef("%s %s", backendName(b.index), b.Get("illness"))
	switch b.Get("illness") {
	case "freezes":
		b.process.Pause()
		defer b.process.Resume()
	case "restarts":
		b.process.Kill()
		defer b.start()
	}
	b.isIll = true
	time.Sleep(illnessTime)
	b.isIll = false
	b.w.Notef("%s has recovered", backendName(b.index))
}

// suffers reports whether b has that illness for an attempt that began at the given time. An attempt that is held back
// does not meet an illness that began later, or its run would be unlucky beside the control.
func (b *backend) suffers(illness string, attemptAt time.Time) bool {
	since := attemptAt.Sub(b.began) - b.illnessAt
	return b.index == 0 && b.Is("illness", illness) && since >= 0 && since < illnessTime
}

// refuses reports whether b fails fast for m. It refuses nobody after its recovery, which would mark a healthy backend down.
func (b *backend) refuses(m marker) bool {
	r := &b.results[m.id]
	isAffected := b.suffers("fails-fast", r.attemptAt)
	r.wasRefused, r.wasSpared = isAffected && b.isIll, isAffected && !b.isIll
	if r.wasRefused && !b.isHomeOf(m) {
		b.noteTurn(time.Now())
	}
	return r.wasRefused
}

func (b *backend) listen(config *tls.Config) {
	l, err := net.Listen("tcp", b.host.Addr.String()+backendPort)
	must(err)
	for {
		socket, err := l.Accept()
		must(err)
		c, done := &serverConn{backend: b, socket: socket.(*net.TCPConn), conn: socket}, make(chan struct{})
		if config != nil {
			c.conn = tls.Server(socket, config)
		}
		c.in, c.acceptNext = bufio.NewReaderSize(c.conn, 1024), sync.OnceFunc(func() { close(done) })
		go c.serve()
		if b.isSerial() {
			<-done
		}
	}
}

func (b *backend) isSerial() bool { return b.Is("workers", "serial") && !b.isOver }

// work waits for a worker, and for the time that the worker needs.
func (b *backend) work(m marker) {
	b.checkNotDown(m)
	b.checkBackup(m)
	if m.isHeld {
		b.hold(m.client)
	}
	if b.isOver {
		if b.served++; m.protocol == webSocket || m.protocol == tcp {
			b.admitted++
		}
		b.busyUntil = max(b.busyUntil, time.Since(b.began))
		return
	}
	if !b.isHomeOf(m) {
		b.noteTurn(b.results[m.id].attemptAt)
	}
	b.checkSticky(m)
	b.checkNotDrained(m)
	b.results[m.id].noteReceived(m.attempt, b)
	b.results[m.id].isDiverted = b.relievesPrimary()
	start, worker := time.Now(), 0
	for i, at := range b.freeAt {
		if at.Before(b.freeAt[worker]) {
			worker = i
		}
	}
	if len(b.freeAt) > 0 && b.freeAt[worker].After(start) {
		start = b.freeAt[worker]
	}
	latency := b.latency(m.client, m.attempt, start.Sub(b.began))
	if len(b.freeAt) > 0 {
		b.freeAt[worker] = start.Add(latency)
	}
	b.busyUntil = max(b.busyUntil, start.Add(latency).Sub(b.began))
	time.Sleep(time.Until(start.Add(latency)))
	b.results[m.id].isAnsweredByFirst = b.index == 0
}

// relievesPrimary reports whether b is a standby for which there is no need at present: the primary works, and has no limit
// that sends clients on.
func (b *backend) relievesPrimary() bool {
	return b.index > 0 && b.Is("replicas", "in-order") && !b.Is("limit", "maximum", "rate") && !b.backends[0].isIll
}

// A serverConn is a connection at a backend.
type serverConn struct {
	*backend
	socket     *net.TCPConn
	conn       net.Conn // the socket, or TLS on it
	in         *bufio.Reader
	acceptNext func() // lets a serial backend go on
}

func (c *serverConn) serve() {
	defer c.acceptNext()
	defer c.conn.Close()
	if c.isSerial() {
		c.conn.SetReadDeadline(time.Now().Add(serialReadTimeout))
	}
	if c.Is("client", "tcp") {
		c.serveStream()
		return
	}
	for c.serveRequest() {
		c.conn.SetReadDeadline(time.Now().Add(c.idleTimeout()))
	}
}

// serveStream serves a TCP client, which sends its marker and its request.
func (c *serverConn) serveStream() {
	text := make([]byte, markerBytes)
	if _, err := io.ReadFull(c.in, text); err != nil {
		return
	}
	m, ok := parseMarker(string(text), c.clients)
	if !ok {
		c.w.Failf("foreign-bytes", "a stream begins with %q", text)
		return
	}
	if c.refuses(m) {
		return
	}
	c.conn.SetReadDeadline(time.Time{})
	c.countDelivery(m)
	got, err := readBytes(c.in, m.requestBytes)
	if c.checkBytes(m, "the request", got, m.request(), err); err != nil {
		return
	}
	c.work(m)
	c.acceptNext()
	if c.respond(m, m.response()) && m.quirk != writesStalled {
		_, _ = c.in.WriteTo(io.Discard)
	}
}

// respond sends a response, or only a part of it if the backend resets connections. It reports whether all was sent.
func (c *serverConn) respond(m marker, response []byte) bool {
	fate := (m.id + m.id/3) % 3 // the id alone would be in step with a round robin over three backends
	if c.suffers("resets", c.results[m.id].attemptAt) && fate != 0 {
		_, _ = c.conn.Write(response[:len(response)/2*(fate-1)])
		reset(c.socket)
		return false
	}
	if m.quirk == writesStalled {
		c.conn.SetWriteDeadline(time.Now().Add(stallTime / 2))
		defer c.conn.SetWriteDeadline(time.Time{})
	}
	_, err := c.conn.Write(response)
	return err == nil
}

// countDelivery is for what the gateway must never send twice.
func (c *serverConn) countDelivery(m marker) {
	if c.delivered[m] {
		c.w.Failf("duplicate", "the request of %v has reached a backend twice", m)
	}
	c.delivered[m] = true
}

// readBytes reads n bytes, or returns those that came before an error.
func readBytes(r io.Reader, n int) ([]byte, error) {
	b := make([]byte, n)
	n, err := io.ReadFull(r, b)
	return b[:n], err
}

func reset(socket *net.TCPConn) {
	_ = socket.SetLinger(0)
	socket.Close()
}

// must is for errors that only a mistake in the scenario can cause.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
