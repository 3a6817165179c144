package rulestest

import (
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A rule is a row of the table. For each path, the first of its clauses that applies decides what the cell does.
type rule struct {
	name        string
	clauses     []clause
	fillsMemory bool // of the whole process, so its cells run before all others
}

// A clause has either a check, or the reason why the rule has nothing to say about its paths.
type clause struct {
	applies condition
	check   func(*cell)
	reason  string
}

type condition func(path) bool

func (c condition) check(f func(*cell)) clause { return clause{applies: c, check: f} }

func (c condition) exempt(reason string) clause { return clause{applies: c, reason: reason} }

func (c condition) and(other condition) condition {
	return func(p path) bool { return c(p) && other(p) }
}

func in(states ...state) condition {
	return func(p path) bool { return slices.Contains(states, p.state) }
}

func over(carriers ...*carrier) condition {
	return func(p path) bool { return slices.Contains(carriers, p.carrier) }
}

func ofType(kinds ...string) condition {
	return func(p path) bool { return slices.Contains(kinds, p.service.kind) }
}

func via(r route) condition { return func(p path) bool { return p.route == r } }

// A cell is one rule on one path. Its check sets the policy, and then starts the site: each cell has gateways of its own,
// because most reload or drain them.
type cell struct {
	*site
	subject, bystander identity
	occupant           *client  // see occupy
	ballast            *ballast // if the rule fills the memory
	resume             func()   // continues beside the other cells of such a rule, once all have called it
}

func newCell(t *testing.T, p path) *cell {
	c := &cell{site: newSite(t, p, policy{}), subject: newSubject(), bystander: newBystander()}
	if p.state == awaitingLogin {
		c.requireLogin()
	}
	return c
}

func (c *cell) requireLogin() {
	c.login, c.users = byPassword, []string{c.subject.user, c.bystander.user}
	if c.carrier == tcpStream { // which has no other place for credentials
		c.login = byCertificate
		c.requireCertificate()
	}
}

func (c *cell) requireCertificate() {
	c.clientCAs = append(c.clientCAs[:0:0], c.subject.ca, c.bystander.ca)
}

// arrivals returns how many connections, handshakes and requests have reached the backend on behalf of clients.
func (c *cell) arrivals() int {
	if c.backend == nil || c.service.kind == "broadcast" {
		return 0
	}
	arrivals, _ := c.backend.counts()
	return arrivals
}

// closeAll returns when the backend has read all that it will ever get from the clients.
func (c *cell) closeAll() {
	c.t.Helper()
	for _, cl := range c.clients {
		cl.close()
	}
	if c.arrivals() > 0 && c.carrier != udpFlow {
		await(c.t, "the backend connections end", func() bool { _, open := c.backend.counts(); return open == 0 })
	}
}

// The subtests are named RULE/PATH. Not parallel: one rule fills the memory of the process.
func TestEveryRuleOnEveryPath(t *testing.T) {
	testkit.Slow(t)
	for _, r := range rules {
		t.Run(r.name, func(t *testing.T) {
			var ballast *ballast
			if r.fillsMemory {
				ballast = limitMemory(t)
			} else {
				t.Parallel()
			}
			for _, p := range paths {
				t.Run(p.name, func(t *testing.T) { r.run(t, p, ballast) })
			}
		})
	}
}

func (r rule) run(t *testing.T, p path, ballast *ballast) {
	i := slices.IndexFunc(r.clauses, func(c clause) bool { return c.applies(p) })
	if i < 0 || r.clauses[i].check == nil && r.clauses[i].reason == "" {
		t.Fatal("the rule has neither a check for this path, nor a reason why it needs none")
	}
	if reason := r.clauses[i].reason; reason != "" {
		t.Log("does not apply:", reason)
		return
	}
	if !r.fillsMemory {
		t.Parallel()
	}
	c := newCell(t, p)
	c.ballast, c.resume = ballast, t.Parallel
	r.clauses[i].check(c)
}
