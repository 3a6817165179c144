//go:build linux

package compatibility

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestReleasesRegressionsOnHosts(t *testing.T) {
	t.Parallel()
	checkRegressions(t,
		regression{"many-interfaces", changeOneOfManyInterfaces},
		regression{"foreign-multicast-interface", removeForeignInterface},
		regression{"renamed-multicast-interface", renameFeedInterface},
		regression{"recreated-multicast-interface", recreateFeedInterface},
		regression{"spare-seed", listSpareSeed},
	)
}

// startOnHost starts a gateway with these elements as its configuration, behind a command such as "ip netns exec NAME".
func startOnHost(t *testing.T, program, elements string, prefix ...string) *harness.Member {
	t.Helper()
	f := &harness.Fleet{T: t, Dir: harness.TestFolder(t)}
	file := filepath.Join(f.Dir, "member.xml")
	if err := os.WriteFile(file, []byte(`<gateway-config xmlns:kz="urn:kzfast:config:1">`+elements+`</gateway-config>`), 0o600); err != nil {
		t.Fatal(err)
	}
	p := harness.Start(t, f.Dir, "member", nil, append(prefix, program, "--config", file)...)
	p.WaitFor(harness.Started, 0, harness.Patience)
	return &harness.Member{Process: p, F: f, Name: "member", Program: program}
}

// askHosted runs a command of the gateway's own release, and returns its output in the error if the exit status is not 0.
func askHosted(m *harness.Member, args ...string) error {
	out, err := exec.Command(m.Program, append(args, "--config", filepath.Join(m.F.Dir, "member.xml"))...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("kzfast %s: %w\n%s", args[0], err, out)
	}
	return nil
}

func checkHostedReadiness(m *harness.Member) error {
	res, err := m.AdminSocket().Get("http://member/ready?require=backends")
	if err != nil {
		m.T.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return errors.New("/ready?require=backends responds with " + res.Status)
	}
	return nil
}

// A feedHost is host 0 of a lab. Its gateway broadcasts a group that host 1 sends to eth0.
type feedHost struct {
	*harness.Lab
	gateway *harness.Member
}

const (
	feedGroup   = "239.1.1.1:5000"
	feedService = `<service><name>feed</name><accept>ws://127.0.0.1:8000/feed</accept><type>broadcast</type>
		<properties><accept>udp://` + feedGroup + `</accept></properties></service>`
	// hostPolls is long enough for a gateway to look at its host's network several times.
	hostPolls = 8 * time.Second
)

// newFeedHost also has another program join the group on vpn0, which the host lists before eth0.
func newFeedHost(t *testing.T, program string) *feedHost {
	t.Helper()
	h := &feedHost{Lab: harness.NewLab(t, 2)}
	h.IP(0, "link", "add", "vpn0", "type", "veth", "peer", "name", "vpn1")
	h.IP(0, "link", "set", "vpn0", "up")
	h.recreateEth0()
	h.IP(1, "route", "add", "default", "dev", "eth0")
	h.open(0, func() (net.Conn, error) {
		vpn, err := net.InterfaceByName("vpn0")
		if err != nil {
			return nil, err
		}
		return net.ListenMulticastUDP("udp4", vpn, &net.UDPAddr{IP: net.IPv4(239, 1, 1, 1), Port: 5001})
	})
	sender := h.open(1, func() (net.Conn, error) { return net.Dial("udp4", feedGroup) })
	go func() {
		for t.Context().Err() == nil {
			_, _ = io.WriteString(sender, "tick") // the subscriber notices a failure
			time.Sleep(100 * time.Millisecond)
		}
	}()
	h.gateway = startOnHost(t, program, feedService, "ip", "netns", "exec", h.Namespace(0))
	if err := h.receive(harness.Patience); err != nil {
		t.Fatal(err)
	}
	return h
}

func (h *feedHost) open(host int, dial func() (net.Conn, error)) (c net.Conn) {
	h.T.Helper()
	err := h.Enter(host, func() (err error) {
		c, err = dial()
		return err
	})
	if err != nil {
		h.T.Fatal(err)
	}
	h.T.Cleanup(func() { c.Close() })
	return c
}

func (h *feedHost) recreateEth0() {
	h.IP(0, "link", "del", "eth0")
	h.createEth0()
}

func (h *feedHost) createEth0() {
	h.IP(0, "link", "add", "eth0", "type", "veth", "peer", "name", "port0", "netns", h.Prefix+"switch")
	if err := harness.IP("-n", h.Prefix+"switch", "link", "set", "port0", "master", "br0", "up"); err != nil {
		h.T.Fatal(err)
	}
	h.IP(0, "addr", "add", h.Network+".1/24", "dev", "eth0")
	h.IP(0, "link", "set", "eth0", "up")
	h.IP(0, "route", "add", "default", "dev", "eth0")
}

