package cluster

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/util/latency"
)

// An Other is what this member knows of another one that was online in the last 24 hours.
type Other struct {
	Member
	Online bool
	Left   bool          // when not online: it said so before
	Paused bool          // when not online: its process is there, takes connections and says nothing
	Since  time.Time     // when it came online or went
	Linked bool          // a connection to it stands
	RTT    time.Duration // 0: it has not answered a probe yet
	Skew   time.Duration // how far its clock is ahead of ours, give or take half of RTT
	NoUDP  bool          // the connection stands, but no probe was answered for a while
	Lag    time.Duration // how long a newer record of it has been announced that is not here
	Probes *latency.Histogram
}

// Others lists them, oldest first.
func (c *Cluster) Others() []Other {
	// Each member is probed once in as many intervals as there are members.
	silence := c.o.Profile.config().ProbeInterval * time.Duration(10+5*len(c.Members()))
	list := c.reg.others(time.Now(), silence)
	for i := range list {
		list[i].Paused = !list[i].Online && !list[i].Left && c.heal.paused(list[i].Addr)
	}
	return list
}

func (r *registry) others(now time.Time, silence time.Duration) (list []Other) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.slots {
		if s.since.IsZero() {
			continue
		}
		o := Other{
			Member: s.member, Online: s.online, Left: s.left, Since: s.since, Linked: s.online && s.link == LinkUp,
			RTT: s.rtt, Skew: s.skew, Probes: s.probes,
		}
		o.NoUDP = o.Linked && now.Sub(s.linkAt) > silence && now.Sub(s.acked) > silence
		if !s.wantAt.IsZero() {
			o.Lag = now.Sub(s.missedAt)
		}
		list = append(list, o)
	}
	slices.SortFunc(list, func(a, b Other) int { return compareMembers(a.Member, b.Member) })
	return list
}

// Forget drops a member that is gone from [Cluster.Others] and does not look for it any
// more, unless a seed or a beacon names it. The others remember it until they are told
// as well.
func (c *Cluster) Forget(id string) error {
	a, _ := parseName(strings.TrimPrefix(id, idOf("")))
	if err := c.reg.forget(nameOf(a)); err != nil {
		return fmt.Errorf("member %s: %w", id, err)
	}
	c.heal.forget(a)
	return nil
}

func (r *registry) forget(name string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.slots[name]
	switch {
	case s == nil || s.since.IsZero():
		return fmt.Errorf("not known")
	case s.online || s.alive:
		return fmt.Errorf("it is alive; only members that have failed or left can be forgotten")
	}
	r.drop(s)
	return nil
}

func (h *healer) forget(a netip.AddrPort) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if c := h.known[a]; c != nil && !h.online[a] {
		delete(h.known, a)
		h.lookAt = time.Time{} // it may be a seed
	}
}

// An answer to a probe carries the clock of the member that gives it.

// AckPayload implements [memberlist.PingDelegate].
func (d delegate) AckPayload() []byte {
	return binary.BigEndian.AppendUint64(nil, uint64(time.Now().UnixMicro()))
}

// pinged notes that a member answered a probe within rtt, and what its clock said then.
func (r *registry) pinged(name string, rtt time.Duration, clock []byte, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.slots[name]
	if s == nil {
		return
	}
	if s.probes == nil {
		s.probes = new(latency.Histogram)
	}
	s.probes.Add(rtt)
	first := s.acked.IsZero()
	s.acked = now
	s.rtt = smooth(s.rtt, rtt, first)
	var micros uint64
	if decode(clock, &micros) != nil {
		s.skew = smooth(s.skew, time.UnixMicro(int64(micros)).Sub(now.Add(-rtt/2)), first)
	}
}

// smooth lets one late answer among many count little.
func smooth(before, now time.Duration, first bool) time.Duration {
	if first {
		return now
	}
	return before + (now-before)/8
}
