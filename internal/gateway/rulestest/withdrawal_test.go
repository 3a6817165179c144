package rulestest

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const (
	// grace is how long a request that a backend already has may take to finish when its user has lost access.
	grace = time.Second
	// tick is by how much a gateway's coarse timers may fire early.
	tick = 200 * time.Millisecond
	// lifetime is that of a login that expires. It is long enough to reach any state on all but an overloaded machine.
	lifetime = 1500 * time.Millisecond
	// lateMessage is what a withdrawn client sends, in spite of the Close frame.
	lateMessage = "late message"
)

// A withdrawal takes access away from the subject after it has come.
type withdrawal struct {
	byReload func() // changes the policy. The withdrawal is complete when the reload returns
	byItself func() // returns when new clients are refused. The gateway may need a moment for the others

	closeCode int
	refusal   int           // the status for the subject's next attempt
	minLife   time.Duration // for which the client must last at least, from its start
	grace     time.Duration // for a response that has begun
	spares    []holding     // which go on, if they have begun
}

func withdrawsAddress(c *cell) {
	c.trustsProxy = true
	c.withdraws(withdrawal{closeCode: 1008, refusal: http.StatusForbidden, byReload: func() { c.acceptOptions = element("kz:client.deny", loopback) }})
}

func withdrawsOrigin(c *cell) {
	c.origins = []string{c.bystander.origin, c.subject.origin}
	c.withdraws(withdrawal{closeCode: 1008, refusal: http.StatusForbidden, spares: []holding{holdsDownload}, byReload: func() { c.origins = c.origins[:1] }})
}

func withdrawsUser(c *cell) {
	c.requireLogin()
	c.withdraws(withdrawal{closeCode: 1008, refusal: http.StatusUnauthorized, grace: grace, byReload: func() { c.users = []string{c.bystander.user} }})
}

func kicksUser(c *cell) {
	c.requireLogin()
	c.start()
	c.occupy()
	cl := c.enter(c.subject)
	c.members[0].call("POST", "/api/v1/sessions/close", `{"filter":["user=`+c.subject.user+`"]}`)
	cl.await("the client is closed or refused", func(o observed) bool { return o.hasEnded() })
	cl.send(lateMessage)
	c.occupant.wantServed()
	c.release()
	c.closeAll()
	c.wantNoMessages()
}

func withdrawsCAByReload(c *cell) {
	c.requireCertificate()
	c.withdraws(withdrawal{closeCode: 1008, refusal: disconnected, grace: grace, byReload: func() {
		c.removeCA()
		c.truststore = "changed.pem" // or the watcher of the old file might be faster than the reload
	}})
}

func withdrawsCAByFile(c *cell) {
	c.requireCertificate()
	c.withdraws(withdrawal{closeCode: 1008, refusal: disconnected, grace: grace, byItself: c.removeCAFromFile})
}

func (c *cell) removeCA() { c.clientCAs = []*testkit.Identity{c.bystander.ca} }

func (c *cell) removeCAFromFile() {
	c.removeCA()
	c.writeTruststore()
	for _, m := range c.members {
		m.awaitLog("certificates changed")
	}
}

func expiresToken(c *cell) {
	c.login = byToken
	c.withdraws(withdrawal{closeCode: 1008, refusal: http.StatusUnauthorized, minLife: lifetime, spares: []holding{holdsDownload}, byItself: func() {
		<-time.After(time.Until(c.subject.expires))
		c.subject.expires = time.Now().Add(-time.Minute) // a new login tolerates 30 s of clock skew
	}})
}

func expiresSession(c *cell) {
	c.requireLogin()
	c.sessionTimeout = lifetime
	c.withdraws(withdrawal{closeCode: 1000, minLife: lifetime, spares: []holding{holdsDownload}, byItself: func() { <-time.After(lifetime) }})
}

