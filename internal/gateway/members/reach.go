package members

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/gateway/dial"
	"github.com/kzfast/kzfast/internal/gateway/report"
	"github.com/kzfast/kzfast/internal/util/coalesce"
	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	// doorPeriod is the time between two tries of the doors of a member to which
	// clients are being sent, or that took none the last time. In a large cluster it is longer,
	// as each member tries each other one: there is a try every doorPace. Only one that refuses
	// connections is tried again as soon as in a small one: a slow answer may be that of a busy
	// member, to which more tries are one more burden.
	doorPeriod = 150 * time.Millisecond
	doorPace   = 50 * time.Millisecond
	// It is looked doorLooks times in a period which are due.
	doorLooks = 3
	// doorIdlePeriod is the time between two looks while no member needs tries. SentTo ends that wait.
	doorIdlePeriod = 250 * time.Millisecond
	// doorTimeout bounds a try. A good one is believed for doorProof longer than the next one
	// takes to come.
	doorTimeout = 500 * time.Millisecond
	doorProof   = 200 * time.Millisecond
	// doorInterest is how long after the last client was sent there a member's doors
	// are tried: as long as its return says something against the member.
	doorInterest = 5 * time.Second
	// doorFailures is how many tries in a row must fail.
	doorFailures = 3
)

// reach finds out whether clients get in at the other members.
type reach struct {
	log     *slog.Logger
	tasks   *tasks.Group
	panics  *panics.Catcher
	dial    *dial.Dialer
	table   *balance.Directory
	tickets tls.ClientSessionCache // makes the next try of a TLS door cheap
	sent    chan struct{}          // a client was sent to another member; see SentTo

	transport cluster.Transport // see [Options]
}

func newReach(d *dial.Dialer, table *balance.Directory, p *panics.Catcher) *reach {
	return &reach{log: d.Log, tasks: d.Tasks, panics: p, dial: d, table: table, tickets: tls.NewLRUClientSessionCache(0), sent: make(chan struct{}, 1)}
}

// A doorWatch finds out whether clients get in at the other members, by
// asking where they would. A member that took connections and ceases to
// receives no more clients, although it lives for all other purposes. One that
// never did is left alone: clients may have another way to it than we have.
// It belongs to one goroutine.
type doorWatch struct {
	*reach
	members map[string]*doorState
	answers chan answer
	tries   sync.WaitGroup
}

// An answer is how one try ended.
type answer struct {
	member   string
	any, all bool  // doors that took the connection
	err      error // of one that did not
}

// A doorState is what is known of the doors of one member.
type doorState struct {
	tried    time.Time
	doors    []balance.Door
	sent     uint64    // clients sent there so far
	until    time.Time // the end of doorInterest
	reached  bool      // clients could get in at some time
	failures int       // tries that failed since
	refused  bool      // the last of them at once
	present  bool      // the member still takes part
	trying   bool      // the answer of a try is to come
}

// SentTo asks for an early look at the doors, unless they are known to be open: a client was
// sent to another member, and may open a second connection in a moment. Safe for any goroutine.
func (r *reach) SentTo(t *balance.Target) {
	if !r.table.Admits(t) {
		select {
		case r.sent <- struct{}{}:
		default:
		}
	}
}

// watch runs until the gateway stops.
func (r *reach) watch() {
	k := &doorWatch{reach: r, members: make(map[string]*doorState), answers: make(chan answer)}
	due := k.nextLook()
	defer k.tries.Wait()
	for {
		select {
		case <-r.tasks.Ctx.Done():
			return
		case <-due:
		case <-r.sent:
		case a := <-k.answers:
			k.judge(a, time.Now())
			if e := k.members[a.member]; e != nil && e.closed() {
				due = time.After(doorPeriod)
			}
			continue
		}
		k.look(time.Now())
		k.try()
		due = k.nextLook()
	}
}

func (k *doorWatch) nextLook() <-chan time.Time {
	now := time.Now()
	for _, e := range k.members {
		if e.trying || e.needsTries(now) {
			return time.After(k.pace() / doorLooks)
		}
	}
	return coalesce.After(doorIdlePeriod)
}

// needsTries reports whether clients were lately sent to the member, or its last try has failed.
func (e *doorState) needsTries(now time.Time) bool { return now.Before(e.until) || e.failures > 0 }

// look brings the list of members up to date.
func (k *doorWatch) look(now time.Time) {
	for _, e := range k.members {
		e.present = false
	}
	k.table.Doors(func(member string, doors []balance.Door, sent uint64) {
		e := k.members[member]
		if e == nil {
			e = new(doorState)
			k.members[member] = e
		}
		if e.sent != sent {
			e.sent, e.until = sent, now.Add(doorInterest)
		}
		e.doors, e.present = doors, true
	})
	for id, e := range k.members {
		if !e.present {
			k.table.SetSuspect(id, false)
			delete(k.members, id)
		}
	}
}

