//go:build linux

package compatibility

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestReleasesRegressionsOfUDP(t *testing.T) {
	t.Parallel()
	checkRegressions(t,
		regression{name: "feeds on one port", run: shareFeedPort},
		regression{name: "floating address", run: askFloatingAddress},
		regression{name: "upgrade without the interface", run: upgradeWithoutInterface},
	)
}

// A udpHost is a feedHost with IPv6 and floating addresses, whose gateway can be upgraded.
type udpHost struct{ feedHost }

func newUDPHost(t *testing.T, program, services string) *udpHost {
	t.Helper()
	if _, err := os.Stat("/proc/net/if_inet6"); err != nil {
		t.Skip("needs IPv6")
	}
	h := &udpHost{feedHost{Lab: harness.NewLab(t, 2)}}
	for host := range 2 {
		h.IP(host, "route", "add", "default", "dev", "eth0")
		h.IP(host, "addr", "add", fmt.Sprintf("fd00::%d/64", host+1), "dev", "eth0", "nodad")
	}
	h.IP(0, "addr", "add", "10.77.0.100/32", "dev", "eth0")
	h.IP(0, "addr", "add", "fd00::100/128", "dev", "eth0", "nodad")
	installed := filepath.Join(harness.TestFolder(t), "kzfast")
	harness.Output(t, exec.Command("cp", program, installed))
	h.gateway = startOnHost(t, installed, services, "ip", "netns", "exec", h.Namespace(0))
	return h
}

func (h *udpHost) upgradeTo(program string) {
	next := h.gateway.Program + ".next"
	harness.Output(h.T, exec.Command("cp", program, next))
	if err := os.Rename(next, h.gateway.Program); err != nil {
		h.T.Fatal(err)
	}
	h.gateway.Reload()
}

// checkAcrossReloads runs check after each way in which a gateway can come by its sockets.
func (h *udpHost) checkAcrossReloads(program string, check func() error) error {
	for _, step := range []struct {
		name string
		take func()
	}{
		{"the start", func() {}},
		{"a reload", h.gateway.Reload},
		{"an upgrade", func() { h.upgradeTo(program) }},
	} {
		step.take()
		if err := check(); err != nil {
			return fmt.Errorf("after %s: %w", step.name, err)
		}
	}
	return nil
}

// publish has host 1 send the group's address to the group until the test ends.
func (h *udpHost) publish(group string) {
	sender := h.open(1, func() (net.Conn, error) { return net.Dial("udp", group) })
	go func() {
		for h.T.Context().Err() == nil {
			_, _ = io.WriteString(sender, group) // The subscriber notices a failure.
			time.Sleep(10 * time.Millisecond)
		}
	}()
}

var groupsOnOnePort = []string{"239.1.1.1:5000", "239.1.1.2:5000", "[ff15::1]:5000", "[ff15::2]:5000"}

func feedsOnOnePort() (services string) {
	for i, group := range groupsOnOnePort {
		services += fmt.Sprintf(`<service><name>feed%d</name><accept>ws://127.0.0.1:8000/%[1]d</accept>
			<connect>udp://%s</connect><type>broadcast</type></service>`, i, group)
	}
	return services
}

func (h *udpHost) checkFeedsAreApart() error {
	for i, group := range groupsOnOnePort {
		ws, err := harness.Open(h.Inside(0), "127.0.0.1:8000", fmt.Sprintf("ws://127.0.0.1:8000/%d", i))
		if err != nil {
			h.T.Fatal(err)
		}
		defer ws.Close()
		ws.SetDeadline(time.Now().Add(harness.Patience))
		for range 5 {
			got, err := ws.Next()
			if err != nil {
				h.T.Fatal(err)
			}
			if string(got) != group {
				return fmt.Errorf("a subscriber of %s gets %s", group, got)
			}
		}
	}
	return nil
}

func shareFeedPort(t *testing.T, program string) error {
	h := newUDPHost(t, program, feedsOnOnePort())
	for _, group := range groupsOnOnePort {
		h.publish(group)
	}
	return h.checkAcrossReloads(program, h.checkFeedsAreApart)
}

const wildcardEcho = `<service><name>echo</name><accept>udp://0.0.0.0:6004</accept><accept>udp://[::]:6006</accept>
	<type>echo</type></service>`

func (h *udpHost) newClient() *net.UDPConn {
	return h.open(1, func() (net.Conn, error) { return net.ListenUDP("udp", nil) }).(*net.UDPConn)
}

// checkReplySources asks at all addresses at once, from one port. Each request names the address that it is sent to.
func (h *udpHost) checkReplySources(client *net.UDPConn) (wrong error) {
	addrs := []string{"10.77.0.1:6004", "10.77.0.100:6004", "10.77.0.100:6006", "[fd00::1]:6006", "[fd00::100]:6006"}
	for _, addr := range addrs {
		if _, err := client.WriteToUDPAddrPort([]byte(addr), netip.MustParseAddrPort(addr)); err != nil {
			h.T.Fatal(err)
		}
	}
	client.SetDeadline(time.Now().Add(harness.Patience))
	buf := make([]byte, 64)
	for range addrs {
		n, from, err := client.ReadFromUDP(buf)
		if err != nil {
			h.T.Fatal(err)
		}
		if asked := string(buf[:n]); asked != from.String() {
			wrong = errors.Join(wrong, fmt.Errorf("%s replies in place of %s", from, asked))
		}
	}
	return wrong
}

func askFloatingAddress(t *testing.T, program string) error {
	h := newUDPHost(t, program, wildcardEcho)
	client := h.newClient()
	return h.checkAcrossReloads(program, func() error { return h.checkReplySources(client) })
}

func upgradeWithoutInterface(t *testing.T, program string) error {
	const echoGroup = "239.1.1.3:5003"
	h := newUDPHost(t, program, feedService+`<service><name>echo</name><accept>udp://`+echoGroup+`</accept><type>echo</type></service>`)
	h.publish(feedGroup)
	if err := h.receive(harness.Patience); err != nil {
		t.Fatal(err)
	}
	h.IP(0, "link", "del", "eth0")
	h.IP(0, "route", "add", "default", "dev", "lo", "metric", "100")
	h.upgradeTo(program) // The feed moves to lo.
	h.upgradeTo(program) // It has to remember that lo is a substitute.
	h.createEth0()
	if err := h.receive(hostPolls); err != nil {
		return err
	}
	client := h.newClient()
	isAnswered := harness.Holds(hostPolls, func() bool {
		client.SetDeadline(time.Now().Add(100 * time.Millisecond))
		client.WriteToUDPAddrPort([]byte("hello"), netip.MustParseAddrPort(echoGroup))
		_, err := client.Read(make([]byte, 64))
		return err == nil
	})
	if !isAnswered {
		return errors.New("the accept of a group is deaf")
	}
	return nil
}

// UDP sockets and their clients go through an upgrade and a rollback.
func TestReleasesHandOverUDPSockets(t *testing.T) {
	t.Parallel()
	old := harness.Latest.Program(t)
	h := newUDPHost(t, old, feedsOnOnePort()+wildcardEcho)
	for _, group := range groupsOnOnePort {
		h.publish(group)
	}
	client := h.newClient()
	for _, program := range []string{harness.Kzfast(t), old, harness.Kzfast(t)} {
		h.upgradeTo(program)
		err := errors.Join(h.checkFeedsAreApart(), h.checkReplySources(client))
		if err != nil {
			t.Fatal(err)
		}
	}
}
