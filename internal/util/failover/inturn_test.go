package failover

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// A silent server costs its part of the time, once in a while, and not the answer.
func TestSilentServerIsAskedLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Silent[string]
		silent := map[string]bool{"a": true}
		servers := []string{"a", "b", "c"}
		var asked []string
		ask := func(patience time.Duration) (time.Duration, error) {
			ctx, cancel := context.WithTimeout(t.Context(), 9*time.Second)
			defer cancel()
			began := time.Now()
			asked = nil
			err := s.Try(ctx, servers, patience, func(ctx context.Context, server string) error {
				asked = append(asked, server)
				if silent[server] {
					<-ctx.Done()
				}
				return ctx.Err()
			})
			return time.Since(began), err
		}
		for _, c := range []struct {
			what     string
			before   func()
			patience time.Duration
			took     time.Duration
			asked    []string
			fails    bool
		}{
			{"first time", func() {}, time.Hour, 3 * time.Second, []string{"a", "b"}, false},
			{"again", func() {}, time.Hour, 0, []string{"b"}, false},
			{"after a while", func() { time.Sleep(retryInterval) }, time.Second, time.Second, []string{"a", "b"}, false},
			{"next to that", func() {}, time.Second, 0, []string{"b"}, false},
			{"all silent", func() { silent["b"], silent["c"] = true, true }, time.Hour, 9 * time.Second, []string{"b", "c", "a"}, true},
			{"one works again", func() { silent["c"] = false }, time.Second, 2 * time.Second, []string{"a", "b", "c"}, false},
			{"it is preferred", func() {}, time.Second, 0, []string{"c"}, false},
			{"all work", func() { clear(silent); time.Sleep(retryInterval) }, time.Second, 0, []string{"a"}, false},
		} {
			c.before()
			if took, err := ask(c.patience); took != c.took || !slices.Equal(asked, c.asked) || errors.Is(err, context.DeadlineExceeded) != c.fails {
				t.Errorf("%s: %v, %v, asked %q, want %v, %q", c.what, took, err, asked, c.took, c.asked)
			}
		}
	})
}

// One who has left says nothing against a server.
func TestWhoLeavesBlamesNobody(t *testing.T) {
	var s Silent[int]
	ctx, cancel := context.WithCancel(t.Context())
	_ = s.Try(ctx, []int{1, 2}, time.Hour, func(ctx context.Context, _ int) error {
		cancel()
		return ctx.Err()
	})
	if list := s.Last([]int{1, 2}); list[0] != 1 {
		t.Errorf("asked next: %v", list)
	}
}
