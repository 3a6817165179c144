package datagrams

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/udp"
)

// Closing a socket waits for its reader, which must still be able to look up a client.
func TestLeaveWhileADatagramIsRead(t *testing.T) {
	d := testkit.Must(Listen(Options{Accept: netip.MustParseAddrPort("127.0.0.1:0"), Route: new(front.Route), Counts: new(Counts)}))
	d.Route.Unbound.Store(true)
	sender := testkit.Must(net.Dial("udp", d.Addr().String()))
	defer sender.Close()
	testkit.Must(sender.Write([]byte("late")))

	left := make(chan struct{}, 1)
	go d.Conn.Receive(make([]byte, 16), func(data []byte, f udp.Flow) {
		go func() {
			d.Leave()
			left <- struct{}{}
		}()
		for d.Conn.FD() >= 0 { // The close has not begun yet.
			time.Sleep(time.Millisecond)
		}
		d.received(data, f)
	})
	testkit.Eventually(t, "the return of Leave", func() bool { return len(left) == 1 })
}
