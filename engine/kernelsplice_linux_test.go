package engine

import (
	"bytes"
	"errors"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"runtime"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// noise has no period, so that bytes out of order show.
func noise(n int) []byte {
	p := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(p)
	return p
}

// A relayEnd is one side of a TCP proxy that splices.
type relayEnd struct {
	c      *Conn
	other  *relayEnd
	peer   *net.TCPConn
	closed chan error
	offers int // calls of Splice
	piece  int // the most bytes that one of them has moved
}

func (e *relayEnd) Splice(fd int) int {
	e.offers++
	defer e.pauseIfOver()
	moved := e.other.c.SpliceFrom(fd, math.MaxInt)
	e.piece = max(e.piece, moved)
	return moved
}

func (e *relayEnd) Data(p []byte) {
	e.other.c.Send(p)
	e.pauseIfOver()
}

func (e *relayEnd) pauseIfOver() {
	if e.other.c.Congested() {
		e.c.Pause()
	}
}

func (e *relayEnd) EOF()             { e.other.c.CloseWrite() }
func (e *relayEnd) Drained()         { e.other.c.Resume() }
func (e *relayEnd) Timeout()         {}
func (e *relayEnd) Closed(err error) { e.closed <- err }
func (e *relayEnd) ReadsToEnd()      {}

// newRelay joins two new clients of an engine with one loop.
func newRelay(t *testing.T, e *Engine) (a, b *relayEnd) {
	t.Helper()
	ends := make(chan *relayEnd, 1)
	ln := listen(t, e, func(c *Conn) Handler {
		end := &relayEnd{c: c, closed: make(chan error, 1)}
		ends <- end
		return end
	})
	connect := func() *relayEnd {
		peer := dial(t, ln.Addr())
		end := receive(t, "accept", ends)
		end.peer = peer
		return end
	}
	a, b = connect(), connect()
	onLoop(t, e.Loop(0), func() { a.other, b.other = b, a })
	return a, b
}

// sendAll sends p and a FIN in the background.
func (e *relayEnd) sendAll(p []byte) {
	go func() {
		_, _ = e.peer.Write(p)
		_ = e.peer.CloseWrite()
	}()
}

func (e *relayEnd) wantAll(t *testing.T, want []byte) {
	t.Helper()
	if got, err := io.ReadAll(e.peer); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("%sgot %d bytes and %v, want %d bytes as they were sent", integrity.MarkRead(err), len(got), err, len(want))
	}
}

func (e *relayEnd) reset() {
	_ = e.peer.SetLinger(0)
	_ = e.peer.Close()
}

// awaitPause waits until the relay has stopped reading from e.
func (e *relayEnd) awaitPause(t *testing.T) {
	t.Helper()
	testkit.Eventually(t, "a pause", func() (paused bool) {
		onLoop(t, e.c.Loop(), func() { paused = e.c.flags&flagPaused != 0 })
		return paused
	})
}

// awaitReset turns the clock until the conn of e ends. The kernel's buffers fill in real time, so a pause may end again,
// and only the ticks since the last progress count.
func (e *relayEnd) awaitReset(t *testing.T, engine *Engine) error {
	t.Helper()
	type progress struct {
		sent    int64
		unacked int
	}
	var last progress
	for stalled := 0; stalled < wheelSlots; stalled++ {
		var now progress
		testkit.Eventually(t, "a pause", func() (isStalled bool) {
			onLoop(t, engine.Loop(0), func() {
				now.unacked, isStalled = e.c.unacked(), e.other.c.flags&flagPaused != 0 || len(e.closed) > 0
			})
			return isStalled
		})
		if len(e.closed) > 0 {
			return <-e.closed
		}
		if now.sent = exactStats(engine).BytesOut; now != last {
			last, stalled = now, 0
		}
		engine.Advance(tick)
	}
	t.Fatalf("no reset within %v without progress", wheelSlots*tick)
	return nil
}

const bulkBytes = 16 << 20

func TestSpliceCarriesEachDirectionToItsHalfClose(t *testing.T) {
	e, content := start(t, Options{Loops: 1}), noise(bulkBytes)
	a, b := newRelay(t, e)
	for _, from := range []*relayEnd{a, b} {
		from.sendAll(content)
		from.other.wantAll(t, content)
	}
	if s := exactStats(e); s.BytesIn != 2*bulkBytes || s.BytesOut != 2*bulkBytes || s.ZeroCopyBytes < bulkBytes {
		t.Errorf("of %d bytes, %d are counted in, %d out, and %d as spliced", 2*bulkBytes, s.BytesIn, s.BytesOut, s.ZeroCopyBytes)
	}
}

