//go:build darwin || dragonfly || freebsd || linux || openbsd

// Package engine owns sockets and event loops: bytes in, bytes out, timers and
// back-pressure.
//
// It knows nothing of HTTP or WebSocket, never blocks a loop, never starts a
// goroutine per connection, and never lets one connection's fault reach another.
//
//	 accept4 ──▶ Open ──▶ Handler            Post ──▶ tasks ─┐
//	    ▲                  ▲   │ Write, Send                 ▼
//	┌───┴──────────────────┴───▼─────────────────────────────────┐
//	│ Loop: one goroutine, one poller, one read buffer, one wheel │
//	└───┬──────────────────────────────────────────────┬─────────┘
//	 epoll/kqueue events                      one write per conn and turn
//
// # Turns
//
// A loop works in turns: one readiness event, or all tasks posted since the
// last wake-up, or one tick of the wheel. During a turn handlers run and
// [Conn.Write] only gathers. When the turn ends the loop settles every conn that
// was touched: gathered bytes leave in one system call, read and write interest
// is brought in line, [Handler.Drained] and [Handler.Closed] are delivered.
// So no method of Conn ever calls back into its caller.
//
// A typical handler answers in the buffer it was lent with [Conn.Send], sets its
// inactivity timer anew with [Conn.SetTimeout], pauses its conn while Congested is true, and resumes
// it in Drained: see the example.
//
// # Sleep
//
// A loop sleeps until an event comes or its next timer is due. On Linux it does so in Go's
// netpoller while the engine is calm, and in gnet's Polling while it is busy: see calm.go.
//
// # Life of a conn
//
//	accepted ─┐                     ┌─ Close ─▶ flushing ─▶ FIN sent ─▶ peer's FIN or deadline ─┐
//	          ├─▶ open ◀─▶ paused ──┼─ Abort, error, limit, panic ──────── RST ──────────────────┼─▶ Closed
//	dialled ──┘   (connecting)      └─ Move ──▶ open on another loop            peer's FIN ─▶ EOF ┘
//
// # Back-pressure
//
// What the kernel does not take is queued in pooled chunks and counted in bytes,
// per conn and for the engine. Above HighWater [Conn.Congested] reports true, and once the
// queue has fallen to LowWater Drained is called. A conn whose queue would pass its
// limit, or the engine's MaxPending, is reset. [Conn.Pause] removes read interest, so
// that the peer's window closes and memory stays flat.
//
// # Zero copy
//
// On Linux, [Conn.SendFile] and [Conn.SpliceFrom] move bytes inside the kernel. They send
// what the socket has room for, and report a full socket by Congested although nothing is queued.
//
// # Send timeout
//
// A loop tracks the conns that have queued output or are closing, and sweeps them about
// once a second. A peer that acknowledges any byte makes progress, and is waited for
// however long it takes; one that makes none for SendTimeout is reset. A closing conn
// keeps its socket until the peer has acknowledged everything, and then lingers.
//
// # File descriptors
//
// A Conn is never reused. The table from fd to Conn is cleared before an fd is
// closed, but epoll may already have reported an event for it, which then reaches
// the next conn with that fd. This does no harm: every path acts on what its system
// call returns, never on the event alone.
//
// # Conns without a socket
//
// A [Carrier], such as a tunnel, can take the place of the kernel. Its conns have queues, timers and TLS as all others,
// and go on in a new process. One that is moved gets a socket then.
//
// # TLS
//
// [Handshaker.Open] puts a [TLS] between conn and handler. To the conn it is a
// Handler; to the handler it has the methods of a Conn, so that the handler need
// not know which of the two it has. Only handshakes run on goroutines, which end with
// them; HandshakeOptions.Max of them compute at once. The others wait without a goroutine, and
// under overload the newest starts first. A handshake gives way to loops that have events: see giveway_linux.go.
//
//	            ┌─ AEAD ciphers: records ─ secrets, counters; keys while busy
//	crypto/tls ─┤
//	(handshake) └─ other ciphers: crypto/tls over memory, on the loop
//
// # Goroutines
//
// One per loop, one memory watcher per engine, one per TLS handshake.
// Stop waits for all of them.
//
// # Platforms
//
// Events are edge-triggered, and a read that does not fill the buffer has emptied
// the socket unless the event told of a FIN. On Linux a paused conn with nothing to
// write is out of the epoll set, and is reported again when it comes back. gnet's
// kqueue poller cannot drop a read filter (its Delete does nothing): on the BSDs
// and macOS events on a paused conn are ignored, and Resume reads without waiting
// for one. All loops share one listening socket there. The build tags poll_opt and
// gc_opt of gnet are not supported.
package engine
