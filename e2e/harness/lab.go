//go:build linux

package harness

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// A Lab is a network of namespaces: one per member, each with one cable to a
// bridge that has a namespace of its own. Nothing outside is changed. Pulling
// a cable leaves the member's carrier up: packets vanish, as they do behind a
// broken switch.
//
//	[member 0]──┐
//	[member 1]──┤ bridge
//	[member 2]──┘
type Lab struct {
	T       *testing.T
	Prefix  string
	Network string // first three bytes of the addresses
	first   int    // the last byte of that of member 0
}

// namespacePrefix begins the name of every namespace, and is followed by the
// process id of the test binary.
const namespacePrefix = "kze2e-"

var labs atomic.Int32

// NewLab builds a network for n members; it skips the test where that cannot
// be done.
func NewLab(t *testing.T, n int) *Lab {
	t.Helper()
	return NewLabAt(t, n, "10.77.0", 1)
}

// NewLabAt builds one with addresses from network.first on.
func NewLabAt(t *testing.T, n int, network string, first int) *Lab {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip(`network namespaces need root: sudo env "PATH=$PATH" make slow`)
	}
	Installed(t, "ip", "iproute2")
	l := &Lab{T: t, Prefix: fmt.Sprintf("%s%d-%d-", namespacePrefix, os.Getpid(), labs.Add(1)), Network: network, first: first}
	t.Cleanup(func() { removeNamespaces(func(name string) bool { return strings.HasPrefix(name, l.Prefix) }) })
	if err := l.build(n); err != nil {
		t.Skipf("network namespaces are not available: %v", err)
	}
	return l
}

func (l *Lab) build(n int) error {
	sw := l.Prefix + "switch"
	if err := IP("netns", "add", sw); err != nil {
		return err
	}
	if err := IP("-n", sw, "link", "add", "br0", "type", "bridge", "forward_delay", "0"); err != nil {
		return err
	}
	if err := IP("-n", sw, "link", "set", "br0", "up"); err != nil {
		return err
	}
	for i := range n {
		ns, port := l.Namespace(i), fmt.Sprintf("port%d", i)
		for _, args := range [][]string{
			{"netns", "add", ns},
			{"-n", ns, "link", "set", "lo", "up"},
			{"-n", sw, "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", ns},
			{"-n", ns, "addr", "add", fmt.Sprintf("%s.%d/24", l.Network, l.first+i), "dev", "eth0"},
			{"-n", ns, "link", "set", "eth0", "up"},
			{"-n", sw, "link", "set", port, "master", "br0", "up"},
		} {
			if err := IP(args...); err != nil {
				return err
			}
		}
	}
	return nil
}

func (l *Lab) Namespace(i int) string { return l.Prefix + "m" + Itoa(i) }

