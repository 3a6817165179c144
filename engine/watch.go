//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

// Watch has ready called on the loop when something has come to fd, a socket of another kind
// that does not block. ready must read until there is nothing left: only what comes later is
// told again. fd counts as a conn until [Loop.Unwatch]. Loop only.
func (l *Loop) Watch(fd int, ready func()) error {
	if err := l.watchListener(fd); err != nil {
		return err
	}
	l.watched[fd] = ready
	l.engine.live.Add(1)
	l.engine.checkLimits()
	return nil
}

// Unwatch undoes Watch, before fd is closed. Loop only.
func (l *Loop) Unwatch(fd int) {
	if l.watched[fd] != nil {
		delete(l.watched, fd)
		l.engine.live.Add(-1)
		l.unwatchListener(fd)
	}
}

// Buffer is memory to read into that all who run on the loop share. Loop only, and not while
// Data is being handled.
func (l *Loop) Buffer() []byte { return l.buf }
