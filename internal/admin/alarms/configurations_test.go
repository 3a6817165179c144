package alarms

import (
	"fmt"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
)

// A change goes round from member to member, and what others have told is up to half a minute old.
// Nothing is raised for that; a difference that stays is told.
func TestReloadGoesRound(t *testing.T) {
	for _, tt := range []struct {
		name    string
		members int
		pause   time.Duration // between two reloads
		misses  int           // members that refuse the change
		want    int
	}{
		{"two", 2, 2 * time.Second, 0, 0},
		{"five, one after the other on a busy machine", 5, 25 * time.Second, 0, 0},
		{"one refuses", 5, 2 * time.Second, 1, 1},
	} {
		a, v := New(Options{}, Kept{}), sight{hashes: make(map[string]string)}
		var j record.Journal
		told := make([]api.Member, tt.members)
		began := noon.Add(5 * time.Minute)
		for now := noon; now.Before(noon.Add(15 * time.Minute)); now = now.Add(time.Second) {
			for i := range told {
				if i > 0 && now.Sub(noon)/time.Second%30 != time.Duration(7*i%30) {
					continue // the first one judges, and asks each other one every 30 s
				}
				hash := "old"
				if i < tt.members-tt.misses && now.Sub(began) >= time.Duration(i)*tt.pause {
					hash = "new"
				}
				told[i] = api.Member{ID: fmt.Sprint(i), State: api.Up, Process: &api.Process{ConfigHash: hash}}
			}
			f := facts{now: now, members: told}
			f.configured = v.changed(now, told)
			a.update(now, f.judgeConfigurations(), &j)
		}
		if got := len(j.Events(0)); got != tt.want || len(a.Raised()) != tt.want {
			t.Errorf("%s: %+v", tt.name, j.Events(0))
		}
	}
}

// While a cluster is upgraded, the same configuration looks different to old and new members.
func TestUpgradeIsNoDifference(t *testing.T) {
	member := func(version, hash string) api.Member {
		return api.Member{ID: version + hash, Version: version, State: api.Up, Process: &api.Process{ConfigHash: hash}}
	}
	f := facts{now: noon, members: []api.Member{member("1", "a"), member("1", "a"), member("2", "b")}}
	if got := f.judgeConfigurations(); len(got) > 0 {
		t.Errorf("got %+v", got)
	}
	f.members = append(f.members, member("2", "c"))
	if got := f.judgeConfigurations(); len(got) != 1 {
		t.Errorf("two of one version differ: got %+v", got)
	}
}
