package load

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"runtime"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/bench/wire"
)

// A Swarm is many clients of a cluster that keep trying. Each asks the balancer
// at one of its addresses, follows the redirect to a member if it gets one, and is inside once
// a message has come back. A client that loses its member returns to the
// balancer at once, with the cookie it was given last. What happens to it is in
// the ledger, see [Swarm.Steps].
//
//	away ─▶ asking ──302──▶ entering ──echo──▶ inside
//	          ▲  ▲              │                 │
//	          │  └── waiting ◀──┴─ failed         │
//	          └────────────────────────── lost ───┘
//
// Ordinary clients follow no redirect: their member is the one at whose address
// they are connected, though a tunnel may lead on from there.
//
// All clients live on the goroutine that called NewSwarm, which keeps its
// thread; nothing happens between two calls of its methods.
type Swarm struct {
	o       SwarmOptions
	g       *generator
	echo    echoer
	clients []swarmClient
	request []byte            // the balancer's, without the cookie and the last line
	places  map[string]*place // by Location
	steps   []Step
	inside  int
	busy    []int32   // clients with a wait or a deadline, and some that have none any more
	next    time.Time // when these are looked at again
}

// SwarmOptions describe the clients. Doors, Host and Path are required.
type SwarmOptions struct {
	Doors   []netip.AddrPort // addresses of the balancer
	Host    string           // Host header for the balancer
	Path    string           // of the balancer URI
	Clients int
	AtOnce  int  // how many Enter has under way; 0 means 128
	Cookies bool // keep the balancer's cookie and send it back
	// Authorization is what a client, by its number, shows the balancer; nil is nothing.
	Authorization func(client int) string

	// Ordinary clients do not say that they follow redirects, and do not. They arrive
	// evenly at all doors, as DNS or a load balancer spreads them, those that return too:
	// with three doors, the cookie that they bring is another member's for two of three.
	Ordinary bool

	// Cert is the PEM file with the certificate that balancer and members show; empty is
	// without TLS. Each client offers its last session to every address.
	Cert string

	// Beat is the interval in which a client sends a message; it takes its
	// member for lost when the answer has not come by the next one. 0: never.
	Beat time.Duration
	// DoorTime and MemberTime bound the wait for an answer of the balancer at
	// one address, and of a member; 0 means 5 s.
	DoorTime, MemberTime time.Duration
}

// failedWait bounds the random wait after an attempt that led nowhere.
const failedWait = 100 * time.Millisecond

// swarmTick is how often waits and deadlines are looked at, swarmRest how long nothing need
// happen when there are none.
const (
	swarmTick = 5 * time.Millisecond
	swarmRest = 200 * time.Millisecond
)

// A place is where a redirect leads.
type place struct {
	name    string // ADDR:PORT
	addr    netip.AddrPort
	request []byte
}

// NewSwarm prepares clients that are away. It takes over the calling thread
// until Close.
func NewSwarm(o SwarmOptions) (*Swarm, error) {
	if len(o.Doors) == 0 || o.Clients < 1 || o.Clients > maxConns {
		return nil, fmt.Errorf("%d doors, %d clients: want at least one door and 1 to %d clients", len(o.Doors), o.Clients, maxConns)
	}
	for _, d := range []*time.Duration{&o.DoorTime, &o.MemberTime} {
		if *d == 0 {
			*d = 5 * time.Second
		}
	}
	descriptors()
	g := &generator{o: Options{Size: 16, Letter: 1, Text: true, Cert: o.Cert}, to: target{host: o.Host, path: o.Path}, buf: make([]byte, 64<<10), result: &Result{}}
	if err := g.arm(); err != nil {
		return nil, err
	}
	runtime.LockOSThread()
	s := &Swarm{o: o, g: g, echo: echoer{g: g}, places: make(map[string]*place)}
	s.request = g.request[:len(g.request)-len("\r\n")]
	if !o.Ordinary {
		s.request = follows(g.request, redirectOptional)
	}
	s.clients = make([]swarmClient, o.Clients)
	for i := range s.clients {
		s.clients[i] = swarmClient{c: g.add(s), door: rand.N(len(o.Doors))}
		if o.Ordinary {
			s.clients[i].door = i
		}
		if g.config != nil {
			own := g.config.Clone()
			own.ClientSessionCache = new(lastSession)
			s.clients[i].c.config = own
		}
	}
	return s, nil
}

// Close ends all connections and gives the thread back. Only Steps and Close
// may be called afterwards.
func (s *Swarm) Close() {
	if s.g == nil {
		return
	}
	s.g.closeAll()
	s.g = nil
	runtime.UnlockOSThread()
}

// Inside is the number of clients that have had an echo from their member.
func (s *Swarm) Inside() int { return s.inside }

// At is the number of clients inside a member, given as ADDR:PORT.
func (s *Swarm) At(member string) (n int) {
	for i := range s.clients {
		if v := &s.clients[i]; v.phase == phaseInside && v.target == member {
			n++
		}
	}
	return n
}

// Handshakes is the number of TLS handshakes so far, those that began a session and those
// that resumed one.
func (s *Swarm) Handshakes() (full, resumed int) { return s.g.full, s.g.resumed }

