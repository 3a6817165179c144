package members

import (
	"encoding/binary"
	"math"
	"testing"

	"github.com/kzfast/kzfast/balance"
)

func TestShareFitsBehindAnyArrivals(t *testing.T) {
	const clients = 100_000_000
	s := &State{share: Share{clients, math.MaxUint16}}
	for visitors := range 130 {
		for range visitors {
			s.Arrivals.Add(1)
		}
		report := s.Arrivals.Append(nil)
		if got, _ := parseShare(balance.SkipArrivals(report)); got != nil {
			t.Errorf("%d visitors: %v in a sample of an earlier release", visitors, got)
		}
		report = s.appendShare(report)
		if got, _ := parseShare(balance.SkipArrivals(report)); got == nil || *got != s.share {
			t.Errorf("%d visitors: got %v, want %v", visitors, got, s.share)
		}
		if size := len(binary.AppendUvarint(report, clients)); size > 255 {
			t.Errorf("%d visitors: a sample of %d bytes would be dropped", visitors, size)
		}
	}
}

func TestWhoTakesPartInRebalancing(t *testing.T) {
	advert, busy := new(balance.Advert), &Share{10, 1}
	for name, test := range map[string]struct {
		other    other
		members  int
		isSteady bool
	}{
		"up":                 {other{advert: advert, state: balance.Up, share: busy}, 2, true},
		"full":               {other{advert: advert, state: balance.Full, share: busy}, 2, true},
		"gone":               {other{state: balance.Up, share: busy}, 1, true},
		"without the option": {other{advert: advert, state: balance.Up, share: &Share{}}, 1, true},
		"drained":            {other{advert: advert, state: balance.Draining, share: &Share{0, 1}}, 1, true},
		"draining":           {other{advert: advert, state: balance.Draining, share: busy}, 1, false},
		"unlinked":           {other{advert: advert, state: balance.Up, share: busy, unlinked: true}, 2, false},
		"earlier release":    {other{advert: advert, state: balance.Up}, 1, false},
	} {
		s := &State{ID: "a", Own: &Advert{state: balance.Up}, others: map[string]*other{"b": &test.other}}
		if list, isSteady := s.exchangeShares(*busy); len(list) != test.members || isSteady != test.isSteady {
			t.Errorf("%s: %v, steady %v; want %d members, steady %v", name, list, isSteady, test.members, test.isSteady)
		}
		s.Own.state = balance.Draining
		if _, isSteady := s.exchangeShares(*busy); isSteady {
			t.Errorf("%s: steady while this member drains", name)
		}
	}
}
