//go:build linux

package harness

import (
	"bytes"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// linkQueue is how many packets a slow link holds in each direction, so that a burst loses none.
const linkQueue = 10000

// Delay routes the traffic between two hosts over a link with this round-trip time. The link delays IP packets, so unlike
// a TCP relay it also delays connects and hides no listen queue. It needs no netem: this process copies the packets
// between two TUN devices.
func (l *Lab) Delay(a, b int, roundTrip time.Duration) {
	l.T.Helper()
	var running sync.WaitGroup
	l.T.Cleanup(running.Wait)
	near, far := l.openTUN(a, b), l.openTUN(b, a)
	// One direction has the whole delay, because Go's timers are no finer than a millisecond.
	running.Go(func() { copyPackets(far, near, roundTrip) })
	running.Go(func() { copyPackets(near, far, 0) })
}

// Address returns the IP address of host i.
func (l *Lab) Address(i int) string { return l.Network + "." + Itoa(l.first+i) }

// openTUN returns a device that gets the packets of a host for its peer, until the test ends.
func (l *Lab) openTUN(host, peer int) *os.File {
	l.T.Helper()
	name, fd := "tun"+Itoa(peer), -1
	err := l.Enter(host, func() error {
		request, err := unix.NewIfreq(name)
		if err != nil {
			return err
		}
		request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
		if fd, err = unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0); err != nil {
			return err
		}
		return unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	})
	if err != nil {
		unix.Close(fd)
		l.T.Skipf("TUN devices are not available: %v", err)
	}
	device := os.NewFile(uintptr(fd), name)
	l.T.Cleanup(func() { device.Close() })
	l.IP(host, "link", "set", name, "txqueuelen", Itoa(linkQueue), "up")
	l.IP(host, "route", "add", l.Address(peer), "dev", name, "src", l.Address(host))
	return device
}

// copyPackets writes each packet of src to dst after the delay, until src is closed.
func copyPackets(dst, src *os.File, delay time.Duration) {
	type packet struct {
		data []byte
		due  time.Time
	}
	inFlight := make(chan packet, linkQueue)
	go func() {
		defer close(inFlight)
		buf := make([]byte, 1<<16)
		for {
			n, err := src.Read(buf)
			if err != nil {
				return
			}
			inFlight <- packet{bytes.Clone(buf[:n]), time.Now().Add(delay)}
		}
	}()
	for p := range inFlight {
		time.Sleep(time.Until(p.due))
		dst.Write(p.data)
	}
}