// receive subscribes, and waits for a message.
func (h *feedHost) receive(within time.Duration) error {
	ws, err := harness.Open(h.Inside(0), "127.0.0.1:8000", "ws://127.0.0.1:8000/feed")
	if err != nil {
		h.T.Fatal(err)
	}
	defer ws.Close()
	if err := ws.SetDeadline(time.Now().Add(within)); err != nil {
		h.T.Fatal(err)
	}
	if _, err := ws.Next(); err != nil {
		return fmt.Errorf("the feed is dead: %w", err)
	}
	return nil
}

// checkStaysReady requires the feed to flow, and the gateway to say so.
func (h *feedHost) checkStaysReady() (err error) {
	if dead := h.receive(harness.Patience); dead != nil {
		h.T.Fatal(dead)
	}
	harness.Holds(hostPolls, func() bool {
		err = checkHostedReadiness(h.gateway)
		return err != nil
	})
	return err
}

func removeForeignInterface(t *testing.T, program string) error {
	h := newFeedHost(t, program)
	h.IP(0, "link", "del", "vpn0")
	return h.checkStaysReady()
}

func renameFeedInterface(t *testing.T, program string) error {
	h := newFeedHost(t, program)
	h.IP(0, "link", "del", "vpn0")
	h.gateway.Reload()
	h.IP(0, "link", "set", "eth0", "down")
	h.IP(0, "link", "set", "eth0", "name", "lan0")
	h.IP(0, "link", "set", "lan0", "up")
	return h.checkStaysReady()
}

func recreateFeedInterface(t *testing.T, program string) error {
	h := newFeedHost(t, program)
	h.recreateEth0()
	return errors.Join(h.receive(3*hostPolls), checkHostedReadiness(h.gateway))
}

// changeOneOfManyInterfaces measures work by the bytes that a gateway allocates, since every message from the kernel is copied.
// Unlike CPU time, that does not depend on the machine.
func changeOneOfManyInterfaces(t *testing.T, program string) error {
	const changes, limit = 3, 200 << 20
	lab := harness.NewLab(t, 1)
	lab.IP(0, "route", "add", "default", "dev", "eth0")
	var gateways []*harness.Member
	for _, elements := range []string{
		`<cluster><name>one</name><accept>tcp://10.77.0.1:5942</accept><connect>udp://224.2.2.44:5943</connect></cluster>` + feedService,
		`<cluster><name>all</name><accept>tcp://0.0.0.0:5944</accept><connect>udp://224.2.2.45:5945</connect></cluster>
			<service><name>echo</name><accept>ws://127.0.0.1:8001/</accept><type>echo</type></service>`,
	} {
		gateways = append(gateways, startOnHost(t, program, elements, "ip", "netns", "exec", lab.Namespace(0)))
	}
	addContainerInterfaces(lab) // after the start, which they make slow in both releases
	before := allocatedBy(gateways)
	for i := range changes {
		lab.IP(0, "addr", "add", fmt.Sprintf("10.99.0.%d/32", i+1), "dev", "a0")
		time.Sleep(hostPolls / changes)
		used := allocatedBy(gateways) - before
		t.Logf("%d MB after %d changes", used>>20, i+1)
		if used > limit {
			return fmt.Errorf("%d MB allocated for %d changes", used>>20, i+1)
		}
	}
	return nil
}

// addContainerInterfaces gives host 0 another 500 interfaces, with an address each.
func addContainerInterfaces(lab *harness.Lab) {
	var batch []string
	for i := range 250 {
		batch = append(batch, fmt.Sprintf("link add a%d type veth peer name b%[1]d", i))
		for side, name := range []string{"a", "b"} {
			batch = append(batch, fmt.Sprintf("link set %s%d addrgenmode none", name, i), fmt.Sprintf("link set %s%d up", name, i))
			batch = append(batch, fmt.Sprintf("addr add 10.%d.%d.1/32 dev %s%[2]d", side+1, i, name))
		}
	}
	cmd := exec.Command("ip", "-n", lab.Namespace(0), "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(batch, "\n") + "\n")
	harness.Output(lab.T, cmd)
}

func allocatedBy(gateways []*harness.Member) (bytes int64) {
	for _, m := range gateways {
		before := bytes
		for series, value := range m.Samples() {
			if series == "go_memstats_alloc_bytes_total" {
				bytes += int64(value)
			}
		}
		if bytes == before {
			m.T.Fatal("the metrics have no allocated bytes")
		}
	}
	return bytes
}

// listSpareSeed waits for the minute after which a missing member is reported.
func listSpareSeed(t *testing.T, program string) error {
	network, port := harness.FreeNetwork(t), harness.FreePort()
	m := startOnHost(t, program, fmt.Sprintf(`<cluster><name>spare</name><accept>tcp://%[1]s.1:%[2]d</accept><connect>tcp://%[1]s.2:%[2]d</connect></cluster>
		<service><name>echo</name><accept>ws://%[1]s.1:%[3]d/</accept><type>echo</type></service>`, network, port, harness.FreePort()))
	harness.Holds(time.Minute+2*hostPolls, func() bool { return len(m.Alarms(t)) > 0 })
	return errors.Join(askHosted(m, "alarms"), askHosted(m, "members"), askHosted(m, "healthcheck", "--ready"), checkHostedReadiness(m))
}
