package datagrams

import (
	"errors"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/checked"
	"github.com/kzfast/kzfast/internal/util/udp"
)

// One loop reads a socket, and the clients are spread over all loops. A client on the reading loop normally gets its
// datagram in the loop's read buffer. Any other datagram is copied to the [inbox] of its client's loop.
//
// Reading a datagram costs a fraction of forwarding it, and the kernel's buffer is often much smaller than our queues.
// So the loop forwards only the beginning of a burst at once, and moves the rest to the inbox.
const (
	// readsPerTurn is the number of datagrams that the loop reads before other sockets have their turn.
	readsPerTurn = 256
	// directPerTurn is how many of them it may forward at once.
	directPerTurn = 64
	// retryDelay is the pause after the kernel has failed to read or to watch the socket.
	retryDelay = 100 * time.Millisecond
)

// A reader is the part of a [Socket] that belongs to the loop which reads it.
type reader struct {
	loop      *engine.Loop
	watch     *engine.Watch // nil unless the socket is being read
	isWanted  bool          // Start has been called, and the socket is not held
	isWaiting bool          // for retryDelay to pass
	nextLoop  int           // the loop of the next client, counted from this one
	warned    time.Time     // when dropped datagrams were last logged
}

// Start begins to read the socket. Like Hold and Close, it is safe for any goroutine, and takes effect before any task
// that is posted to the loops afterwards.
func (d *Socket) Start() {
	d.reader.loop.Post(func() {
		d.reader.isWanted = true
		d.closeIfUnused()
		d.watch()
	})
}

// Hold leaves new datagrams in the kernel, and keeps the socket open, until resume is called. It also takes the socket
// out of the loop's poller: a new process inherits the poller, but gives the socket another descriptor.
func (d *Socket) Hold() (resume func()) {
	d.reader.loop.Post(d.unwatch)
	return d.Start
}

// Close closes the socket.
func (d *Socket) Close() {
	if !d.reader.loop.Post(d.close) {
		d.Conn.Close()
	}
}

func (d *Socket) close() {
	d.unwatch()
	d.Conn.Close()
}

func (d *Socket) watch() {
	r, fd := &d.reader, d.Conn.FD()
	if !r.isWanted || r.watch != nil || fd < 0 {
		return
	}
	var err error
	if r.watch, err = r.loop.WatchPort(fd, func() bool { return d.read(directPerTurn) }); err != nil {
		d.retryLater(err)
	}
}

func (d *Socket) unwatch() {
	r := &d.reader
	if r.watch != nil {
		r.watch.Stop()
	}
	r.watch, r.isWanted = nil, false
}

// read reads one turn's share of datagrams, of which it may forward the first direct at once. It reports whether more
// may be waiting.
func (d *Socket) read(direct int) (hasMore bool) {
	r := &d.reader
	if r.watch == nil {
		return false
	}
	buf := r.loop.Buffer()
	for i := range readsPerTurn {
		n, from, err := d.Conn.Receive(buf)
		switch {
		case errors.Is(err, syscall.EAGAIN):
			return false
		case err != nil:
			d.retryLater(err)
			return false
		case n > session.MaxDatagram: // Only IPv6 allows this size, and the next hop would get it in two pieces.
			d.Counts.dropped.Add(1)
		case from.Remote.IsValid():
			d.received(buf[:n], from, i < direct)
		}
		if checked.Enabled {
			checked.Fill(buf[:n])
		}
	}
	return true
}

// received passes a datagram to its client. That happens at once if mayForward is set, the client is on this loop, and
// none of its earlier datagrams is waiting.
func (d *Socket) received(data []byte, from udp.Flow, mayForward bool) {
	d.Counts.bytesIn.Add(uint64(len(data)))
	switch c := d.client(from); {
	case c == nil:
	case mayForward && c.w.Index == d.reader.loop.Index() && c.queued.Load() == 0:
		c.receive(data)
	case c.hasRoom(data):
		d.inboxes[c.w.Index].add(c, data)
	default:
		d.overflowed(c)
	}
}

// retryLater tries to read again after an error, which means that the kernel is short of memory.
func (d *Socket) retryLater(err error) {
	r := &d.reader
	if r.isWaiting {
		return
	}
	r.isWaiting = true
	if r.mayWarn() {
		d.Log.Warn("datagrams not read", "addr", d.Accept.String(), "err", err, "again", retryDelay.String())
	}
	d.Workers[r.loop.Index()].Loop.After(retryDelay, func() {
		r.isWaiting = false
		if d.watch(); r.watch != nil {
			r.watch.ReadLater()
		}
	})
}

// mayWarn reports true at most once a minute.
func (r *reader) mayWarn() bool {
	now := r.loop.Now()
	if now.Sub(r.warned) < time.Minute {
		return false
	}
	r.warned = now
	return true
}
