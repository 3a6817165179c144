package accept

import (
	"net/netip"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

func TestOpenFaultOfAForeignAddress(t *testing.T) {
	pos := conf.Pos{File: "m.xml", Line: 3, Col: 1}
	k := &socket{
		addr: netip.MustParseAddrPort("192.0.2.1:80"), owner: &conf.Service{Name: "echo"},
		accept: &conf.Accept{Pos: pos, URI: conf.URI{Scheme: "wss", Host: "h", Port: 80, Path: "/"}},
	}
	got := k.openFault(syscall.EADDRNOTAVAIL, false).Error()
	if !strings.HasPrefix(got, "m.xml:3:1: [B-4] error: service \"echo\": cannot open 192.0.2.1:80 for wss://") ||
		!strings.HasSuffix(got, "; 192.0.2.1 is not an address of this host: set wss.bind") {
		t.Errorf("got %q", got)
	}
	k.addr = netip.MustParseAddrPort("127.0.0.1:80")
	if got := k.openFault(syscall.EACCES, false).Error(); !strings.Contains(got, "permission denied; ports below 1024 need a capability: set AmbientCapabilities=CAP_NET_BIND_SERVICE") {
		t.Errorf("got %q", got)
	}
}
