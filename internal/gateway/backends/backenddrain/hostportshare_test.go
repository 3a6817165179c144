//go:build !race

package backenddrain

import (
	"testing"
	"time"
)

func TestSharedHostAndPortReachesServicesOfOtherMembers(t *testing.T) {
	inCluster(t, 1, 2, func(f *fleet) {
		f.rigs[1].ShareDrain("10.1.0.1:80", "", 0)
		f.agreeOn("1/1")
		second := f.rigs[2]
		second.add("feed", feed, "", 1)
		pass(time.Minute)
		second.want("1/1/1")
		for number, r := range f.rigs {
			r.mu.Lock()
			if len(r.shared) != 1 {
				f.T.Errorf("member %d has the orders %+v, want only the operator's", number, r.shared)
			}
			r.mu.Unlock()
		}
		f.rigs[1].ShareUndrain("10.1.0.1:80", "")
		pass(time.Minute)
		second.want("//")
	})
}
