//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"net/netip"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/util/memory"
)

// Options sets up an [Engine]. The zero value works.
type Options struct {
	// Loops is the number of event loops; 0 means runtime.GOMAXPROCS(0).
	Loops int
	// ReadBuffer is the size in bytes of each loop's shared read buffer, the
	// most that one Data call can carry; 0 means 64 KiB.
	ReadBuffer int
	// HighWater is the number of queued bytes above which [Conn.Congested] reports
	// true; 0 means 64 KiB.
	HighWater int
	// LowWater is the number of queued bytes at which [Handler.Drained] is
	// called after Congested was true; 0 means half of HighWater.
	LowWater int
	// Limit is the number of queued bytes above which a conn is reset with
	// [ErrSlowConsumer]; 0 means 16 MiB.
	Limit int
	// MaxPending bounds the queued bytes of all conns together; the conn whose
	// write would pass it is reset with [ErrMaxPending]. 0 means a quarter of
	// the memory budget (see package memory), as that changes. The
	// bound is lower while memory is nearly exhausted.
	MaxPending int64
	// KernelBuffer is the memory in bytes that the kernel may use for what it has
	// received for one conn until it is read; an eighth of it may wait unsent, or all of it
	// after SendFile and SpliceFrom (Linux only). About half of it is payload, which is
	// what a peer sends per round trip at most.
	// 1 MiB allows 5 MB/s over a path of 100 ms. 0 leaves it to the kernel,
	// and a net.core.rmem_max below half of it leaves the receiving side to the kernel.
	KernelBuffer int
	// MaxConns is the number of conns that may stay open.
	// Above it [Engine.Full] reports true. 0 means 80 % of
	// RLIMIT_NOFILE. Whatever the number, the engine is also full when four fifths
	// of the process's memory limit are in use; see [Engine.Memory].
	MaxConns int
	// Spare is the number of conns accepted beyond MaxConns, so that clients can be
	// answered, and sent elsewhere, when there is no room for them to stay; further
	// ones are refused. 0 means a sixteenth of MaxConns, negative none.
	Spare int
	// Backlog is the length of the listen queue; 0 means the kernel's somaxconn.
	Backlog int
	// SendTimeout is how long a peer may receive nothing while output is queued for
	// it or its conn is closing; then the conn is reset with [ErrSendTimeout]. 0 means practically never.
	SendTimeout time.Duration
	// OnSendTimeout, unless nil, is called on a loop for each such peer.
	OnSendTimeout func(peer netip.AddrPort)
	// OnSlowDial, unless nil, is called on a loop for a dial that is not established after SlowDial, also if it has failed.
	OnSlowDial func(addr netip.AddrPort)
	SlowDial   time.Duration
	// Silence, unless nil, is told of servers that acknowledge nothing (Linux only).
	Silence SilencePolicy
	// CloseTimeout is how long [Conn.Close] waits for the FIN of a silent peer that has
	// received everything; 0 means 5 s. A peer that has been slow gets SendTimeout.
	CloseTimeout time.Duration
	// LingerTime bounds that wait for a peer that keeps sending; 0 means 30 s.
	LingerTime time.Duration
	// StallTimeout is how long the peer may leave sent bytes unacknowledged or
	// its window shut before the kernel drops the connection (TCP_USER_TIMEOUT,
	// Linux only); negative leaves it to the kernel's retries. An idle connection whose last
	// probe is unanswered then ends as well: 0 means half as long again as KeepAlive, so that
	// several have to be lost, and at least a little more than SendTimeout.
	StallTimeout time.Duration
	// KeepAlive is the idle time before the kernel probes the peer, a sixth of it
	// being the interval of 3 probes; 0 means 60 s, negative turns probes off.
	KeepAlive time.Duration
	// Sends says how loops send their output; empty means the environment variable KZFAST_SENDS, or else [SendAuto].
	Sends SendMode
	// Logger receives the engine's few log lines; nil means slog.Default().
	Logger *slog.Logger

	receive    int                                     // bytes of receive buffer to ask for; 0 leaves it to the kernel
	readMemory func(sockets int) (memory.Usage, error) // nil reads the limits of the process
}

const (
	defaultReadBuffer = 65 << 10 // 64 KiB is a common size of a message, which then takes one read with its framing
	defaultHighWater  = 64 << 10
	defaultLimit      = 16 << 20
	keepAliveProbes   = 3

	// longestSendTimeout keeps StallTimeout within the kernel's 31 bits of milliseconds.
	longestSendTimeout = 20 * 24 * time.Hour
)

func (o Options) withDefaults() (Options, error) {
	for _, v := range []struct {
		name string
		n    int64
	}{
		{"Loops", int64(o.Loops)}, {"ReadBuffer", int64(o.ReadBuffer)}, {"HighWater", int64(o.HighWater)},
		{"LowWater", int64(o.LowWater)}, {"Limit", int64(o.Limit)}, {"MaxPending", o.MaxPending},
		{"MaxConns", int64(o.MaxConns)}, {"Backlog", int64(o.Backlog)}, {"CloseTimeout", int64(o.CloseTimeout)},
		{"SendTimeout", int64(o.SendTimeout)}, {"LingerTime", int64(o.LingerTime)},
	} {
		if v.n < 0 {
			return o, fmt.Errorf("engine: option %s is %d, below 0", v.name, v.n)
		}
	}
	setDefault(&o.Loops, runtime.GOMAXPROCS(0))
	setDefault(&o.ReadBuffer, defaultReadBuffer)
	setDefault(&o.HighWater, defaultHighWater)
	setDefault(&o.LowWater, o.HighWater/2)
	setDefault(&o.Limit, defaultLimit)
	setDefault(&o.Backlog, somaxconn())
	setDefault(&o.CloseTimeout, 5*time.Second)
	setDefault(&o.LingerTime, 30*time.Second)
	setDefault(&o.KeepAlive, time.Minute)
	setDefault(&o.SendTimeout, longestSendTimeout)
	setDefault(&o.StallTimeout, max(cmp.Or(max(o.KeepAlive, 0), time.Minute)*3/2, o.SendTimeout+o.SendTimeout/9))
	if o.LowWater > o.HighWater {
		return o, fmt.Errorf("engine: option LowWater is %d, above HighWater %d", o.LowWater, o.HighWater)
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	o.Limit = min(o.Limit, math.MaxInt32)
	o.boundReceive(grantedReceive)
	var err error
	o.Sends, err = o.Sends.resolve()
	return o, err
}

// boundReceive asks for a fixed receive buffer only where the kernel grants all of
// it: a smaller one would slow clients down more than it saves.
func (o *Options) boundReceive(granted func(int) int) {
	if o.KernelBuffer > 0 && granted(o.KernelBuffer) >= o.KernelBuffer {
		o.receive = o.KernelBuffer
	}
}

// optionsOf are those of new sockets; see [ListenOptions].Wide.
func (e *Engine) optionsOf(wide bool) *Options {
	if !wide {
		return &e.opts
	}
	o := e.opts
	o.receive = 0
	return &o
}

func setDefault[T comparable](p *T, v T) {
	var zero T
	if *p == zero {
		*p = v
	}
}

// fileLimits returns the soft and hard RLIMIT_NOFILE.
func fileLimits() (soft, hard uint64) {
	var r unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &r); err != nil {
		return 1024, 1024
	}
	return uint64(r.Cur), max(uint64(r.Max), uint64(r.Cur))
}
