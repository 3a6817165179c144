package pacing

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyAServerThatRefusesAllEndsThePacing(t *testing.T) {
	for _, servesOthers := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			p := &Pacer{until: time.Now().Add(holdTime), inFlight: 1}
			for range 2 {
				p.Refused()
				if time.Sleep(time.Second); servesOthers {
					p.Served(time.Millisecond)
				}
				time.Sleep(time.Millisecond)
			}
			if got := p.IsFull(); got != servesOthers {
				t.Errorf("serves others: %v; clients have to wait: %v", servesOthers, got)
			}
		})
	}
}
