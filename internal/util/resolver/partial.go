package resolver

import (
	"context"
	"net/netip"
	"slices"
	"time"
)

// Some name servers list only a part of a name's addresses in each answer, and do not say so. A name therefore
// remembers the addresses that its latest answer omits, for the sticky sessions on them.

const (
	// omittedTime is how long an address is remembered while every answer omits it.
	omittedTime = 10 * time.Minute
	// maxOmitted bounds the omitted addresses remembered for each name. The oldest are dropped first.
	maxOmitted = 256
	// route53Limit is the number of addresses in Route 53's partial answers. Behind a cache those answers do not vary,
	// so only their size reveals that they are partial.
	route53Limit = 8
	// Sampling a name stops after quietSamples lookups in a row without a new address, after maxSamples lookups, or
	// after sampleTime.
	quietSamples = 8
	maxSamples   = 32
	sampleTime   = Grace / 2
)

// An Omitted is an address that a name had recently, but that its latest answer lacks. It is part of snapshots.
type Omitted struct {
	Addr    netip.Addr
	Since   time.Time
	Removed bool // an answer that seemed complete has lacked it too
}

// Omitted returns the recent addresses of host that its latest answer lacks. It does not wait.
func (r *Resolver) Omitted(host string) []Omitted {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := r.names[host]; n != nil {
		return n.omitted
	}
	return nil
}

// sample repeats the lookup that returned a, and returns the additional addresses found in answers of the same size.
func (r *Resolver) sample(ctx context.Context, host string, a answer) (others []netip.Addr) {
	ctx, cancel := context.WithTimeout(ctx, sampleTime)
	defer cancel()
	for i, quiet := 0, 0; i < maxSamples && quiet < quietSamples; i++ {
		next, err := r.lookupOnce(ctx, "ip", host, a.sources)
		if err != nil || len(next.addrs) != len(a.addrs) {
			break
		}
		quiet++
		if fresh := without(without(next.addrs, a.addrs), others); len(fresh) > 0 {
			others, quiet = append(others, fresh...), 0
		}
	}
	return others
}

// needsSamples reports whether a may be a partial answer, judging by the previous answer.
func (a answer) needsSamples(previous answer) bool {
	return a.size() > 1 && (len(previous.others) > 0 || len(without(a.addrs, previous.addrs)) > 0)
}

// size returns the number of addresses in the larger family.
func (a answer) size() int {
	v4 := len(slices.DeleteFunc(slices.Clone(a.addrs), netip.Addr.Is6))
	return max(v4, len(a.addrs)-v4)
}

// omittedBy returns the new value of n.omitted for the answer next. Held lock: mu.
func (n *Name) omittedBy(next answer) (list []Omitted) {
	isComplete := len(next.others) == 0 && (next.size() != route53Limit || next.size() < n.size())
	justSeen := IPv4First(slices.Concat(n.addrs, next.others))
	for _, addr := range without(justSeen, next.addrs) {
		list = append(list, Omitted{addr, time.Now(), isComplete})
	}
	for _, o := range n.omitted {
		if time.Since(o.Since) < omittedTime && !slices.Contains(justSeen, o.Addr) && !slices.Contains(next.addrs, o.Addr) {
			list = append(list, Omitted{o.Addr, o.Since, o.Removed || isComplete})
		}
	}
	return list[:min(len(list), maxOmitted)]
}

func without(list, unwanted []netip.Addr) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(list), func(a netip.Addr) bool { return slices.Contains(unwanted, a) })
}
