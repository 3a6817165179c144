//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/util/memory"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

var (
	// ErrHandshakeOverload ends a TLS conn whose handshake has waited too long for its turn.
	ErrHandshakeOverload = errors.New("engine: too many TLS handshakes are waiting")

	errAbandoned = fmt.Errorf("engine: the peer left before its TLS handshake started: %w", net.ErrClosed)
)

// queueTimeouts is how many times HandshakeOptions.Timeout a handshake may wait for its first slot.
const queueTimeouts = 2

// A handshake is the course of one conn from [Handshaker.Open] to the end of its TLS handshake:
//
//	awaiting the ClientHello ─▶ queued ─▶ running on a goroutine
//
// One that fails before it runs costs neither a goroutine nor any cryptography. Methods run on the conn's loop
// unless they say otherwise.
type handshake struct {
	h      *Handshaker
	t      *TLS
	loop   *Loop
	opened time.Time // by package runclock, as is queued

	queued time.Time // zero while it awaits the ClientHello
	entry  *pacing.WaitEntry[job]
	lane   lane
	ended  bool // without having run

	waited atomic.Int64 // in the queue, as a time.Duration; 0 until it runs
}

// receive queues a server's handshake once in, the bytes so far, holds the ClientHello.
func (s *handshake) receive(in []byte) {
	l, complete := classifyHello(in)
	if complete {
		s.enqueue(l)
	}
}

// awaitsHello reports whether receive is to be called.
func (s *handshake) awaitsHello() bool { return s.entry == nil && !s.ended }

func (s *handshake) enqueue(l lane) {
	s.queued, s.lane = runclock.Now(), l
	s.entry = s.h.slots.submit(s, l)
}

// remaining is how long the handshake may still take. The wait in the queue is not the peer's fault, and has a
// limit of its own.
func (s *handshake) remaining() time.Duration {
	timeout, waited := s.h.opts.Timeout, time.Duration(s.waited.Load())
	if s.entry != nil && waited == 0 {
		return min(queueTimeouts*timeout-runclock.Since(s.queued), timeout)
	}
	return timeout + waited - runclock.Since(s.opened)
}

// wasDelayed reports whether the handshake waits for its first slot, or has waited for long enough to move a timer.
func (s *handshake) wasDelayed() bool {
	waited := time.Duration(s.waited.Load())
	return s.entry != nil && waited == 0 || waited >= tick
}

// cancel ends the handshake with err if it is not running; a running one fails at its next read.
func (s *handshake) cancel(err error) {
	switch {
	case s.ended:
		return
	case s.entry == nil:
		if errors.Is(err, io.EOF) && len(s.t.lib.meet.in) > 0 {
			err = io.ErrUnexpectedEOF
		}
	case !s.h.slots.withdraw(s.entry, s.lane):
		return
	case errors.Is(err, ErrHandshakeTimeout):
		s.h.expired.Add(1)
		err = ErrHandshakeOverload
	case !s.h.opts.Client:
		s.h.abandoned.Add(1)
		err = errAbandoned
	}
	s.ended = true
	s.end(Shaken{Peer: s.t.lib.meet.remote, Err: err}, records{})
}

// mayStart implements [job], on any goroutine. Memory is not asked for connections to backends, whose clients
// are admitted already.
func (s *handshake) mayStart() bool {
	e := s.loop.engine
	return s.h.opts.Client || e.running.Load() < e.limits.handshakes.Load()
}

// start implements [job], on any goroutine.
func (s *handshake) start() {
	s.waited.Store(max(int64(runclock.Since(s.queued)), 1))
	s.loop.engine.running.Add(1)
	memory.Collector.CountHandshake()
	go s.run()
}

// run is the handshake's goroutine.
func (s *handshake) run() {
	if n, _ := s.h.slots.waiting(); n > 0 {
		s.loop.engine.setStorm()
		if !s.h.opts.Client { // otherwise an admitted client waits for it
			memory.Collector.AwaitCollection()
		}
	}
	s.letLoopsRun()
	growStack()
	m := s.t.lib
	err := m.shake()
	state := m.conn.ConnectionState()
	var r records
	if err == nil && s.h.takesOver(state) {
		r = newRecords(state.CipherSuite, &m.meet.secrets, s.h.opts.Client, m.meet.sent)
	}
	s.loop.engine.running.Add(-1)
	s.h.slots.finish()
	s.end(Shaken{Peer: m.meet.remote, Err: err, Version: state.Version, Resumed: state.DidResume}, r)
}

// letLoopsRun is called whenever the handshake gets a slot. The scheduler would keep the loops waiting behind many
// handshakes.
func (s *handshake) letLoopsRun() {
	if !s.loop.engine.giveWay() {
		runtime.Gosched() // for those that are not parked
	}
}

// growStack enlarges the stack in one step while there is nothing to copy. The key exchange would otherwise have it
// doubled several times, deep inside crypto/tls.
//
//go:noinline
func growStack() {
	var frame [16 << 10]byte
	runtime.KeepAlive(&frame)
}

// end reports the result and passes it to the conn, on any goroutine.
func (s *handshake) end(result Shaken, r records) {
	e := s.loop.engine
	defer e.helpers.Done()
	if s.h.opts.Ended != nil {
		result.Took = runclock.Since(s.opened)
		s.h.opts.Ended(result)
	}
	err := result.Err
	s.loop.Post(func() {
		s.t.shaken(err, r)
		if !s.h.opts.IsProbe {
			e.shaking.Add(-1)
		}
	})
}
