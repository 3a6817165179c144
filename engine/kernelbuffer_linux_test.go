package engine

import (
	"net/netip"
	"testing"

	"golang.org/x/sys/unix"
)

// Accepted and dialled conns have the bound on what the kernel holds for them, and
// for a peer that never reads it takes little.
func TestKernelBuffer(t *testing.T) {
	const bound, most = 128 << 10, 1 << 20
	if n := grantedReceive(bound); n < bound {
		t.Skipf("the kernel grants receive buffers of %d bytes only", n)
	}
	e := start(t, Options{Loops: 1, KernelBuffer: bound})
	conns := make(chan *Conn, 2)
	open := func(c *Conn) Handler { return (&funcs{connected: func(c *Conn) { conns <- c }}).on(c) }
	ln := listen(t, e, func(c *Conn) Handler { conns <- c; return open(c) })
	onLoop(t, e.Loop(0), func() { e.Loop(0).Dial(ln.Addr(), 0, open) })
	for range 2 {
		c := receive(t, "conn", conns)
		onLoop(t, e.Loop(0), func() {
			_ = c.Control(func(fd int) error {
				if n, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF); n != bound {
					t.Errorf("receive buffer %d, %v; want %d", n, err, bound)
				}
				if n, err := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT); n != bound/unsentPart {
					t.Errorf("%d bytes may be unsent, %v; want %d", n, err, bound/unsentPart)
				}
				return nil
			})
		})
	}

	dial(t, ln.Addr())
	c := receive(t, "conn", conns)
	onLoop(t, e.Loop(0), func() {
		taken := 0
		for ; c.Pending() == 0; taken += 4 << 10 {
			c.Send(make([]byte, 4<<10))
		}
		if taken > most {
			t.Errorf("the kernel took %d bytes for a peer that does not read, want at most %d", taken, most)
		}
	})
}

// What the kernel does not grant is left to it.
func TestKernelBufferNotGranted(t *testing.T) {
	for _, tt := range []struct{ ask, granted, want int }{
		{-1, 0, 0}, {1 << 20, 1 << 20, 1 << 20}, {1 << 20, 212992, 0},
	} {
		o := Options{KernelBuffer: tt.ask}
		o.boundReceive(func(int) int { return tt.granted })
		if o.receive != tt.want {
			t.Errorf("%d asked for, %d granted: receive buffer %d, want %d", tt.ask, tt.granted, o.receive, tt.want)
		}
	}
}

func TestWideConnsAreLeftToTheKernel(t *testing.T) {
	const bound = 14 << 10 // less than any kernel begins with
	e := start(t, Options{Loops: 1, KernelBuffer: bound})
	conns := make(chan *Conn, 2)
	open := func(c *Conn) Handler { conns <- c; return new(funcs).on(c) }
	ln, err := e.Listen(netip.MustParseAddrPort("127.0.0.1:0"), ListenOptions{Wide: true, Open: open})
	if err != nil {
		t.Fatal(err)
	}
	onLoop(t, e.Loop(0), func() { e.Loop(0).DialWith(ln.Addr(), DialOptions{Wide: true}, open) })
	for range 2 {
		c := receive(t, "conn", conns)
		onLoop(t, e.Loop(0), func() {
			if n, err := unix.GetsockoptInt(int(c.fd), unix.SOL_SOCKET, unix.SO_RCVBUF); n <= bound {
				t.Errorf("receive buffer %d, %v", n, err)
			}
		})
	}
}