// Until serves the clients until done holds, which it reports, for at most the
// given time. An error means that a server answered wrongly or that the machine
// has no more addresses or files.
func (s *Swarm) Until(within time.Duration, done func() bool) (bool, error) {
	for end := time.Now().Add(within); !done(); {
		if time.Now().After(end) {
			return false, nil
		}
		if err := s.turn(); err != nil {
			return false, err
		}
	}
	return true, nil
}

// turn serves one batch of events. Waits and deadlines are looked at only when
// no event is left, so that an answer that lies there is never taken for late.
func (s *Swarm) turn() error {
	if s.o.Beat == 0 && s.inside == len(s.clients) {
		return s.g.turn(swarmRest)
	}
	events := s.g.ep.wait(swarmTick)
	if err := s.g.serve(events); err != nil {
		return err
	}
	if now := time.Now(); len(events) < len(s.g.ep.events) && !now.Before(s.next) {
		s.next = now.Add(swarmTick)
		return s.look(now)
	}
	return nil
}

// look serves the clients whose time has come.
func (s *Swarm) look(now time.Time) error {
	busy := s.busy
	s.busy = busy[:0]
	for _, at := range busy {
		v := &s.clients[at]
		if v.phase == phaseAway || v.due.IsZero() {
			v.busy = false
			continue
		}
		s.busy = append(s.busy, at)
		if !now.Before(v.due) {
			if err := s.overdue(v, now); err != nil {
				return err
			}
		}
	}
	return nil
}

// Enter sends clients that are away to the balancer, at most n of them, and returns when
// all are inside. Others follow as they get in.
func (s *Swarm) Enter(n int, within time.Duration) error {
	end, atOnce := time.Now().Add(within), cmp.Or(s.o.AtOnce, opening)
	came := s.inside
	for i := 0; i < len(s.clients) && n > 0; {
		for ; i < len(s.clients) && n > 0 && came < s.inside+atOnce; i++ {
			if v := &s.clients[i]; v.phase == phaseAway {
				if err := s.ask(v); err != nil {
					return err
				}
				n--
				came++
			}
		}
		goal := came
		if i < len(s.clients) && n > 0 {
			goal -= atOnce / 2
		}
		ok, err := s.Until(time.Until(end), func() bool { return s.inside >= goal })
		if err != nil {
			return err
		}
		if !ok {
			return fmt.Errorf("%d of %d clients are inside after %v", s.inside, came, within)
		}
	}
	return nil
}

// Arrive sends clients that are away to the balancer, at most n of them and so many each
// second, evenly, and returns when all that came are inside.
func (s *Swarm) Arrive(n, perSecond int, within time.Duration) error {
	var fault error
	began, came, next := time.Now(), 0, 0
	goal := s.inside + n
	ok, err := s.Until(within, func() bool {
		due := min(n, 1+int(time.Since(began).Seconds()*float64(perSecond)))
		for ; came < due && next < len(s.clients) && fault == nil; next++ {
			if v := &s.clients[next]; v.phase == phaseAway {
				fault = s.ask(v)
				came++
			}
		}
		return fault != nil || s.inside == goal
	})
	if err := errors.Join(fault, err); err != nil {
		return err
	}
	if !ok {
		return fmt.Errorf("%d clients are inside %v after %d began to arrive, want %d", s.inside, within, n, goal)
	}
	return nil
}

// Census counts the clients inside each member and reads the ledger since the last call.
func (s *Swarm) Census() Census {
	c := Census{make(map[string]int), Trips(s.Steps())}
	for i := range s.clients {
		if v := &s.clients[i]; v.phase == phaseInside {
			c.Places[v.target]++
		}
	}
	return c
}

// Leave lets the clients inside a member hang up and stay away. It returns
// their number.
func (s *Swarm) Leave(member string) (n int) {
	for i := range s.clients {
		if v := &s.clients[i]; v.phase == phaseInside && v.target == member {
			s.left(v)
			s.g.reset(v.c)
			v.phase = phaseAway
			n++
		}
	}
	return n
}

// Return sends all clients that are away to the balancer in one instant.
func (s *Swarm) Return() error {
	for i := range s.clients {
		if v := &s.clients[i]; v.phase == phaseAway {
			if err := s.ask(v); err != nil {
				return err
			}
		}
	}
	return nil
}

// Steps is the ledger since the last call.
func (s *Swarm) Steps() []Step {
	steps := s.steps
	s.steps = nil
	return steps
}

func (s *Swarm) note(v *swarmClient, what What, where string) {
	s.steps = append(s.steps, Step{time.Now(), v.c.at, what, where})
}

// placeOf reads a Location; nil for one that is no address.
func (s *Swarm) placeOf(location string) *place {
	if p, ok := s.places[location]; ok {
		return p
	}
	o := Options{URL: location, Cert: s.o.Cert, Conns: 1}
	var p *place
	if to, err := o.complete(); err == nil {
		p = &place{name: to.door(0).String(), addr: to.door(0)}
		p.request = append(follows(wire.AppendRequest(nil, to.host, to.path, s.g.key), redirectOptional), "\r\n"...)
	}
	s.places[location] = p
	return p
}

// unreachable reports whether a dial failed because of the other side.
func unreachable(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.EHOSTUNREACH) ||
		errors.Is(err, syscall.ENETUNREACH) || errors.Is(err, syscall.ECONNRESET)
}
