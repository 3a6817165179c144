package demo

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

func TestTakenPort(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	u, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer u.Close()
	for _, s := range []socket{
		{"tcp", l.Addr().(*net.TCPAddr).AddrPort(), "127.0.0.1"},
		{"udp", u.LocalAddr().(*net.UDPAddr).AddrPort(), "127.0.0.1"},
	} {
		err := tryBind(t.Context(), s)
		if err == nil {
			t.Errorf("%s: free, want taken", s)
			continue
		}
		err = explain(s, err)
		if !errors.Is(err, ErrPort) || !strings.Contains(err.Error(), s.String()+" is taken by ") {
			t.Errorf("%s: got %q", s, err)
		}
		if runtime.GOOS == "linux" && !strings.Contains(err.Error(), "(pid "+strconv.Itoa(os.Getpid())+")") {
			t.Errorf("%s: does not name this process: %q", s, err)
		}
	}
}

// TestTakenPlace holds that the demo moves up when a port is taken, and says
// who has it: this test, or whoever was first.
func TestTakenPlace(t *testing.T) {
	for _, second := range []*place{placesAt(0)[1], placesOnOneAddress(0)[1]} {
		if l, err := net.Listen("tcp", second.address().String()); err == nil {
			defer l.Close()
		}
	}
	list, taken, err := freePlaces(t.Context())
	if err != nil || list[0].Public == publicPort || list[1].Public != list[0].Public {
		t.Fatalf("got %v, %v", list, err)
	}
	if taken == nil || !strings.Contains(taken.Error(), " is taken by ") {
		t.Errorf("said %v", taken)
	}
}

func TestFreePort(t *testing.T) {
	s := socket{"tcp", netip.MustParseAddrPort(freeport.At(t, "127.0.0.1")), "127.0.0.1"}
	if err := tryBind(t.Context(), s); err != nil {
		t.Errorf("%s: %v, want free", s, err)
	}
}
