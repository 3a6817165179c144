package members

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// Who is there when a member comes has been there before.
func TestNewcomers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Members{State: &State{ID: "own"}}
		m.newcomers.recordStart(time.Now())
		m.newcomers.recordJoin("old", time.Now())
		for _, c := range []struct {
			after time.Duration
			comes string
			want  []string
		}{{0, "", []string{"own"}}, {5 * time.Second, "new", []string{"new", "own"}}, {2 * time.Second, "", []string{"new"}}, {5 * time.Second, "", nil}} {
			time.Sleep(c.after)
			if c.comes != "" {
				m.newcomers.recordJoin(c.comes, time.Now())
			}
			got := m.Newcomers(6 * time.Second)
			if slices.Sort(got); !slices.Equal(got, c.want) {
				t.Errorf("newcomers are %q, want %q", got, c.want)
			}
		}
	})
}
