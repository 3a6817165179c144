//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/panjf2000/gnet/v2/pkg/errors"
	"github.com/panjf2000/gnet/v2/pkg/netpoll"

	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/reuse"
)

// A Loop is one event loop: one goroutine, one poller, many conns. Only Index,
// Engine and Post are safe for any goroutine.
type Loop struct {
	// Set by New, never written again.
	engine *Engine
	index  int
	poller *netpoll.Poller
	waker  waker
	alarm  *time.Timer // posts a tick

	// Owned by the loop's goroutine.
	space      []byte    // maxRecord bytes and buf
	buf        []byte    // what Data lends
	plain      [2][]byte // what crypto/tls decrypts into, made when first needed; see decrypted
	sealed     []byte    // what our record layer encrypts into
	keys       []*keys
	newcomers  newcomers
	sweeping   bool // a sweep of keys is due
	parts      []*part
	partsMade  int
	dirty      []*Conn
	settled    int // conns of dirty that this turn has settled
	newDials   []newDial
	connected  int   // dials of newDials that this turn has connected
	current    *Conn // whose handler runs; a panic resets it
	reuse      reuse.Guard
	causes     map[*Conn]error
	resetting  map[*Conn]bool           // closing conns that end in a reset; a conn has no flag to spare
	lingering  map[*Conn]time.Duration  // since when such a reset has been delayed, by Engine.elapsed
	lostPeers  map[*Conn]netip.AddrPort // of conns that have failed, until their handlers are told
	tracked    map[*Conn]progress       // nil unless a sweep is due
	servers    map[netip.AddrPort]*serverWatch
	dials      map[*Conn]*dialWatch // that a pacer follows
	watches    reuse.List[dialWatch]
	arrivals   arrivals
	deferred   deferred
	discards   discardPacer
	batch      batch
	parking    parking
	eventClock eventClock
	splicePipe splicePipe
	own        fdSet // the descriptors of its conns
	acceptors  map[int]*acceptor
	staggered  uint32 // tick of the last staggerProbes
	watched    map[int]*Watch
	wheel      wheel[Conn, *Conn]
	timers     wheel[Timer, *Timer]
	realTimers wheel[Timer, *Timer] // in real ticks
	alarmDue   uint32               // the real tick for which alarm is set, or never
	attachment netpoll.PollAttachment
	iov        iovecs
	chunks     []*buffers.Buffer
	outs       []*outbound
	moves      []move
	carried    []*Carried // see noFile
	vacant     []int      // places in carried
	running    []func()
	ran        int // tasks of running that have run
	count      counters
	ports      [maxPorts]portCounters // by number; see ports
	panicLog   time.Time
	stopping   bool
	lastPort   struct {
		addr   netip.AddrPort // that portAt was asked for last
		number uint8
	}
	still  bool    // see obey
	unread []*Conn // that were to be read meanwhile

	onPause       func(time.Duration)
	reportedPause uint32 // the paused ticks that it has been told of

	// What any goroutine may add to.
	mu     sync.Mutex
	tasks  []func()
	closed bool

	published published
}

func newLoop(e *Engine, index int) (*Loop, error) {
	p, err := netpoll.OpenPoller()
	if err != nil {
		return nil, fmt.Errorf("engine: poller of loop %d: %w", index, err)
	}
	w, err := newWaker()
	if err == nil {
		err = p.AddRead(&netpoll.PollAttachment{FD: w.fd}, true)
	}
	if err != nil {
		_ = p.Close()
		return nil, fmt.Errorf("engine: wake-up of loop %d: %w", index, err)
	}
	l := &Loop{
		engine: e, index: index, poller: p, waker: w,
		space:     make([]byte, maxRecord+e.opts.ReadBuffer),
		resetting: make(map[*Conn]bool),
		lingering: make(map[*Conn]time.Duration),
		causes:    make(map[*Conn]error),
		lostPeers: make(map[*Conn]netip.AddrPort),
		servers:   make(map[netip.AddrPort]*serverWatch),
		dials:     make(map[*Conn]*dialWatch),
		acceptors: make(map[int]*acceptor),
		watched:   make(map[int]*Watch),
		batch:     newBatch(e.opts.Sends),
	}
	l.buf = l.space[maxRecord:]
	l.watches = reuse.NewList(&l.reuse, spareWatches, resetWatch)
	l.alarm, l.alarmDue = time.AfterFunc(never*tick, l.postTick), never
	l.openParking()
	l.wheel.init()
	l.timers.init()
	l.realTimers.init()
	return l, nil
}

