//go:build linux

package hosts

import (
	"fmt"
	"os/exec"
	"strings"

	"github.com/kzfast/kzfast/e2e/harness"
)

// ip runs commands of ip(8) in a namespace. One process runs them all, so that a busy machine does not turn one change
// into several.
func (c *cell) ip(namespace string, commands ...string) {
	cmd := exec.CommandContext(c.t.Context(), "ip", "-n", namespace, "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	harness.Output(c.t, cmd)
}

func (h *host) ip(commands ...string) { h.c.ip(h.c.lab.Namespace(h.index), commands...) }

const defaultRoute = "route replace default via " + outsideIP

// mac outlasts the interface, as that of a VLAN or a bond does.
func (h *host) mac() string { return fmt.Sprintf("02:00:00:00:00:%02x", h.index+1) }

func (h *host) ipv6() string { return fmt.Sprintf("fd77::%d", h.index+1) }

// publish sets the host's addresses in DNS.
func (h *host) publish(addrs ...string) {
	h.addrs = addrs
	h.c.zone.Set(h.name, addrs...)
	var all []string
	for _, each := range h.c.hosts {
		all = append(all, each.addrs...)
	}
	h.c.zone.Set(publicName, all...)
}

// lease replaces the host's IPv4 address, as a DHCP client with dynamic DNS does.
func (h *host) lease(addr string) {
	h.c.dropBystander(h)
	h.ip("addr del "+h.addrs[0]+"/24 dev eth0", "addr add "+addr+"/24 dev eth0", defaultRoute)
	h.publish(addr)
}

// nextLease is an unused address that keeps the order of the members.
func (h *host) nextLease() string { return h.addrs[0] + "0" }

func (h *host) ifdown() {
	h.c.dropBystander(h)
	h.ip("link del eth0")
}

func (h *host) ifup(name string) {
	port := fmt.Sprintf("port%d", h.index)
	h.c.ip(h.c.lab.Prefix+"switch",
		fmt.Sprintf("link add %s type veth peer name %s address %s netns %s", port, name, h.mac(), h.c.lab.Namespace(h.index)),
		"link set "+port+" master br0 up")
	h.ip("addr add "+h.addrs[0]+"/24 dev "+name, "link set "+name+" up", defaultRoute)
}

// addDeadEnd adds an interface that has a carrier but leads to no other host.
func (h *host) addDeadEnd(name, prefix string) {
	h.ip("link add "+name+" type veth peer name "+name+"p", "addr add "+prefix+" dev "+name, "link set "+name+"p up", "link set "+name+" up")
}

func (h *host) iptables(rule string) {
	harness.Output(h.c.t, h.command(append([]string{harness.Installed(h.c.t, "iptables", "iptables"), "-w"}, strings.Fields(rule)...)...))
}

// addIPv6 gives every host an IPv6 address, which is not in DNS yet.
func (c *cell) addIPv6() {
	c.ip(c.lab.Namespace(outside), "addr add "+outsideIPv6+"/64 dev eth0 nodad")
	for _, h := range c.hosts {
		h.ip("addr add " + h.ipv6() + "/64 dev eth0 nodad")
	}
}

// removeIPv4 leaves the hosts with IPv6 alone.
func (c *cell) removeIPv4() {
	c.addIPv6()
	for _, h := range c.hosts {
		h.ip("addr del " + h.addrs[0] + "/24 dev eth0")
		h.publish(h.ipv6())
		h.write("resolv.conf", resolvConf(outsideIPv6))
		h.edit(`10\.77\.0\.(\d)`, "[fd77::$1]")
		if c.discovery != byName {
			h.edit(`0\.0\.0\.0`, "[::]")
		}
	}
}

func resolvConf(server string) string {
	return "search " + domain[1:] + "\nnameserver " + server + "\n"
}
