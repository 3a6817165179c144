//go:build linux

package availability

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The hosts of a network. The first ones are for the members, and for replacements at new addresses.
const (
	memberCount  = 3
	memberHosts  = 2 * memberCount
	outside      = memberHosts // the clients, HAProxy, the name server and the CA
	firstBackend = outside + 1
	hostCount    = firstBackend + 2
)

const (
	publicName  = "gw.example.com"
	membersName = "kzfast-members" // as the chart calls its headless service
	backendName = "app.test"
)

var backendHosts = []int{firstBackend, firstBackend + 1}

// A network has no route to anything but its own hosts.
type network struct {
	*harness.Lab
	dir    string
	zone   *harness.Zone       // what members resolve
	public map[string][]string // what clients resolve
}

func newNetwork(t *testing.T, front Front) *network {
	n := &network{Lab: harness.NewLab(t, hostCount), dir: harness.TestFolder(t), zone: harness.NewZone(), public: make(map[string][]string)}
	var socket net.PacketConn
	n.must(n.Enter(outside, func() (err error) {
		socket, err = net.ListenPacket("udp4", n.ip(outside)+":53")
		return err
	}))
	n.zone.Serve(t, 0, socket)
	n.write("resolv.conf", "search .\nnameserver "+n.ip(outside)+"\n")
	n.zone.Set(backendName, n.ips(backendHosts...)...)
	for host := range memberCount {
		n.public[hostName(host)] = n.ips(host)
		n.public[publicName] = append(n.public[publicName], n.ip(host))
	}
	if front == HAProxy {
		n.public[publicName] = n.ips(outside)
	}
	for name, ips := range n.public {
		n.zone.Set(name, ips...)
	}
	return n
}

func hostName(host int) string { return fmt.Sprintf("gw%d.example.com", host+1) }

func (n *network) ip(host int) string { return fmt.Sprintf("%s.%d", n.Network, host+1) }

func (n *network) ips(hosts ...int) (list []string) {
	for _, host := range hosts {
		list = append(list, n.ip(host))
	}
	return list
}

func (n *network) must(err error) {
	n.T.Helper()
	if err != nil {
		n.T.Fatal(err)
	}
}

// write creates a file in the cell's directory, and returns its path.
func (n *network) write(name, text string) string {
	path := filepath.Join(n.dir, name)
	n.must(errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)))
	return path
}

// run starts a program on a host, with the network's name server and a host name.
func (n *network) run(host int, name string, argv ...string) *harness.Process {
	const enter = `mount --bind resolv.conf /etc/resolv.conf && hostname "$0" && exec nice -n 5 "$@"` // see Prioritize
	return harness.Start(n.T, n.dir, name, nil, append([]string{"ip", "netns", "exec", n.Namespace(host), "unshare", "--uts", "sh", "-c", enter, name}, argv...)...)
}

// lookup resolves a name for a client, in random order.
func (n *network) lookup(_ context.Context, name string) (addrs []netip.Addr, err error) {
	if addr, err := netip.ParseAddr(name); err == nil {
		return []netip.Addr{addr}, nil
	}
	for _, i := range rand.Perm(len(n.public[name])) {
		addrs = append(addrs, netip.MustParseAddr(n.public[name][i]))
	}
	if addrs == nil {
		return nil, fmt.Errorf("no such host: %s", name)
	}
	return addrs, nil
}

// dial connects a client. Like a browser, it tries the next address only if one does not accept the connection.
func (n *network) dial(ctx context.Context, _, address string) (conn net.Conn, err error) {
	dialer := net.Dialer{Timeout: 2 * time.Second, Control: n.moveSocket}
	name, port, _ := net.SplitHostPort(address)
	addrs, err := n.lookup(ctx, name)
	for _, addr := range addrs {
		if conn, err = dialer.DialContext(ctx, "tcp4", addr.String()+":"+port); err == nil {
			break
		}
	}
	return conn, err
}

// moveSocket replaces a new socket by one of the clients' namespace. Dialing inside the namespace would hold a thread for each dial.
func (n *network) moveSocket(_, _ string, socket syscall.RawConn) error {
	return n.Enter(outside, func() error {
		inside, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC, 0)
		if err != nil {
			return err
		}
		defer syscall.Close(inside)
		closed := socket.Control(func(fd uintptr) { err = syscall.Dup3(inside, int(fd), syscall.O_CLOEXEC) })
		return errors.Join(closed, err)
	})
}

// A blockage is what a firewall does with packets, as a target of iptables.
type blockage string

const (
	dropped  blockage = "DROP"
	rejected blockage = "REJECT --reject-with tcp-reset"
)

// blockBackends has the backends' firewalls stop all TCP to and from some hosts, also that of open connections.
func (n *network) blockBackends(how blockage, hosts ...int) {
	list := strings.Join(n.ips(hosts...), ",")
	n.backendFirewalls("-A INPUT -p tcp -s " + list + " -j " + string(how))
	n.backendFirewalls("-A OUTPUT -p tcp -d " + list + " --tcp-flags RST NONE -j DROP")
}

func (n *network) unblockBackends() { n.backendFirewalls("-F") }

func (n *network) backendFirewalls(rule string) {
	iptables := harness.Installed(n.T, "iptables", "iptables")
	for _, host := range backendHosts {
		harness.Output(n.T, exec.Command("ip", append([]string{"netns", "exec", n.Namespace(host), iptables, "--wait"}, strings.Fields(rule)...)...))
	}
}

// startHAProxy balances a port, and port 80 for the CA, over the hosts whose member is ready. It notices a drain within the
// default kz:drain.linger.
func (n *network) startHAProxy(port int) {
	text := fmt.Sprintf(`global
  nbthread 1
  maxconn 4000
defaults
  mode tcp
  timeout connect 1s
  timeout check 2s
  timeout client 10m
  timeout server 10m
  retries 3
  option redispatch 1
listen members
  bind :%d,:80
  balance roundrobin
  option httpchk GET /ready
  default-server check port 9001 inter 300ms fall 2 rise 1
`, port)
	for host := range memberHosts {
		text += fmt.Sprintf("  server host%d %s\n", host+1, n.ip(host))
	}
	n.run(outside, "haproxy", harness.Installed(n.T, "haproxy", "haproxy"), "-db", "-f", n.write("haproxy.cfg", text))
}
