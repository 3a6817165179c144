//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

// A Watch has a loop read a socket that is no [Conn], such as a UDP socket. It belongs to that loop.
type Watch struct {
	loop      *Loop
	fd        int
	read      func() (hasMore bool)
	conns     int64 // what the socket adds to the number of conns
	isPosted  bool
	isStopped bool
}

// Watch calls read on the loop when input arrives at fd, a socket that does not block. read should take one turn's share
// of the input, and report whether there may be more. It is then called again, after the other sockets have had their
// turn. fd counts as a conn until [Watch.Stop]. Loop only.
func (l *Loop) Watch(fd int, read func() (hasMore bool)) (*Watch, error) {
	return (&Watch{loop: l, fd: fd, read: read, conns: 1}).start()
}

// WatchPort is [Loop.Watch] for a socket that many clients share. Like a listener, it does not count as a conn.
func (l *Loop) WatchPort(fd int, read func() (hasMore bool)) (*Watch, error) {
	return (&Watch{loop: l, fd: fd, read: read}).start()
}

func (w *Watch) start() (*Watch, error) {
	l := w.loop
	if err := l.watchListener(w.fd); err != nil {
		return nil, err
	}
	l.watched[w.fd] = w
	l.engine.live.Add(w.conns)
	l.engine.checkLimits()
	return w, nil
}

// ready gives the socket a turn, unless one is posted. So a flood gets one turn for each poll, however many events it
// causes.
func (w *Watch) ready() {
	if w.isPosted || w.isStopped {
		return
	}
	hasMore := true // also after a panic, because the poller reports waiting input only once
	defer func() {
		if hasMore {
			w.ReadLater()
		}
	}()
	hasMore = w.read()
}

// ReadLater gives the socket a turn without new input, as when its reader ends a pause.
func (w *Watch) ReadLater() {
	if w.isPosted {
		return
	}
	w.isPosted = true
	w.loop.Post(func() {
		w.isPosted = false
		w.ready()
	})
}

// Stop ends the watch. Call it before the socket is closed.
func (w *Watch) Stop() {
	if w.isStopped {
		return
	}
	w.isStopped = true
	delete(w.loop.watched, w.fd)
	w.loop.engine.live.Add(-w.conns)
	w.loop.unwatchListener(w.fd)
}

// Buffer is memory to read into that all who run on the loop share. Loop only, and not while
// Data is being handled.
func (l *Loop) Buffer() []byte { return l.buf }
