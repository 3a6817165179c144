package session

import (
	"fmt"
	"testing"
	"time"
)

func TestUnusableCompressionPausesTheBackendButNotForGood(t *testing.T) {
	var reports int
	o := &CompressionOffers{OnPause: func(string) { reports++ }}
	start := time.Unix(1_800_000_000, 0)
	o.NoteAgreed(start.Add(-agreementTTL)) // before a deploy
	o.NoteUnusable("/tornado?ticket=1", start)
	o.NoteUnusable("/tornado?ticket=2", start)
	for _, tt := range []struct {
		target string
		after  time.Duration
		want   bool
	}{
		{"/tornado?ticket=3", 0, false},
		{"/unknown", 0, false},
		{"/unknown", unusableBackendPause, true},
		{"/tornado", unusableBackendPause, false},
		{"/tornado", unusablePathPause, true},
	} {
		if got := o.Allows(tt.target, start.Add(tt.after)); got != tt.want {
			t.Errorf("after %v, an offer at %s is allowed: %t, want %t", tt.after, tt.target, got, tt.want)
		}
	}
	if reports != 1 {
		t.Errorf("%d reports, want 1", reports)
	}
}

func TestBackendThatHasAgreedKeepsCompressionOnOtherPaths(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for name, isAgreedFirst := range map[string]bool{"agreed before": true, "agreed in a handshake under way": false} {
		var o CompressionOffers
		if isAgreedFirst {
			o.NoteAgreed(now)
		}
		o.NoteUnusable("/tornado", now)
		if !isAgreedFirst {
			o.NoteAgreed(now)
		}
		if o.Allows("/tornado", now) || !o.Allows("/new", now) {
			t.Errorf("%s: the pause is not limited to the unusable path", name)
		}
	}
}

func TestRefusedOfferPausesOnlyItsPath(t *testing.T) {
	var reports int
	o := &CompressionOffers{OnPause: func(string) { reports++ }}
	start := time.Unix(1_800_000_000, 0)
	for i := range 100 {
		o.NoteRefused(fmt.Sprint("/room/", i), start)
	}
	if o.Allows("/room/99", start) || !o.Allows("/other", start) || !o.Allows("/room/99", start.Add(refusedPathPause)) {
		t.Error("the pause is not limited to its path and its minute")
	}
	if reports != 1 {
		t.Errorf("%d reports, want 1", reports)
	}
}
