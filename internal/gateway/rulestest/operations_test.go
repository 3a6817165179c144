package rulestest

import (
	"encoding/json"
	"net/http"
	"strings"
	"time"
)

func refusesWhenFull(c *cell) {
	c.start()
	c.occupy()
	c.resume()
	c.ballast.fill(c.members...)
	before := c.arrivals()
	c.next(c.occupant, c.subject).wantRefused(http.StatusServiceUnavailable)
	c.occupant.wantServed()
	c.wantArrivals(before)
}

// drains follows the table in the manual (zero-downtime.md, "Graceful shutdown and draining").
func drains(c *cell) {
	const deadline = time.Second
	c.start()
	if c.state == queued {
		c.occupy()
	}
	cl, began := c.enter(c.subject), time.Now()
	c.members[0].drain(deadline.String())
	c.members[0].awaitLog("drained")
	switch c.state {
	case awaitingLogin:
		c.release()
		c.wantJudgedByDrain(cl)
		return
	case idle:
		if !cl.conn.isClosed() {
			c.t.Error("the idle connection stays open")
		}
	default:
		c.wantDrained(cl, began.Add(deadline))
	}
	if c.route != tunneled { // where it waits for another inner gateway
		c.release()
		c.wantJudgedByDrain(c.connect(c.bystander))
	}
}

func (c *cell) wantDrained(cl *client, deadline time.Time) {
	c.t.Helper()
	switch o := cl.awaitEnd(); {
	case o.status() != c.successStatus(): // it was still waiting
	case c.carrier.closeCodes && o.closeCode != 1001:
		c.t.Errorf("want close code 1001: %v", cl)
	case c.carrier.holds != holdsSession && (o.err == nil || o.endedAt.Before(deadline.Add(-tick))):
		c.t.Errorf("want the response to be aborted at the deadline, not %v before: %v", deadline.Sub(o.endedAt), cl)
	}
}

// wantJudgedByDrain checks a client that comes during a drain.
func (c *cell) wantJudgedByDrain(cl *client) {
	c.t.Helper()
	switch {
	case c.carrier == otherUpgrade:
		cl.wantServed()
	case c.carrier.holds == holdsSession:
		cl.wantRefused(http.StatusServiceUnavailable)
	case !cl.wantServed().observed().response.Close && !c.http2:
		c.t.Errorf("no Connection: close: %v", cl)
	}
}

// An accessRecord is a line of the access log.
type accessRecord struct {
	Msg, Client, User, Service string
	Status                     int
}

// logsAccess checks that there is one record for a client that leaves, also while it waits, and one for a refused request.
func logsAccess(c *cell) {
	var user string
	if c.carrier != udpFlow && c.carrier != tcpStream {
		c.requireLogin()
		user = c.subject.user
	}
	if c.carrier == udpFlow {
		c.acceptOptions = element("ws.inactivity.timeout", "1 s") // the only way for it to leave
	}
	c.start()
	if c.state == queued {
		c.occupy()
	}
	cl := c.enter(c.subject)
	if c.state == awaitingLogin {
		c.release()
		cl.wantServed()
	}
	kind := "request"
	if c.carrier.holds == holdsSession && c.service.kind != "http.proxy" && cl.observed().status() == c.successStatus() {
		kind = "session"
	}
	cl.close()
	c.release() // a gateway that does not read from a waiting client notices only now
	c.wantRecord(cl, func(r accessRecord) bool { return r.Msg == kind && r.User == user && r.Service == c.name })

	if user != "" && c.carrier != extendedWebSocket { // whose request gets 101 before the login
		c.subject.user = stranger
		refused := c.connect(c.subject)
		refused.wantRefused(http.StatusUnauthorized)
		c.wantRecord(refused, func(r accessRecord) bool { return r.Msg == "request" && r.Status == http.StatusUnauthorized })
	}
}

func (c *cell) wantRecord(cl *client, matches func(accessRecord) bool) {
	c.t.Helper()
	count := func() (n int) {
		for _, m := range c.members {
			if n > 0 { // each gateway on the way has its own record
				break
			}
			for line := range strings.Lines(m.accessLog.String()) {
				var r accessRecord
				if json.Unmarshal([]byte(line), &r) == nil && r.Client == cl.conn.LocalAddr().String() && matches(r) {
					n++
				}
			}
		}
		return n
	}
	await(c.t, "the access log has "+cl.id.user, func() bool { return count() > 0 })
	if n := count(); n > 1 {
		c.t.Errorf("the access log has %d records of %v", n, cl)
	}
}
