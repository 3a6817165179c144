//go:build linux

package fleets

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"time"
)

const (
	// settleTime covers the linger of a drain, and links that break or return just after the members have agreed.
	settleTime = maxMergeTime

	maxProbedMembers = 10 // the number of clients grows with the square of the members
	turnsPerMember   = 2
)

// change makes the last member take no more clients, if the scenario asks for that. No event stops or starves that member.
func (c *cluster) change() {
	if !c.Is("change", "none") {
		c.changed = c.members[len(c.members)-1]
		c.operate(c.changed, "drain", map[string]any{"force": true})
	}
}

// changeAndAwait makes the change on a healthy network.
func (c *cluster) changeAndAwait() {
	c.change()
	c.await("stale-advert", "the change", maxAdvertTime, c.members)
}

// checkAdvertArrives requires that all members soon know of the change, even those whose links are not back yet.
func (c *cluster) checkAdvertArrives() {
	if c.changed == nil {
		return
	}
	time.Sleep(maxAdvertTime)
	for _, m := range c.members {
		if state := c.targetStates(m)[targetOf(c.changed)]; state != c.stateOf(c.changed) {
			c.w.Failf("stale-advert", "%v after TCP has recovered, %s still has the state %q for %s", maxAdvertTime, m.name, state, c.changed.name)
			return
		}
	}
}

func (c *cluster) undoChange() {
	m := c.changed
	c.changed = nil
	c.operate(m, "undrain", nil)
}

// operate gives m a command in a scenario with a drain, and otherwise reloads it.
func (c *cluster) operate(m *member, command string, request any) {
	var err error
	if c.Is("change", "drain") {
		err = m.gateway.Admin(http.MethodPost, "/api/v1/members/self/"+command, request, nil)
	} else {
		err = m.gateway.Reload(c.config(m))
	}
	if err != nil {
		c.w.Fatalf("change-refused", "%s: %v", m.name, err)
	}
}

// stateOf returns the state that m's target should have in a balancer, or "" if it should not be listed.
func (c *cluster) stateOf(m *member) string {
	switch {
	case m != c.changed:
		return "active"
	case c.Is("change", "drain"):
		return "draining"
	}
	return ""
}

// checkClients requires that each balancer sends new clients to all members but the changed one, and nowhere else.
func (c *cluster) checkClients() {
	if len(c.members) > maxProbedMembers {
		return
	}
	time.Sleep(settleTime)
	c.w.Host("clients").Start("clients", nil).Do(func() {
		for _, entry := range c.members {
			if err := c.checkBalancer(entry); err != nil {
				c.w.Failf("misrouted", "the balancer of %s: %v", entry.name, err)
				return
			}
		}
	})
}

func (c *cluster) checkBalancer(entry *member) error {
	served := make(map[string]int)
	for range turnsPerMember * len(c.members) {
		domain, err := openThrough(entry.domain(), publicName, "follow")
		if err != nil {
			return err
		}
		served[domain]++
	}
	for _, m := range c.members {
		n := served[m.domain()]
		if hasClients := n > 0; hasClients != (m != c.changed) {
			return fmt.Errorf("%s, whose state is %q, has got %d clients", m.name, c.stateOf(m), n)
		}
	}
	return nil
}

// openThrough asks the member at domain for a WebSocket to host, and follows a redirect of its balancer. It returns the domain
// of the member that accepts the WebSocket. follow is the value of the header Kz-Redirect.
func openThrough(domain, host, follow string) (string, error) {
	conn, err := net.DialTimeout("tcp", net.JoinHostPort(domain, "80"), plainTimeout)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(plainTimeout))
	_, err = fmt.Fprintf(conn, "GET /chat HTTP/1.1\r\nHost: %s\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"+
		"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nKz-Redirect: %s\r\n\r\n", host, follow)
	if err != nil {
		return "", err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusSwitchingProtocols {
		return domain, nil
	}
	to, err := response.Location()
	if err != nil || host != publicName {
		return "", fmt.Errorf("%s answers a client with %s", domain, response.Status)
	}
	return openThrough(to.Hostname(), to.Hostname(), "follow, followed")
}
