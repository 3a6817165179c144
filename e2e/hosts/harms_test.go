//go:build linux

package hosts

import (
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A harm is a row of the matrix: what happens to the victim, and what the members must do about it.
type harm struct {
	name   string
	script func(*cell)
	only   []discovery // nil means all
}

var (
	withNames     = []discovery{byName}
	withSeeds     = []discovery{byName, byAddress}
	withWildcards = []discovery{byAddress, byMulticast}
	withMulticast = []discovery{byMulticast}
)

var harms = []harm{
	{"absent-partner", absentPartner, withSeeds}, // the slowest comes first
	{"none", fromStart(func(*cell) {}), nil},

	{"debian-hosts", fromStart(func(c *cell) { c.victim.mapOwnName("127.0.1.1") }), nil},
	{"debian-hosts-on-both", fromStart(debianHostsOnBoth), withNames},
	{"debian-hosts-without-dns", fromStart(debianHostsWithoutDNS), withNames},
	{"localhost-alias", fromStart(func(c *cell) { c.victim.mapOwnName("::1", "127.0.0.1") }), withNames},
	{"loopback-first", fromStart(func(c *cell) { c.victim.mapOwnName("127.0.0.1", c.victim.addrs[0]) }), withNames},
	{"loopback-seed", fromStart(loopbackSeed), []discovery{byAddress}},
	{"advertised-name", fromStart(advertisedName), withWildcards},
	{"dual-stack", fromStart(dualStack), nil},
	{"ipv6-only", fromStart((*cell).removeIPv4), withSeeds},
	{"docker-first", fromStart(dockerFirst), nil},
	{"shared-vip", fromStart(sharedVIP), nil},

	{"dhcp", dhcp, nil},
	{"dhcp-after-crash", dhcpAfterCrash, nil},
	{"dhcp-renewal", dhcpRenewal, nil},
	{"ifdown-ifup", recreateInterface("eth0"), nil},
	{"renamed-interface", recreateInterface("eth1"), nil},
	{"late-interface", lateInterface, withWildcards},
	{"second-address", secondAddress, nil},
	{"vpn", vpn, nil},
	{"flapping-link", flappingLink, nil},
	{"flapping-address", flappingAddress, nil},
	{"blocked-feed", blockedFeed, nil},
	{"multicast-feed", multicastFeed, nil},

	{"debian-hosts-old-file", debianHostsWithOldFile, withNames},
	{"dhcp-stale-dns", dhcpWithStaleDNS, withNames},
	{"wrong-key", wrongKey, nil},
	{"wrong-name", wrongName, nil},
	{"blocked-multicast", blockedMulticast, withMulticast},
	{"ipv6-multicast", ipv6Multicast, withMulticast},
}

// fromStart returns the script for hosts that have a peculiarity before their members start.
func fromStart(prepare func(*cell)) func(*cell) {
	return func(c *cell) {
		prepare(c)
		c.start()
		c.wantHealed(0)
	}
}

func debianHostsOnBoth(c *cell) {
	for _, h := range c.hosts {
		h.mapOwnName("127.0.1.1")
	}
}

func debianHostsWithoutDNS(c *cell) {
	debianHostsOnBoth(c)
	for i, h := range c.hosts {
		c.zone.Set(h.name)
		other := c.hosts[1-i]
		h.write("hosts", h.read("hosts")+other.addrs[0]+" "+other.name+"\n")
	}
}

func loopbackSeed(c *cell) {
	c.edit(`<connect>tcp://`+c.victim.addrs[0], "<connect>tcp://127.0.0.1")
}

func advertisedName(c *cell) {
	c.edit(`</cluster>`, "<kz:advertise>$${member}</kz:advertise>$0")
}

func dualStack(c *cell) {
	c.addIPv6()
	c.victim.publish(c.victim.addrs[0], c.victim.ipv6())
}

// dockerFirst gives both hosts the same address, on an interface that precedes the victim's real one.
func dockerFirst(c *cell) {
	c.victim.ifdown()
	for _, h := range c.hosts {
		h.addDeadEnd("docker0", "172.17.0.1/16")
	}
	c.victim.ifup("eth0")
}

// sharedVIP gives both hosts the virtual address of a load balancer, as Docker Swarm does.
func sharedVIP(c *cell) {
	for _, h := range c.hosts {
		h.ip("addr add 10.0.9.2/32 dev lo", "addr add 10.0.9.2/32 dev eth0")
	}
}

func (c *cell) renumberVictim() {
	if c.discovery == byAddress {
		c.staleAddr = c.victim.addrs[0]
	}
	c.victim.lease(c.victim.nextLease())
}

func dhcp(c *cell) {
	c.form()
	c.renumberVictim()
	c.wantHealed(1)
}

// dhcpAfterCrash brings a member back under the same name at another address.
func dhcpAfterCrash(c *cell) {
	c.edit(`</cluster>`, "<kz:name>$${member}</kz:name>$0")
	c.form()
	c.victim.process.Kill()
	c.renumberVictim()
	c.victim.start()
	c.wantHealed(0)
}

// dhcpRenewal withdraws the address and adds it again, which the victim's own clients must survive too.
func dhcpRenewal(c *cell) {
	c.form()
	addr := c.victim.addrs[0] + "/24 dev eth0"
	c.victim.ip("addr del "+addr, "addr add "+addr, defaultRoute)
	c.wantHealed(0)
}

// recreateInterface restarts the partner afterwards, since only a newcomer depends on discovery.
func recreateInterface(name string) func(*cell) {
	return func(c *cell) {
		c.form()
		c.victim.ifdown()
		time.Sleep(3 * time.Second)
		c.victim.ifup(name)
		c.wantWhole()
		c.wantBystanders()
		c.partner.restart()
		c.wantHealed(1)
	}
}

func lateInterface(c *cell) {
	c.victim.ifdown()
	c.victim.addDeadEnd("docker0", "172.17.0.1/16")
	c.start()
	time.Sleep(3 * time.Second)
	c.victim.ifup("eth0")
	c.wantHealed(1)
}

func secondAddress(c *cell) {
	c.form()
	c.victim.ip("addr add 10.77.0.100/24 dev eth0", "addr add 10.1.0.1/24 dev eth0")
	c.wantHealed(0)
}

// vpn takes over the default route, and with it the route to the multicast group.
func vpn(c *cell) {
	c.form()
	c.victim.addDeadEnd("tun0", "10.8.0.2/24")
	c.victim.ip("route replace default dev tun0")
	c.wantWhole()
	c.partner.restart()
	c.wantHealed(0)
}

// flaps are the times for which a flapping network stays in each state.
var flaps = []time.Duration{200 * time.Millisecond, time.Second, 2 * time.Second, 200 * time.Millisecond, 3 * time.Second, time.Second}

// flappingLink leaves the victim with only docker0 whenever its link is down.
func flappingLink(c *cell) {
	c.victim.addDeadEnd("docker0", "172.17.0.1/16")
	c.form()
	for _, pause := range flaps {
		time.Sleep(pause)
		c.victim.ip("link set eth0 down")
		time.Sleep(pause)
		c.victim.ip("link set eth0 up", defaultRoute)
	}
	c.wantHealed(2)
}

// flappingAddress changes the address twelve times, as two DHCP servers that disagree do.
func flappingAddress(c *cell) {
	c.form()
	leases := []string{c.victim.nextLease(), c.victim.addrs[0]}
	for _, pause := range flaps {
		for _, addr := range leases {
			time.Sleep(pause)
			c.victim.lease(addr)
		}
	}
	c.wantHealed(3)
}

// debianHostsWithOldFile has a configuration that does not allow the member to listen beyond loopback.
func debianHostsWithOldFile(c *cell) {
	c.edit(`(<kz:addresses>\w+</kz:addresses>)?`, "")
	c.victim.mapOwnName("127.0.1.1")
	c.start()
	c.victim.wantDiagnosis(`loopback address.*<kz:addresses>`)
	c.victim.wantAlarm("member_address", time.Minute)
}

func dhcpWithStaleDNS(c *cell) {
	c.form()
	old := c.victim.addrs[0]
	c.renumberVictim()
	c.zone.Set(c.victim.name, old)
	c.victim.wantDiagnosis(`no longer has the address`)
	c.victim.publish(c.victim.addrs...)
	c.wantHealed(1)
}

const (
	blamesKey  = `(different|another|same) (cluster )?key`
	blamesName = `different cluster name|same <name>`
)

func wrongKey(c *cell) {
	c.victim.write("cluster.key", harness.Base64Of([]byte("the key from another kzfast new."))+"\n")
	c.start()
	for _, h := range c.hosts {
		h.wantDiagnosis(blamesKey, blamesName)
	}
}

func wrongName(c *cell) {
	c.victim.edit(`<name>gateway</name>`, "<name>other</name>")
	c.start()
	for _, h := range c.hosts {
		h.wantDiagnosis(blamesName, blamesKey)
	}
}

// blockedMulticast deafens a member that has heard its partner before.
func blockedMulticast(c *cell) {
	c.form()
	c.partner.stop()
	c.victim.iptables("-A INPUT -d 224.2.2.44 -j DROP")
	c.partner.iptables("-A INPUT -d 224.2.2.44 -s " + c.victim.addrs[0] + " -j DROP")
	c.partner.start()
	c.victim.wantDiagnosis(`^multicast`)
	for _, h := range c.hosts {
		h.iptables("-F INPUT")
	}
	c.wantHealed(0)
}

func ipv6Multicast(c *cell) {
	c.removeIPv4()
	c.start()
	c.victim.wantDiagnosis(`IPv[46]`)
}

func absentPartner(c *cell) {
	c.victim.start()
	partner := c.partner.name + "|" + c.partner.addrs[0]
	c.victim.wantAlarm(partner, time.Minute)
	c.victim.wantDiagnosis(partner)
	c.partner.start()
	c.wantHealed(0)
}
