package multicast

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSendersAreToldApartAndForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own, d := testKeys("alpha", "one"), sample()
		var s senders
		for want, keys := range map[Sender][]key{Member: own, OtherName: testKeys("beta", "one"), OtherKey: testKeys("alpha", "two")} {
			_, err := parse(d.encode(&keys[0]), own)
			s.record(d.addr, false, err)
			for kind := range numSenders {
				if got := s.Recent(kind); (len(got) > 0) != (kind == want) {
					t.Errorf("after a sender of kind %d, those of kind %d are %v", want, kind, got)
				}
			}
			time.Sleep(senderTTL + time.Second)
		}
	})
}