// Index returns l's place in the engine, 0 to NumLoops-1. Safe for any goroutine.
func (l *Loop) Index() int { return l.index }

// Engine returns the engine that l belongs to. Safe for any goroutine.
func (l *Loop) Engine() *Engine { return l.engine }

// Reuse returns the guard that says when the code on l may reuse memory.
func (l *Loop) Reuse() *reuse.Guard { return &l.reuse }

// Post runs fn on the loop, in a later turn and in the order of posting; writes
// made by all tasks of one wake-up are gathered. It reports false, and fn never runs,
// once the loop has stopped. Safe for any goroutine, and for the loop itself.
func (l *Loop) Post(fn func()) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return false
	}
	l.tasks = append(l.tasks, fn)
	if len(l.tasks) == 1 {
		l.waker.wake()
	}
	return true
}

// run is the loop's goroutine.
func (l *Loop) run() {
	defer l.engine.loops.Done()
	l.parkIfCalm()
	err := l.poller.Polling(l.event)
	if !l.stopping {
		panic(fmt.Errorf("engine: poller of loop %d ended: %w", l.index, err))
	}
	l.closeFiles()
}

// closeFiles closes what newLoop opened.
func (l *Loop) closeFiles() {
	l.alarm.Stop()
	l.parking.close()
	l.waker.close()
	l.batch.closeRing()
	l.splicePipe.close()
	for _, w := range l.servers {
		w.end()
	}
	_ = l.poller.Close()
}

// event is one turn: for one fd, or for what was posted.
func (l *Loop) event(fd int, ev netpoll.IOEvent, fl netpoll.IOFlags) error {
	if fd == l.waker.fd {
		l.waker.drain()
		l.endPoll()
		l.parkIfCalm()
		return l.runPosted()
	}
	l.engine.noteTraffic()
	l.eventClock.inEvent = true
	l.dispatch(fd, ev, fl)
	if len(l.dirty) > 0 {
		l.settle()
	}
	l.eventClock = eventClock{}
	l.endEvent()
	return nil
}

func (l *Loop) dispatch(fd int, ev netpoll.IOEvent, fl netpoll.IOFlags) {
	defer l.recovered()
	c := l.engine.table.get(fd)
	if c == nil || c.loop.Load() != l {
		if a := l.acceptors[fd]; a != nil {
			l.staggerProbes()
			a.ready()
		} else if w := l.watched[fd]; w != nil {
			w.ready()
		}
		return
	}
	l.count.turns++
	failed := netpoll.IsErrorEvent(ev, fl)
	if c.flags&flagConnecting != 0 {
		l.finishConnect(c)
		return
	}
	if c.flags&flagBlocked != 0 && (failed || netpoll.IsWriteEvent(ev)) {
		c.flush(l)
		c.touch()
	}
	if (failed || netpoll.IsReadEvent(ev)) && c.flags&flagReadLater == 0 {
		if failed || hasEnded(ev, fl) {
			l.readEnded(c)
		} else {
			l.read(c, false)
		}
	}
}

// runPosted is one turn for everything posted since the last wake-up.
func (l *Loop) runPosted() error {
	l.mu.Lock()
	l.running, l.tasks = l.tasks, l.running[:0]
	l.mu.Unlock()
	l.ran = 0
	for l.ran < len(l.running) {
		l.runTasks()
	}
	clear(l.running)
	l.settleAll()
	if l.stopping {
		l.lastTasks()
		return errors.ErrEngineShutdown
	}
	return nil
}

// runTasks runs the tasks at hand until the end or a panic.
func (l *Loop) runTasks() {
	defer l.recovered()
	for l.ran < len(l.running) {
		fn := l.running[l.ran]
		l.ran++
		fn()
		l.current = nil
		l.reuse.EndCallback()
	}
}
