package balancers

import (
	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
)

// ways are the values of the label via.
var ways = [...]string{
	balance.ViaHandshake: "handshake", balance.ViaHTTP: "http", balance.ViaWSE: "wse", balance.ViaSSE: "sse",
	balance.ViaRelay: "relay", balance.ViaHere: "here",
}

var stickies = [...]string{balance.Hit: "hit", balance.Miss: "miss", balance.Invalid: "invalid"}

// SentOn is the number of clients that balancers here sent to other members.
func (l *Balancers) SentOn() (n uint64) {
	for _, b := range l.list {
		n += b.sentOn.Load()
	}
	return n
}

// Measure is a [metrics.Source].
func (l *Balancers) Measure(e metrics.Emitter) {
	for _, b := range l.list {
		e.Value(metrics.BalancerNoTarget, float64(b.noTarget[0].Load()), b.uri, "false")
		e.Value(metrics.BalancerNoTarget, float64(b.noTarget[1].Load()), b.uri, "true")
		for i, result := range stickies {
			if result != "" && b.cookies != nil {
				e.Value(metrics.BalancerSticky, float64(b.sticky[i].Load()), b.uri, result)
			}
		}
		for _, state := range []string{"active", "draining", "ejected", "disabled"} {
			if b.unserved {
				break // nobody has to be told each day
			}
			e.Value(metrics.BalancerTargets, 0, b.uri, state) // an alert looks for no active one
		}
	}
	for _, b := range l.Balancers() {
		for _, t := range b.Targets {
			e.Value(metrics.BalancerTargets, 1, b.URI, t.State)
		}
	}
	_, prospects := l.Table.Survey()
	for uri, list := range prospects {
		for _, p := range list {
			for i, n := range p.Sent {
				if n > 0 {
					e.Value(metrics.BalancerRedirects, float64(n), uri, p.URI, ways[i])
				}
			}
		}
	}
	l.measureOutcomes(e)
	counts, sum := l.Table.Selections()
	e.Histogram(metrics.BalancerSelection, counts, sum.Seconds())
	e.Value(metrics.BalancerTable, float64(l.Table.Tables()))
}

func (l *Balancers) measureOutcomes(e metrics.Emitter) {
	for _, a := range l.Table.Diagnoses() {
		if share := a.SuccessRate(); share != nil {
			e.Value(metrics.BalancerMemberSuccess, *share, a.Member)
		}
		e.Value(metrics.BalancerMemberAvoided, report.Number(a.IsAvoided && a.Condition == balance.Failing), a.Member, "failing")
		e.Value(metrics.BalancerMemberAvoided, report.Number(a.IsAvoided && a.Condition == balance.Unreached), a.Member, "unreached")
	}
}

// Snapshot returns how many clients each balancer has sent to other members.
func (l *Balancers) Snapshot() map[string]uint64 {
	sent := make(map[string]uint64)
	for _, b := range l.list {
		sent[b.uri] = b.sentOn.Load()
	}
	return sent
}

// Restore adds the counts of a snapshot.
func (l *Balancers) Restore(sent map[string]uint64) {
	for _, b := range l.list {
		b.sentOn.Add(sent[b.uri])
	}
}