func TestSpliceToASlowReaderLeavesNothingInThePipe(t *testing.T) {
	for name, sendBuffer := range map[string]int{"a piece fits": 256 << 10, "no piece fits": 4 << 10} {
		t.Run(name, func(t *testing.T) {
			e, content := start(t, Options{Loops: 1}), noise(3<<20)
			a, b := newRelay(t, e)
			_ = b.peer.SetReadBuffer(16 << 10)
			_ = unix.SetsockoptInt(int(b.c.fd), unix.SOL_SOCKET, unix.SO_SNDBUF, sendBuffer)
			a.sendAll(content)
			a.awaitPause(t)
			for l := e.Loop(0); len(content) > 0; content = content[64<<10:] {
				wantRead(t, b.peer, content[:64<<10])
				onLoop(t, l, func() {
					if n, _ := unix.IoctlGetInt(l.splicePipe.r, unix.TIOCINQ); l.splicePipe.state == splicePipeOpen && n > 0 {
						t.Errorf("%d bytes are in the pipe", n)
					}
					if n := b.c.Pending(); n > defaultHighWater+defaultReadBuffer {
						t.Errorf("%d bytes are queued", n)
					}
				})
			}
			b.wantAll(t, nil)
		})
	}
}

// setBuffer sets a buffer of a socket, and skips the test if the kernel grants less.
func setBuffer(t *testing.T, fd, option, bytes int) {
	t.Helper()
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, option, bytes)
	if granted, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, option); granted < bytes {
		t.Skipf("the kernel grants a socket buffer of %d bytes only; raise net.core.rmem_max and wmem_max to %d", granted, bytes)
	}
}

// The reader never reads.
func TestOnlyAnOpenWindowEnlargesAPiece(t *testing.T) {
	const bound = 1 << 20
	for name, tt := range map[string]struct{ readBuffer, leastPiece, mostPiece int }{
		"small window": {64 << 10, 0, bound/2 + 128<<10}, // the kernel doubles a buffer
		"large window": {2 << 20, bound/2 + 1, bound * 7 / 8},
	} {
		t.Run(name, func(t *testing.T) {
			e, content := start(t, Options{Loops: 1, KernelBuffer: bound}), noise(bulkBytes)
			a, b := newRelay(t, e)
			_ = b.peer.SetReadBuffer(tt.readBuffer)
			setBuffer(t, int(b.c.fd), unix.SO_SNDBUF, 2*bound)
			setBuffer(t, int(a.c.fd), unix.SO_RCVBUF, 2*bound)
			onLoop(t, e.Loop(0), a.c.Pause)
			a.sendAll(content)
			testkit.Eventually(t, "input for several pieces", func() bool {
				n, _ := unix.IoctlGetInt(int(a.c.fd), unix.TIOCINQ)
				return n >= 2*bound
			})
			onLoop(t, e.Loop(0), a.c.Resume)
			var info unix.TCPInfo
			var piece, queued int
			testkit.Eventually(t, "a closed window", func() (isStalled bool) {
				onLoop(t, e.Loop(0), func() {
					sysTCPInfo(int(b.c.fd), &info)
					piece, queued = a.piece, b.c.Pending()
					isStalled = a.c.flags&flagPaused != 0 && ackStateOf(&info).zeroWindow
				})
				return isStalled
			})
			if piece > tt.mostPiece || piece < tt.leastPiece {
				t.Errorf("the largest piece has %d bytes, want %d to %d", piece, tt.leastPiece, tt.mostPiece)
			}
			if held, most := int(info.Notsent_bytes)+queued, bound/2+bound/unsentPart+defaultReadBuffer; held > most {
				t.Errorf("%d bytes wait for the stalled reader, want at most %d", held, most)
			}
		})
	}
}

func TestManyLoopsLeaveThePipeQuotaToOthers(t *testing.T) {
	r, w, ok := sysSplicePipe(largePipe)
	if !ok {
		t.Skip("the kernel grants no large pipe")
	}
	sysClose(r)
	sysClose(w)
	for loops, want := range map[int]int{maxLargePipes: largePipe, maxLargePipes + 1: usualSplice} {
		l := start(t, Options{Loops: loops}).Loop(0)
		onLoop(t, l, func() {
			l.splicePipe.open(l)
			if got, err := unix.FcntlInt(uintptr(l.splicePipe.r), unix.F_GETPIPE_SZ, 0); got != want {
				t.Errorf("with %d loops, a pipe holds %d bytes (%v), want %d", loops, got, err, want)
			}
		})
	}
}

func TestBlockedSpliceHoldsNoPipeAndMeetsTheSendTimeout(t *testing.T) {
	e, content := start(t, Options{Loops: 1, SendTimeout: 20 * time.Second}), noise(4*bulkBytes)
	a, b := newRelay(t, e)
	_ = a.peer.SetWriteDeadline(time.Time{}) // its one write lasts until the test ends
	a.sendAll(content)
	wantRead(t, newWatchdog(t).watch(b.peer), content[:bulkBytes])
	if err := b.awaitReset(t, e); !errors.Is(err, ErrSendTimeout) {
		t.Errorf("the reader ends with %v", err)
	}
	onLoop(t, e.Loop(0), func() {
		if e.Loop(0).splicePipe.state != splicePipeClosed {
			t.Error("the loop still has its pipe")
		}
	})
}

