//go:build linux

package soak

import (
	"fmt"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/scenario"
)

// drillRenew is the same with 1,000 clients that stay and 100 new ones a second.
func drillRenew(t *testing.T, r *report) {
	residents := size(1000)
	w := scenario.Renew(t, residents, 100, rounds(10), 2*time.Second)
	for _, err := range append(w.Lost, w.Refused...) {
		r.say("%v", err)
	}
	r.goal(fmt.Sprintf("of %d clients that stayed, lost", residents), len(w.Lost) == 0, harness.Itoa(len(w.Lost)), "0")
	r.goal(fmt.Sprintf("of %d new ones, refused or with an old certificate", w.Entered+len(w.Refused)), len(w.Refused) == 0, harness.Itoa(len(w.Refused)), "0")
	r.goal("a changed certificate is used after, the slowest", w.Delays.At(1) <= time.Second, harness.Seconds(w.Delays.At(1)), "1 s")
}