// period is the time between two tries of a member.
func (k *doorWatch) period(e *doorState) time.Duration {
	if e.closed() {
		return doorPeriod
	}
	return k.pace()
}

// pace is the usual one.
func (k *doorWatch) pace() time.Duration {
	return max(doorPeriod, time.Duration(len(k.members))*doorPace)
}

// closed reports whether a member has begun to refuse connections.
func (e *doorState) closed() bool { return e.refused && 0 < e.failures && e.failures < doorFailures }

// try connects to the doors that are due. A member that is slow to answer holds
// up no other.
func (k *doorWatch) try() {
	now := time.Now()
	for id, e := range k.members {
		if e.trying || now.Sub(e.tried) < k.period(e) || !e.needsTries(now) {
			continue
		}
		e.tried, e.trying = now, true
		doors := e.doors
		k.tries.Go(func() {
			a := k.tryDoors(doors)
			a.member = id
			select {
			case k.answers <- a:
			case <-k.tasks.Ctx.Done():
			}
		})
	}
}

// judge draws the conclusions from an answer that came now.
func (k *doorWatch) judge(a answer, now time.Time) {
	id, e := a.member, k.members[a.member]
	if e == nil {
		return
	}
	e.trying = false
	if a.all {
		k.table.SetOpen(id, now.Add(k.pace()+k.pace()/doorLooks+doorProof))
	}
	if a.any {
		k.table.SetSuspect(id, false)
		if e.failures >= doorFailures {
			k.log.Info("member takes clients again", "member", id)
		}
		e.reached, e.failures = true, 0
		return
	}
	if !e.reached {
		return
	}
	var late net.Error
	e.refused = !errors.As(a.err, &late) || !late.Timeout()
	if e.failures++; e.failures == doorFailures {
		k.table.SetSuspect(id, true)
		k.log.Warn("member takes no clients", "member", id, "err", a.err,
			"reason", "its client port is unreachable, so clients are sent to other members; if it is still running, check its firewall and its log")
	}
}

// tryDoors connects to each door.
func (r *reach) tryDoors(doors []balance.Door) answer {
	a := answer{all: true}
	for _, d := range doors {
		if err := r.Try(d); err != nil {
			a.all, a.err = false, err
		} else {
			a.any = true
		}
	}
	return a
}

// question is the shortest request that any HTTP server answers.
const question = "OPTIONS * HTTP/1.1\r\nHost: door\r\n\r\n"

// Try connects to a door and waits for an answer, because the kernel goes on
// accepting for a process that is stopped. Over TLS the first byte of the handshake will do: a busy
// member takes longer for the rest, and still serves its clients. So will a refusal: the
// member may want a certificate, and nothing is said that needs one of its own.
func (r *reach) Try(d balance.Door) error {
	addr, ok := r.dial.Address(d.Host, d.Port)
	if !ok {
		return fmt.Errorf("the address of %s is not known", d.Host)
	}
	c, err := r.connect(addr)
	if err != nil {
		return err
	}
	defer c.Close()
	probe := &probeConn{Conn: c}
	if c = probe; d.Secure {
		c = tls.Client(c, &tls.Config{ServerName: d.Host, InsecureSkipVerify: true, ClientSessionCache: r.tickets})
	}
	if _, err = io.WriteString(c, question); err == nil {
		_, err = io.ReadFull(c, make([]byte, 1))
	}
	if probe.responded || d.Secure && !errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return err
}

func (r *reach) connect(addr netip.AddrPort) (net.Conn, error) {
	if r.transport != nil {
		return r.transport.DialTimeout(addr.String(), doorTimeout)
	}
	return r.dial.Names.Dial(r.tasks.Ctx, &net.Dialer{Timeout: doorTimeout}, "tcp", addr)
}

// A probeConn notes whether the member has sent anything. Its timeout starts with the first read, so that the time
// which this member takes for its own part is not held against the other.
type probeConn struct {
	net.Conn
	responded bool
}

func (c *probeConn) Read(p []byte) (int, error) {
	if !c.responded {
		_ = c.SetDeadline(time.Now().Add(doorTimeout))
	}
	n, err := c.Conn.Read(p)
	c.responded = c.responded || n > 0
	return n, err
}

// Check connects to where clients of the other members arrive, for [admin.Doctor].
func (r *reach) Check(context.Context) []api.Finding {
	var (
		mu    sync.Mutex
		tries sync.WaitGroup
		list  []api.Finding
	)
	r.table.Doors(func(member string, doors []balance.Door, _ uint64) {
		for _, d := range doors {
			tries.Go(func() {
				if err := r.panics.Run("probe of a client port", func() error { return r.Try(d) }); err != nil {
					mu.Lock()
					defer mu.Unlock()
					list = append(list, report.Finding(api.Critical, "open that port in the firewalls between the members, and check that the name resolves to the member",
						"clients sent to %s cannot connect to port %d of %s: %v", member, d.Port, d.Host, err))
				}
			})
		}
	})
	tries.Wait()
	return list
}
