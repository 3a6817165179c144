package load

import (
	"errors"
	"math/rand/v2"
	"strings"
	"time"
)

type phase uint8

const (
	phaseAway     phase = iota // does not try
	phaseWaiting               // tries again when due
	phaseAsking                // the balancer has its request
	phaseEntering              // a member has its request
	phaseInside                // a message has come back
)

// A swarmClient is one client of a [Swarm].
type swarmClient struct {
	c      *conn
	phase  phase
	door   int    // index of the balancer's address to ask next
	shut   int    // addresses that failed one after the other
	target string // the member it was sent to last
	cookie string
	due    time.Time // end of a wait, deadline of an answer, next beat; zero for none
	busy   bool      // it is in the swarm's list of those
}

// ask sends the client to the balancer, at the next address that can be reached.
func (s *Swarm) ask(v *swarmClient) error {
	if !v.busy {
		v.busy = true
		s.busy = append(s.busy, int32(v.c.at))
	}
	request := s.request[:len(s.request):len(s.request)]
	if v.cookie != "" {
		request = append(append(append(request, "Cookie: "...), v.cookie...), "\r\n"...)
	}
	if s.o.Authorization != nil {
		request = append(append(append(request, "Authorization: "...), s.o.Authorization(v.c.at)...), "\r\n"...)
	}
	request = append(request, "\r\n"...)
	for ; v.shut < len(s.o.Doors); v.shut++ {
		err := s.g.dial(v.c, s.o.Doors[v.door%len(s.o.Doors)], request)
		if err == nil {
			v.phase, v.due = phaseAsking, time.Now().Add(s.o.DoorTime)
			return nil
		}
		if !unreachable(err) {
			return err
		}
		s.pass(v)
	}
	s.wait(v)
	return nil
}

// wait lets the client try again a little later.
func (s *Swarm) wait(v *swarmClient) {
	v.shut = 0
	v.phase, v.due = phaseWaiting, time.Now().Add(rand.N(failedWait))
}

// enter sends the client to the member a redirect names.
func (s *Swarm) enter(v *swarmClient, location string) error {
	to := s.placeOf(location)
	if to == nil {
		s.note(v, Failed, location)
		s.wait(v)
		return nil
	}
	v.shut, v.target = 0, to.name
	s.note(v, Sent, to.name)
	v.phase, v.due = phaseEntering, time.Now().Add(s.o.MemberTime)
	err := s.g.dial(v.c, to.addr, to.request)
	if err != nil && unreachable(err) {
		s.fail(v)
		return nil
	}
	return err
}

// fail ends an attempt without a connection.
func (s *Swarm) fail(v *swarmClient) {
	s.note(v, Failed, v.target)
	s.wait(v)
}

// lose ends a stay inside against the client's will.
func (s *Swarm) lose(v *swarmClient) error {
	s.left(v)
	return s.ask(v)
}

// left notes the end of a stay. Ordinary clients of one door return to all in equal number.
func (s *Swarm) left(v *swarmClient) {
	s.inside--
	s.note(v, Lost, v.target)
	if n := len(s.o.Doors); s.o.Ordinary {
		v.door += v.c.at / n % n
	}
}

// pass goes on from a door that does not answer to a neighbour: half of the ordinary clients
// to either, so that the next door does not get all of them.
func (s *Swarm) pass(v *swarmClient) {
	v.door++
	if n := len(s.o.Doors); s.o.Ordinary && v.c.at/(n*n)%2 == 1 {
		v.door += n - 2
	}
}

// ended goes on after the connection of the client has ended.
func (s *Swarm) ended(v *swarmClient) error {
	switch v.phase {
	case phaseInside:
		return s.lose(v)
	case phaseAsking:
		s.pass(v)
		v.shut++
		return s.ask(v)
	case phaseEntering:
		s.fail(v)
	}
	return nil
}

// gone implements driver.
func (s *Swarm) gone(c *conn, _ error) error { return s.ended(&s.clients[c.at]) }

// data implements driver.
func (s *Swarm) data(c *conn, p []byte) error {
	v := &s.clients[c.at]
	if c.open {
		return s.hear(v, p)
	}
	r, rest, ok, err := c.response(p)
	if err != nil || !ok {
		return err
	}
	if set := r.Header("Set-Cookie"); set != "" && s.o.Cookies {
		v.cookie, _, _ = strings.Cut(set, ";")
	}
	switch location := r.Header("Location"); {
	case r.Status == 101 && r.Header("Sec-WebSocket-Accept") == s.g.accept:
		if v.phase == phaseAsking { // served where it asked
			v.target = s.o.Doors[v.door%len(s.o.Doors)].String()
			if to := s.placeOf(r.Header("Kz-Location")); to != nil {
				v.target = to.name
			}
			v.shut, v.phase = 0, phaseEntering
		}
		c.open = true
		s.echo.send(c, 1)
		return s.hear(v, rest)
	case r.Status/100 == 3 && location != "" && !s.o.Ordinary:
		s.g.close(c)
		return s.enter(v, location)
	}
	s.g.close(c)
	return s.ended(v)
}

// hear takes what a member sends.
func (s *Swarm) hear(v *swarmClient, p []byte) error {
	n, err := s.g.frames(v.c, p)
	if n > 0 && v.phase == phaseEntering {
		v.phase, v.due = phaseInside, time.Time{}
		if s.o.Beat > 0 {
			v.due = time.Now().Add(rand.N(s.o.Beat))
		}
		s.inside++
		s.note(v, Entered, v.target)
	}
	if errors.Is(err, errPeerClosed) {
		s.g.close(v.c)
		return s.ended(v)
	}
	return err
}

// overdue is called when a client's time has come.
func (s *Swarm) overdue(v *swarmClient, now time.Time) error {
	if v.phase == phaseWaiting {
		return s.ask(v)
	}
	if v.phase == phaseInside && v.c.sent == v.c.v.seq {
		s.echo.send(v.c, 1)
		v.due = now.Add(s.o.Beat)
		return nil
	}
	s.g.reset(v.c)
	return s.ended(v)
}
