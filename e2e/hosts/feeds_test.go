//go:build linux

package hosts

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// addServices adds a balancer and the service behind it at path. The arguments are their other elements.
func (c *cell) addServices(path, balancer, service string) {
	public := "wss://" + publicName + path
	service = strings.Replace(service, "<type>", "<balance>"+public+"</balance><type>", 1)
	c.edit(`<security>`, fmt.Sprintf(`<service><name>public %[1]s</name><accept>%[2]s</accept><type>balancer</type>%[3]s</service>
		<service><name>%[1]s</name><accept>wss://$${member}/%[1]s</accept>%[4]s</service>$0`, path[1:], public, balancer, service))
}

// tick writes message to w until that fails or the test ends.
func (c *cell) tick(w io.Writer, message string) {
	for c.t.Context().Err() == nil {
		if _, err := io.WriteString(w, message); err != nil {
			return
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// checkFeed subscribes under a name at the victim's address, and waits for a message.
func (c *cell) checkFeed(name string) error {
	conn, err := c.dial(c.victim.addrs[0], name, "/feed")
	if err != nil {
		return err
	}
	defer hangUp(conn)
	return c.receive(conn, "tick", 2*time.Second)
}

func (c *cell) checkOwnFeed() error { return c.checkFeed(c.victim.name) }

func (c *cell) wantFeedTargets(want ...*host) {
	for _, h := range c.hosts {
		c.require("feed", poll(c.limit, func() error { return h.checkTargets("/feed", want...) }))
	}
}

func (h *host) wantReadiness(want int) {
	h.c.require("readiness", poll(h.c.limit, func() error {
		status, _, err := h.get("/ready?require=backends")
		if err == nil && status != want {
			return fmt.Errorf("%s responds with %d, want %d", h, status, want)
		}
		return err
	}))
}

func blockedFeed(c *cell) {
	c.serve(outside, ":9001", webSocket(func(ws *harness.WSConn) {
		go c.tick(ws, "\x81\x04tick")
		serveEcho(ws)
	}))
	c.addServices("/feed", "", "<connect>ws://"+outsideIP+":9001/</connect><type>broadcast</type>")
	c.form()
	c.must(poll(harness.Patience, c.checkOwnFeed))

	c.victim.iptables("-A OUTPUT -p tcp --dport 9001 -j REJECT --reject-with tcp-reset")
	c.wantFeedTargets(c.partner)
	c.require("feed", poll(c.limit, func() error { return c.checkFeed(publicName) }))
	c.victim.wantReadiness(http.StatusServiceUnavailable)
	c.partner.wantReadiness(http.StatusOK)
	c.victim.wantAlarm("back_end_down", 0)
	c.victim.wantDiagnosis(outsideIP + ":9001")

	c.victim.iptables("-F OUTPUT")
	c.wantFeedTargets(c.hosts...)
	c.require("feed", poll(c.limit, c.checkOwnFeed))
	c.victim.wantReadiness(http.StatusOK)
	c.wantBystanders()
}

// multicastFeed recreates the interface on which a service has joined a group.
func multicastFeed(c *cell) {
	const group = "239.1.1.1:5000"
	c.must(c.lab.Enter(outside, func() error {
		conn, err := net.Dial("udp4", group)
		if err == nil {
			c.t.Cleanup(func() { conn.Close() })
			go c.tick(conn, "tick")
		}
		return err
	}))
	c.addServices("/feed", "", "<type>broadcast</type><properties><accept>udp://"+group+"</accept></properties>")
	c.form()
	c.must(poll(harness.Patience, c.checkOwnFeed))
	c.victim.ifdown()
	c.victim.ifup("eth0")
	c.require("feed", poll(c.limit, c.checkOwnFeed))
	c.wantHealed(1)
}
