package udp

import (
	"net"
	"net/netip"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A feed is a socket on a host with vpn0 and eth0, whose route to the group leads through eth0.
type feed struct {
	t      *testing.T
	ip     func(...string)
	group  netip.Addr
	name   string // of the configured interface
	socket *Socket
}

func (f *feed) create(name string, options string) {
	f.ip("link add "+name+" "+options+" type veth peer name peer-"+name, "link set peer-"+name+" up", "link set "+name+" up")
}

// route has the system choose that interface for the group.
func (f *feed) route(name string) {
	f.ip("route replace multicast " + f.group.String() + " dev " + name + " table local")
}

func (f *feed) listen(name string) *Socket {
	f.t.Helper()
	c, err := Listen(netip.AddrPortFrom(f.group, 0), name)
	if err != nil {
		f.t.Fatal(err)
	}
	return f.keep(NewSocket(c))
}

func (f *feed) keep(s *Socket, err error) *Socket {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { s.Close() })
	return s
}

// wantOn rejoins, and requires the socket to be a member on that interface alone. For "", it requires an error.
func (f *feed) wantOn(want string) {
	f.t.Helper()
	err := f.socket.Rejoin(new(Host), f.group, f.name)
	if (err != nil) != (want == "") {
		f.t.Fatalf("got the error %v, want a membership on %q", err, want)
	}
	all, _ := net.Interfaces()
	for _, i := range all {
		groups, _ := i.MulticastAddrs()
		hasGroup := slices.ContainsFunc(groups, func(a net.Addr) bool { return a.String() == f.group.String() })
		if got := hasGroup && f.socket.mayBeMember(i.Index, f.group); got != (i.Name == want) {
			f.t.Fatalf("member on %s: %v, want a membership on %q", i.Name, got, want)
		}
	}
}

var feedScenarios = map[string]func(*feed){
	"another program's interface is removed": func(f *feed) {
		f.ip("link del vpn0")
		f.wantOn("eth0")
	},
	"recreated more often than a socket may have memberships": func(f *feed) {
		for range 21 {
			f.ip("link del eth0")
			f.create("eth0", "")
			f.wantOn("eth0")
		}
	},
	"recreated with its old index": func(f *feed) {
		f.ip("link del eth0")
		f.create("eth0", "index 1000")
		f.wantOn("eth0")
	},
	"gone during a reload, while the route leads elsewhere": func(f *feed) {
		f.ip("link del eth0")
		f.route("vpn0")
		f.wantOn("")
		f.socket = f.keep(Duplicate(f.socket))
		substitute := "vpn0"
		if f.name != "" { // udp.interface has none
			substitute = ""
		}
		f.wantOn(substitute)
		f.wantOn(substitute)
		f.create("eth0", "")
		f.wantOn("eth0")
	},
	"gone during an upgrade, without a substitute": func(f *feed) {
		f.ip("link del eth0")
		f.route("vpn0")
		kept := f.socket.Snapshot()
		f.socket = f.keep(inherit(f.socket.UDPConn))
		f.socket.Restore(kept, f.group, f.name)
		f.wantOn("")
		f.create("eth0", "")
		f.wantOn("eth0")
	},
	"inherited after the route has changed": func(f *feed) {
		f.route("vpn0")
		f.socket.joinedOn = net.Interface{}
		f.wantOn("eth0")
	},
	"inherited after it was recreated": func(f *feed) {
		f.ip("link del eth0")
		f.create("eth0", "")
		f.route("eth0")
		f.socket.joinedOn = net.Interface{}
		f.wantOn("eth0")
	},
	"down": func(f *feed) {
		f.ip("link set eth0 down")
		f.wantOn("eth0")
	},
	"renamed, and another takes the name": func(f *feed) {
		f.ip("link set eth0 down", "link set eth0 name lan0", "link set peer-eth0 down", "link set peer-eth0 name peer-lan0", "link set lan0 up")
		f.wantOn("lan0")
		f.create("eth0", "")
		if f.name == "" {
			f.wantOn("lan0")
		} else {
			f.wantOn("eth0")
		}
		f.ip("link del lan0")
	},
}

func TestSocketFollowsItsOwnInterface(t *testing.T) {
	testkit.Slow(t)
	testkit.WithInterfaces(t, func(ip func(...string)) {
		for name, scenario := range feedScenarios {
			for _, f := range []feed{{group: netip.MustParseAddr("239.1.1.1")}, {group: netip.MustParseAddr("239.1.1.1"), name: "eth0"}, {group: netip.MustParseAddr("ff15::7")}} {
				t.Run(name+"/"+f.group.String()+"%"+f.name, func(t *testing.T) {
					f.t, f.ip = t, ip
					f.start()
					scenario(&f)
				})
			}
		}
	})
}

func (f *feed) start() {
	if f.group.Is6() && !hasIPv6() {
		f.t.Skip("needs IPv6")
	}
	f.create("vpn0", "")
	f.create("eth0", "index 1000")
	f.t.Cleanup(func() {
		all, _ := net.Interfaces()
		for _, i := range all {
			if i.Name == "eth0" || i.Name == "vpn0" {
				f.ip("link del " + i.Name)
			}
		}
	})
	f.route("eth0")
	f.listen("vpn0")
	f.socket = f.listen(f.name)
	f.wantOn("eth0")
}

func hasIPv6() bool {
	c, err := Listen(netip.MustParseAddrPort("[::1]:0"))
	return err == nil && c.Close() == nil
}
