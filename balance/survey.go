package balance

import (
	"maps"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// A Prospect is a target with all that decides whether clients are sent there.
type Prospect struct {
	*Target
	Standing Standing
	Conns    int  // of its member, as it told last
	Hidden   bool // the member has another one, with the port and path of the balancer
	Sent     [numVias]uint64
	Outcomes Diagnosis
}

// Reason says in words what speaks against the target's standing, "" for [Active].
func (x *Prospect) Reason() string {
	if x.Standing == Failing || x.Standing == Unreached {
		return x.Outcomes.Reason()
	}
	return x.Standing.Reason()
}

// Survey lists the targets of each balancer URI, those included that get no clients now.
// They are sorted by URI. It waits for writers of the table, so it belongs off the event loops.
func (d *Directory) Survey() (uris []string, targets map[string][]Prospect) {
	d.mu.Lock()
	defer d.mu.Unlock()
	t := d.table.Load()
	targets = make(map[string][]Prospect)
	for uri, p := range t.pools {
		for _, r := range p.all {
			x := Prospect{Target: r.target, Standing: r.standing, Conns: int(r.target.load.conns.Load()), Hidden: !r.target.exact}
			x.Outcomes = r.target.diagnose()
			for i := range x.Sent {
				x.Sent[i] = r.target.sent[i].Load()
			}
			targets[uri] = append(targets[uri], x)
		}
		slices.SortStableFunc(targets[uri], func(a, b Prospect) int { return strings.Compare(a.URI, b.URI) })
	}
	return slices.Sorted(maps.Keys(targets)), targets
}

// Reason says in words what speaks against a standing, "" for [Active].
func (s Standing) Reason() string {
	return [...]string{
		"", "its member fails its clients", "clients that are redirected to its member do not arrive",
		"its member may not be accepting clients", "there is no connection to its member", "its member is full",
		"its member is draining", "its member is starting or stopping", "disabled by an operator",
	}[s]
}

// Why says what keeps the client of q from x, or what leads it there in spite of a verdict. near is as for [Directory.PickNear],
// and chosen is the result of the pick. Why is empty if only the cookie and the policy decide.
func (d *Directory) Why(q *Query, x *Prospect, near bool, chosen *Target) string {
	g := d.table.Load().group(q, near)
	if g == nil || !slices.Contains(g.withAvoided().targets, x.Target) {
		return whyNotListed(q, x, near)
	}
	isAvoided, isChosen := slices.Contains(g.avoided, x.Target), x.Target == chosen
	avoided := "its member is avoided, because " + x.Outcomes.Reason()
	if q.Affinity != NoAffinity && q.Cookie.Outcome(x.Target) == Hit {
		why := d.whyIneligible(g, q, x.Target, cookieBasis(near))
		switch {
		case why == "" && isAvoided && isChosen:
			return avoided + ", but the affinity cookie names it, and the client stays until it has been sent there during a lasting verdict"
		case why != "" && isAvoided && !isChosen:
			return avoided + "; the affinity cookie names it, but " + why
		case why != "" && !isChosen:
			return "the affinity cookie names its member, but " + why
		}
	}
	switch {
	case isAvoided && x.recordFor(near).isTrialDue(monotonic.Nanos(d.o.now())):
		return avoided + ", but the next client that its policy sends there is a trial"
	case isAvoided && isChosen:
		return avoided + ", but the client has tried all other members"
	case isAvoided:
		return avoided + ", and other targets are healthy"
	case isChosen:
		return ""
	case !d.isEligible(g, q, x.Target, onPolicy):
		return "a client with this address was sent there and has not arrived"
	case q.isDroppingClients(x.Target) && d.goesByLoad(q, near):
		return "load does not prefer its member, which has lately had far more than its turn of the new clients"
	}
	return ""
}

// goesByLoad reports whether the members' load has a say in where the client of q goes.
func (d *Directory) goesByLoad(q *Query, near bool) bool {
	switch q.Policy {
	case LeastConnections:
		return true
	case Random:
		return near || d.even.Load()
	case Auto:
		return d.even.Load()
	}
	return false
}

// whyNotListed says why x is not among the targets for the client of q.
func whyNotListed(q *Query, x *Prospect, near bool) string {
	switch {
	case x.class != q.Class:
		return "it is for clients of another protocol"
	case x.Secure && !q.Secure:
		return "it is for TLS clients only"
	case q.Secure && !x.Secure:
		return "it is for clients without TLS only"
	case x.Standing > Unlinked:
		return x.Standing.Reason()
	case x.Hidden:
		return "its member has another target with the balancer's port and path"
	case x.Standing != Active:
		return x.Reason() + ", and other targets are healthy"
	case near:
		return "this member cannot relay clients there; see 'kzfast alarms'"
	}
	return "the targets have just changed"
}
