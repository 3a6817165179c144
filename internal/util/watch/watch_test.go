package watch

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// Without any event: the first look finds what changed before the folders were watched, later ones what the
// system does not tell.
func TestLooksWithoutEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		var looks []time.Duration
		done := make(chan struct{})
		go new(Watcher).Run(done, time.Second, func() (again bool) {
			looks = append(looks, time.Since(begun))
			return len(looks) == 1
		})
		time.Sleep(61 * time.Second)
		close(done)
		synctest.Wait()
		if want := []time.Duration{time.Second, 2 * time.Second, time.Minute}; !slices.Equal(looks, want) {
			t.Errorf("looked after %v, want %v", looks, want)
		}
	})
}