// Command runs argv beside member i, on a host that has a hosts file of its own.
func (l *Lab) Command(i int, hosts string, argv ...string) []string {
	return append([]string{"ip", "netns", "exec", l.Namespace(i), "sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, hosts}, argv...)
}

// Pull takes member i's cable out of the bridge.
func (l *Lab) Pull(i int) {
	l.T.Helper()
	if err := IP("-n", l.Prefix+"switch", "link", "set", fmt.Sprintf("port%d", i), "nomaster"); err != nil {
		l.T.Fatal(err)
	}
}

// Plug puts it back.
func (l *Lab) Plug(i int) {
	l.T.Helper()
	if err := IP("-n", l.Prefix+"switch", "link", "set", fmt.Sprintf("port%d", i), "master", "br0"); err != nil {
		l.T.Fatal(err)
	}
}

// Inside dials from the namespace of member i.
func (l *Lab) Inside(i int) Dialer {
	return func(addr string) (c net.Conn, err error) {
		err = l.Enter(i, func() error {
			c, err = Plain(addr)
			return err
		})
		return c, err
	}
}

// Enter runs fn on a thread that is in the namespace of member i. A thread
// that cannot be brought back ends.
func (l *Lab) Enter(i int, fn func() error) error {
	return EnterNetwork("/run/netns/"+l.Namespace(i), fn)
}

// EnterNetwork is [Lab.Enter] for the network namespace at a path.
func EnterNetwork(namespace string, fn func() error) error {
	result := make(chan error)
	go func() { result <- onThread(namespace, fn) }()
	return <-result
}

func onThread(namespace string, fn func() error) error {
	runtime.LockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer home.Close()
	there, err := os.Open(namespace)
	if err != nil {
		return err
	}
	defer there.Close()
	if err := unix.Setns(int(there.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	err = fn()
	if back := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); back != nil {
		return errors.Join(err, back)
	}
	runtime.UnlockOSThread()
	return err
}

func IP(args ...string) error {
	if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("ip %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

// sweepNamespaces removes the namespaces of runs that were cut short.
func sweepNamespaces() {
	if os.Geteuid() == 0 {
		removeNamespaces(func(name string) bool {
			owner, ok := ownerOf(name, namespacePrefix)
			return ok && !Alive(owner)
		})
	}
}

func removeNamespaces(which func(name string) bool) {
	list, _ := os.ReadDir("/run/netns")
	for _, e := range list {
		if which(e.Name()) {
			_ = IP("netns", "delete", e.Name())
		}
	}
}

// StartHome starts a gateway with each of the files and answers its services.
func (l *Lab) StartHome(i int, home string, files []string) map[string][]api.Service {
	l.T.Helper()
	var gateways []*Process
	for _, file := range files {
		gateways = append(gateways, Start(l.T, home, filepath.Base(file), nil,
			"ip", "netns", "exec", l.Namespace(i), filepath.Join(home, "bin/gateway.start"), "--config", filepath.Join(home, file)))
	}
	found := make(map[string][]api.Service)
	for n, g := range gateways {
		g.WaitFor(Started, 0, Patience)
		said := Output(l.T, exec.Command(filepath.Join(home, "bin/kzfast"), "services", "-o", "json", "--config", filepath.Join(home, files[n])))
		var list api.List[api.Service]
		if err := json.Unmarshal([]byte(said), &list); err != nil {
			l.T.Fatal(err)
		}
		for _, s := range list.Items {
			if s.Member != list.Items[0].Member { // the one that is asked comes first; others may not be there yet
				continue
			}
			found[files[n]] = append(found[files[n]], api.Service{Member: s.Member, Name: s.Name, Type: s.Type,
				Accepts: s.Accepts, Connects: s.Connects, Balances: s.Balances, Realm: s.Realm, State: s.State, Reason: s.Reason})
		}
	}
	return found
}

// Fill takes the last places of m with idle connections. One refusal may be due
// to somebody who is about to leave, so several in a row are awaited.
func (f *Fleet) Fill(m *Member) {
	f.T.Helper()
	for refused := 0; refused < 20; refused++ {
		if c, err := Open(Plain, m.Addr(), m.URI()); err == nil {
			f.T.Cleanup(func() { c.Close() })
			refused = 0
		} else {
			time.Sleep(10 * time.Millisecond)
		}
	}
}

// Refuse lets the kernel of member i refuse connections to a port.
func (l *Lab) Refuse(i, port int) {
	l.T.Helper()
	rule := "table ip closed { chain input { type filter hook input priority 0; tcp dport " + Itoa(port) + " reject with tcp reset; }; }"
	if out, err := exec.Command("ip", "netns", "exec", l.Namespace(i), "nft", rule).CombinedOutput(); err != nil {
		l.T.Fatalf("nft: %v\n%s", err, out)
	}
}

// IP changes the network of member i.
func (l *Lab) IP(i int, args ...string) {
	l.T.Helper()
	if err := IP(append([]string{"-n", l.Namespace(i)}, args...)...); err != nil {
		l.T.Fatal(err)
	}
}

// HostsFile names addresses, one a line.
func HostsFile(t *testing.T, dir string, lines ...string) string {
	t.Helper()
	file := filepath.Join(dir, "hosts")
	if err := os.WriteFile(file, []byte("127.0.0.1 localhost\n"+strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

// Move takes the calling goroutine into the namespace of member i for good; its
// thread ends with it.
func (l *Lab) Move(i int) {
	l.T.Helper()
	runtime.LockOSThread()
	there, err := os.Open("/run/netns/" + l.Namespace(i))
	if err == nil {
		err = errors.Join(unix.Setns(int(there.Fd()), unix.CLONE_NEWNET), there.Close())
	}
	if err != nil {
		l.T.Fatal(err)
	}
}
