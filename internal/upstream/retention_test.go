package upstream

import (
	"slices"
	"testing"
	"time"
)

func TestDNSRetentionEndsPins(t *testing.T) {
	for _, sticky := range []Sticky{{Cookie: "id"}, {SessionHeader: "Id"}} {
		withNamedPool(t, Options{Policy: Hash, Sticky: sticky, DNSRetention: 2 * time.Minute}, []byte{1}, func(p *namedPool) {
			if p.run(90*time.Second, 0, 2); p.replicaFor(pinnedTo(1)) != 1 {
				p.t.Errorf("%+v: the session has moved within the retention", sticky)
			}
			if p.run(90*time.Second, 0, 2); p.replicaFor(pinnedTo(1)) != 2 {
				p.t.Errorf("%+v: the session has stayed beyond the retention", sticky)
			}
		})
	}
}

func TestDNSRetentionEndsHashedKeysUnderPartialAnswers(t *testing.T) {
	withNamedPool(t, Options{Policy: Hash, DNSRetention: time.Nanosecond}, eightOfTwelve(0), func(p *namedPool) {
		answer := eightOfTwelve(1)
		p.run(time.Minute, 0, answer...)
		if got := p.homes(false); slices.ContainsFunc(got, func(n byte) bool { return !slices.Contains(answer, n) }) {
			p.t.Errorf("keys go to %v with the answer %v", got, answer)
		}
	})
}

func TestLongestDNSRetentionIsThatOfTheResolver(t *testing.T) {
	withNamedPool(t, Options{Policy: Hash, Sticky: Sticky{Cookie: "id"}, DNSRetention: MaxDNSRetention}, []byte{1}, func(p *namedPool) {
		if p.run(MaxDNSRetention, 0, 2); p.replicaFor(pinnedTo(1)) != 1 {
			p.t.Error("the session has moved early")
		}
		if p.run(2*time.Minute, 0, 2); p.replicaFor(pinnedTo(1)) != 2 {
			p.t.Error("the session has stayed")
		}
	})
}
