package netif

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func list(t *testing.T) []Interface {
	t.Helper()
	all, err := List()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestListAgreesWithPackageNet(t *testing.T) {
	testkit.WithInterfaces(t, func(ip func(...string)) {
		ip("link add eth0 type veth peer name tun0", "link add bare0 type veth peer name bare1",
			"addr add 10.0.0.1/24 dev eth0", "addr add 10.0.1.1/16 dev eth0 label eth0:1", "addr add 10.8.0.2 peer 10.8.0.1 dev tun0")
		ip("link set eth0 up")
		all := list(t)
		for _, i := range all {
			if want, err := net.InterfaceByIndex(i.Index); err != nil || i.Name != want.Name || i.Flags != want.Flags {
				t.Errorf("got %v, want %v (%v)", i.Interface, want, err)
			}
			want, err := i.Addrs()
			if got := i.Addresses; err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("%s has %v, want %v (%v)", i.Name, got, want, err)
			}
			if got := i.Has(netip.MustParseAddr("10.8.0.2")); got != (i.Name == "tun0") {
				t.Errorf("%s has the local end of the tunnel: %v", i.Name, got)
			}
		}
		alias := Address{netip.MustParsePrefix("10.0.1.1/16"), "eth0:1"}
		if len(all) != 5 || !slices.ContainsFunc(all, func(i Interface) bool { return slices.Contains(i.Addresses, alias) }) {
			t.Errorf("got %v, want five interfaces and the alias eth0:1", all)
		}
	})
}

// A table of that length takes several messages, between which it changes.
func TestTableThatChangesIsReadAgain(t *testing.T) {
	testkit.WithInterfaces(t, func(ip func(...string)) {
		const count = 1500
		var commands []string
		for i := range count {
			commands = append(commands, fmt.Sprintf("addr add 10.0.%d.%d/32 dev lo", i/250, i%250))
		}
		ip(commands...)
		change := sync.OnceFunc(func() { ip("addr del 10.0.0.0/32 dev lo") })
		all, err := readTable(unix.RTM_GETADDR, make([]byte, unix.SizeofIfAddrmsg), func(entry []byte) string {
			change()
			return parseAddress(entry).Addr().String()
		})
		all = slices.DeleteFunc(all, func(a string) bool { return !strings.HasPrefix(a, "10.") })
		if err != nil || len(all) != count-1 || slices.Contains(all, "10.0.0.0") {
			t.Errorf("got %d addresses and the error %v, want the %d that remain", len(all), err, count-1)
		}
	})
}

func TestRefusedRequestIsAnError(t *testing.T) {
	if list, err := readTable(0x7ffe, make([]byte, unix.SizeofIfInfomsg), parseLink); err == nil {
		t.Errorf("got %v for a table that does not exist", list)
	}
}