// withdraws checks that the subject is closed or refused and reported, that nothing of it reaches the backend afterwards, and
// that the bystander is left alone.
func (c *cell) withdraws(w withdrawal) {
	c.start()
	if c.sessionTimeout == 0 { // which would end the bystander too
		c.occupy()
	}
	entered := time.Now()
	cl := c.enterWithin(w.minLife)
	isSpared := c.state == served && slices.Contains(w.spares, c.carrier.holds)
	hasBegun := c.state == served || c.isAdmittedWhileWaiting()

	withdrawn := time.Now()
	if w.byReload != nil {
		w.byReload()
		c.wantReported(c.reload(), !isSpared)
	} else {
		w.byItself()
	}
	switch {
	case isSpared:
		holdsWithin(grace+tick, func() bool { return cl.observed().hasEnded() })
		cl.wantServed()
		return
	case w.byItself != nil && hasBegun:
		cl.awaitEnd()
	case w.byItself != nil: // a gateway may also leave it waiting, and refuse it when its turn comes
		holdsWithin(time.Second, func() bool { return c.state != idle && cl.observed().hasEnded() })
	}

	before := c.arrivals()
	cl.send(lateMessage)
	if c.occupant != nil {
		c.occupant.wantServed()
	}
	c.release()
	if hasBegun {
		c.wantClosed(cl, w, entered, withdrawn)
	} else {
		c.wantTurnedAway(cl, w)
	}
	cl.send(lateMessage)

	if c.sessionTimeout == 0 {
		c.connect(c.subject).wantRefused(w.refusal) // with a TLS session to resume
	} else {
		c.sessionTimeout = 0
		c.reload()
	}
	if c.carrier != udpFlow {
		c.connect(c.bystander).wantServed() // by now the gateway has dealt with all who came earlier
		before++
	}
	c.wantArrivals(before)
	c.wantNoMessages()
}

// enterWithin is enter for a subject whose login ends after life, unless that is 0.
func (c *cell) enterWithin(life time.Duration) *client {
	if life > 0 {
		t := c.t
		defer func() { c.t = t }()
		c.subject.expires = time.Now().Add(life)
		c.t = hurried{t, c.subject.expires}
	}
	return c.enter(c.subject)
}

// A hurried test is skipped if it fails because the machine was too slow for its deadline.
type hurried struct {
	testing.TB
	deadline time.Time
}

func (h hurried) Fatalf(format string, args ...any) {
	h.Helper()
	if time.Now().After(h.deadline.Add(-tick)) {
		h.Skipf("the login expired before the test was ready: "+format, args...)
	}
	h.TB.Fatalf(format, args...)
}

func (c *cell) wantReported(closed int, isEnded bool) {
	c.t.Helper()
	least, most := 1, len(c.members)
	switch {
	case !isEnded:
		least, most = 0, 0
	case c.state == idle || c.state == awaitingLogin: // it has nothing that was admitted, and may be judged when it goes on
		least = 0
	}
	if closed < least || closed > most {
		c.t.Errorf("the reload reports %d closed connections, want %d to %d", closed, least, most)
	}
}

func (c *cell) wantClosed(cl *client, w withdrawal, entered, withdrawn time.Time) {
	c.t.Helper()
	o, isResponse := cl.awaitEnd(), c.carrier.holds != holdsSession
	switch {
	case c.carrier.closeCodes && o.closeCode != w.closeCode:
		c.t.Errorf("want close code %d: %v", w.closeCode, cl)
	case o.endedAt.Sub(entered) < w.minLife-tick:
		c.t.Errorf("ended after %v, want %v", o.endedAt.Sub(entered), w.minLife)
	case isResponse && o.err == nil:
		c.t.Errorf("the aborted response looks complete: %v", cl)
	case isResponse && o.endedAt.Sub(withdrawn) < w.grace-tick:
		c.t.Errorf("aborted after %v, want %v to finish", o.endedAt.Sub(withdrawn), w.grace)
	}
}

// wantTurnedAway checks what a client sees that was still waiting for its response, or sends its next request.
func (c *cell) wantTurnedAway(cl *client, w withdrawal) {
	c.t.Helper()
	if c.state == idle {
		cl = c.next(cl, c.subject)
	}
	switch o := cl.awaitResponse(); o.status() {
	case disconnected, http.StatusUnauthorized, http.StatusForbidden:
	case http.StatusSwitchingProtocols:
		mustLogInAgain := c.state == awaitingLogin && cl.awaitEnd().closeCode == 1012 // the login server may know a user whom the file does not
		if cl.awaitEnd().closeCode != w.closeCode && !mustLogInAgain {
			c.t.Errorf("want a refusal, or close code %d: %v", w.closeCode, cl)
		}
	default:
		c.t.Errorf("not refused: %v", cl)
	}
}

// wantNoMessages checks that neither the backend nor another subscriber has got a message of the withdrawn client.
func (c *cell) wantNoMessages() {
	c.t.Helper()
	var got string
	if c.backend != nil {
		got = c.backend.received.String()
	}
	if c.occupant != nil {
		got += c.occupant.received.String()
	}
	for _, message := range []string{heldMessage, lateMessage} {
		if strings.Contains(got, message) {
			c.t.Errorf("the %s of the withdrawn client was delivered", message)
		}
	}
}