// A reset may fall into any system call of a splice. What is in the pipe then must not reach the next relay.
func TestResetDuringSpliceIsNoFIN(t *testing.T) {
	testkit.Slow(t)
	e, content := start(t, Options{Loops: 1}), noise(bulkBytes)
	for i := range 40 {
		a, b := newRelay(t, e)
		go a.peer.Write(content)
		wantRead(t, b.peer, content[:1<<20+i*30_000])
		gone := []*relayEnd{a, b}[i%2]
		gone.reset()
		if gone == a {
			go io.Copy(io.Discard, b.peer)
		}
		if err := receive(t, "the end", gone.closed); !errors.Is(err, syscall.ECONNRESET) {
			t.Fatalf("round %d: the conn ends with %v", i, err)
		}
		gone.other.reset()
	}
}

func TestSpliceGoesOnBehindUrgentData(t *testing.T) {
	e, content := start(t, Options{Loops: 1}), noise(4<<20)
	a, b := newRelay(t, e)
	go func() {
		_, _ = a.peer.Write(content[:2<<20])
		_ = testkit.Must(a.peer.SyscallConn()).Write(func(fd uintptr) bool {
			return !errors.Is(unix.Send(int(fd), []byte("!"), unix.MSG_OOB), unix.EAGAIN)
		})
		a.sendAll(content[2<<20:])
	}()
	b.wantAll(t, content)
}

func TestSpliceStaysWithinTheQueueLimit(t *testing.T) {
	e, content := start(t, Options{Loops: 1, Limit: 128 << 10}), noise(bulkBytes)
	a, b := newRelay(t, e)
	a.sendAll(content)
	b.wantAll(t, content)
	if s := exactStats(e); s.ZeroCopyBytes == 0 || s.SlowConsumers > 0 {
		t.Errorf("%d bytes were spliced, and %d conns reset", s.ZeroCopyBytes, s.SlowConsumers)
	}
}

func TestSmallMessagesAreNotOfferedForSplicing(t *testing.T) {
	e := start(t, Options{Loops: 1})
	a, b := newRelay(t, e)
	offersAfter := func(p []byte) (n int) {
		go a.peer.Write(p)
		wantRead(t, b.peer, p)
		onLoop(t, e.Loop(0), func() { n = a.offers })
		return n
	}
	if n := offersAfter(noise(1000)); n > 0 {
		t.Errorf("%d offers for a small message", n)
	}
	offersAfter(noise(1 << 20))
	before := offersAfter(noise(1000))
	if after := offersAfter(noise(1000)); before == 0 || after > before {
		t.Errorf("%d offers with bulk data, and %d more for a small message behind it", before, after-before)
	}
}

func TestBusySpliceLetsOtherWorkRun(t *testing.T) {
	testkit.Slow(t)
	e, content := start(t, Options{Loops: 1}), noise(4*bulkBytes)
	a, b := newRelay(t, e)
	l, last, most, done := e.Loop(0), 0, 0, false
	var look func()
	look = func() {
		if most, last = max(most, a.offers-last), a.offers; !done {
			l.Post(look)
		}
	}
	l.Post(look)
	a.sendAll(content)
	b.wantAll(t, content)
	onLoop(t, l, func() { done = true })
	onLoop(t, l, func() {
		if most == 0 || most > 3*readsPerTurn { // an event, and a deferred read on either side of a task
			t.Errorf("up to %d splices between two tasks", most)
		}
	})
}

// refuse has a seccomp filter fail one system call on the thread of a loop. That thread ends with the loop.
func refuse(t *testing.T, l *Loop, call uint32, with syscall.Errno) {
	t.Helper()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: call, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(with)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	var errno syscall.Errno
	onLoop(t, l, func() {
		runtime.LockOSThread()
		_ = unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
		program := &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
		_, _, errno = syscall.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(program)))
	})
	if errno != 0 {
		t.Skipf("this kernel has no seccomp filters: %v", errno)
	}
}

func TestBytesAreCopiedWhereSpliceIsRefused(t *testing.T) {
	for name, tt := range map[string]struct {
		call  uint32
		errno syscall.Errno
	}{
		"file limit": {unix.SYS_PIPE2, syscall.EMFILE},
		"pipe quota": {unix.SYS_FCNTL, syscall.EPERM},
		"no splice":  {unix.SYS_SPLICE, syscall.EPERM},
		"no ppoll":   {unix.SYS_PPOLL, syscall.ENOSYS},
	} {
		t.Run(name, func(t *testing.T) {
			var log testkit.Log
			e, content := start(t, Options{Loops: 1, Logger: log.Logger()}), noise(4<<20)
			a, b := newRelay(t, e)
			refuse(t, e.Loop(0), tt.call, tt.errno)
			before := log.String()
			a.sendAll(content)
			b.wantAll(t, content)
			if n := exactStats(e).ZeroCopyBytes; n > 0 || log.String() != before {
				t.Errorf("%d bytes were spliced, and the log has %q", n, log.String())
			}
		})
	}
}
