package outcomes

import (
	"net/netip"
	"strings"
	"testing"
)

func anyone() netip.Addr { return netip.Addr{} }

// from returns a client with an address, or with none for "relay".
func from(addr string) Client {
	if addr == "relay" {
		return anyone
	}
	return func() netip.Addr { return netip.MustParseAddr(addr) }
}

// failures has the ways in which a client can fail.
var failures = map[string]func(*Recorder, Client){
	"refused":       func(r *Recorder, c Client) { r.Refuse(c) },
	"status":        func(r *Recorder, c Client) { r.Respond(c, 500) },
	"close code":    func(r *Recorder, c Client) { r.End(r.Start(c), c, 1011, 0) },
	"still dialing": func(r *Recorder, c Client) { r.BeginDial(c) },
}

// settleAll returns the estimate once every client so far has an outcome.
func settleAll(r *Recorder) (e Estimate) {
	for range numBuckets {
		e = r.Settle(epoch)
	}
	return e
}

func TestStreakNeedsThreeAddresses(t *testing.T) {
	const others = "192.0.2.7 192.0.2.8 192.0.2.9"
	for name, c := range map[string]struct {
		served, failing string
		counts          bool
	}{
		"one user":                    {others, "192.0.2.1", false},
		"two users":                   {others, "192.0.2.1 192.0.2.2", false},
		"three users":                 {others, "192.0.2.1 192.0.2.2 192.0.2.3", true},
		"behind a load balancer":      {"192.0.2.1", "192.0.2.1", true},
		"with relays beside it":       {"192.0.2.1 relay relay", "192.0.2.1", true},
		"one user, also through them": {others, "192.0.2.1 relay relay", false},
		"mapped addresses":            {others, "192.0.2.1 ::ffff:192.0.2.1 192.0.2.2", false},
		"one IPv6 network":            {others, "2001:db8::1 2001:db8::2 2001:db8::3", false},
		"three IPv6 networks":         {others, "2001:db8::1 2001:db8:0:1::1 2001:db8:0:2::1", true},
	} {
		for how, fail := range failures {
			var r Recorder
			for addr := range strings.FieldsSeq(c.served) {
				r.Respond(from(addr), 200)
			}
			r.Settle(epoch)
			failing := strings.Fields(c.failing)
			for i := range 2 * minStreak {
				fail(&r, from(failing[i%len(failing)]))
				r.Settle(epoch)
			}
			want := minStreak - 1
			if c.counts {
				want = 2 * minStreak
			}
			if got := settleAll(&r).Streak; got != want {
				t.Errorf("%s, %s: the streak is %d, want %d", name, how, got, want)
			}
		}
	}
}

func TestOnlyTheAddressesOfTheStreakCount(t *testing.T) {
	for name, prepare := range map[string]func(*Recorder, Client){
		"before a success":   func(r *Recorder, c Client) { r.Refuse(c); r.Start(c) },
		"before an operator": func(r *Recorder, c Client) { r.Refuse(c); settleAll(r); r.EndStreak() },
		"rejected":           func(r *Recorder, c Client) { r.EndDial(r.BeginDial(c)); r.Respond(c, 403) },
	} {
		var r Recorder
		for _, addr := range []string{"192.0.2.7", "192.0.2.8", "192.0.2.9"} {
			prepare(&r, from(addr))
		}
		for range 2 * minStreak {
			r.Settle(epoch)
			r.Refuse(from("192.0.2.1"))
		}
		if got := settleAll(&r).Streak; got >= minStreak {
			t.Errorf("%s: one user has made a streak of %d", name, got)
		}
	}
}

func TestSuccessNeedsNoAddressOnceThreeAreKnown(t *testing.T) {
	var r Recorder
	for _, addr := range []string{"192.0.2.7", "192.0.2.8", "192.0.2.9"} {
		r.Start(from(addr))
	}
	client := func() netip.Addr {
		t.Error("the recorder asks for the address")
		return netip.Addr{}
	}
	r.End(r.Start(client), client, 1000, 0)
	r.Respond(client, 200)
}
