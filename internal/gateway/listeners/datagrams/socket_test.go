package datagrams

import (
	"net"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestSocketLeavesWithItsLastClient(t *testing.T) {
	r := newRig(t, 2)
	c, _ := r.connect(1, nil)
	isOpen := func() (open bool) {
		r.settled(func() { open = r.Conn.FD() >= 0 })
		return open
	}
	if r.Leave(); !isOpen() {
		t.Fatal("closed although it has a client")
	}
	resume := r.Hold()
	if r.settled(c.Close); !isOpen() {
		t.Fatal("closed while a snapshot may refer to it")
	}
	if resume(); isOpen() || r.Stay() {
		t.Fatal("still open without a client")
	}
	testkit.Must(net.ListenUDP("udp", net.UDPAddrFromAddrPort(r.Addr()))).Close()
}

func TestStayOvertakesLeave(t *testing.T) {
	r, received := newRig(t, 1), false
	r.settled(func() {
		if r.Leave(); !r.Stay() {
			t.Error("too late, although the loop has not run")
		}
	})
	_, conn := r.connect(0, func([]byte) { received = true })
	testkit.Must(conn.Write(nil))
	r.await("the datagram", func() bool { return received })
}
