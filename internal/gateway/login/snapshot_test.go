package login

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/cluster"
)

func TestLoginsOfALostMemberOutlastAnUpgrade(t *testing.T) {
	for name, end := range map[string]func(survivor, lost *resident){
		"the grace period ends": func(*resident, *resident) { time.Sleep(GracePeriod / 2) },
		"the member is back": func(survivor, lost *resident) {
			survivor.HandleEvent(cluster.Event{Kind: cluster.LinkUp, Member: lost.member()})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const key = "0123456789abcdef"
				all, m := newTown(2, key)
				m[0].login("joe")
				all.settle(m...)
				m[1].HandleEvent(cluster.Event{Kind: cluster.LinkDown, Member: m[0].member()})
				time.Sleep(GracePeriod / 2)

				_, next := newTown(2, key)
				(&Logins{Clients: next[1].Cache}).RestoreFetched((&Logins{Clients: m[1].Cache}).SnapshotFetched())
				if !next[1].believes("joe") {
					t.Error("the new process does not admit a client of the lost member")
				}
				if end(next[1], m[0]); next[1].believes("joe") {
					t.Error("the new process still admits the client from its cache")
				}
			})
		})
	}
}
