//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"time"

	"github.com/panjf2000/gnet/v2/pkg/socket"
)

// staggerFrom is the number of conns from which their keepalive probes are staggered.
const staggerFrom = 4096

// staggerProbes varies the keepalive time that new conns inherit from l's listeners, once a tick, between 65 and 115 %
// of Options.KeepAlive. Linux rounds timers of that length to seconds and runs those that coincide in one interrupt, so
// it would probe a whole burst of arrivals at once, each minute, and stall the processor for 3 µs a conn.
func (l *Loop) staggerProbes() {
	e := l.engine
	now, idle := e.now(), int(e.opts.KeepAlive/time.Second)
	if !inheritsKeepAlive || now == l.staggered || idle <= 0 || e.live.Load() < staggerFrom {
		return
	}
	l.staggered = now
	varied := idle*115/100 - int(now%uint32(idle/2+1))
	for fd := range l.acceptors {
		_ = socket.SetKeepAlive(fd, true, varied, max(idle/(2*keepAliveProbes), 1), keepAliveProbes) // a pipe has no probes
	}
}
