package outage

import (
	"cmp"
	"strings"
	"testing"
	"time"
)

// Each letter is a second of a backend's life: w works, f fails, b both, l works after a long wait, t a
// try of ours that fails, o one that works, e answers with errors, - nothing. What is wanted are its conditions, one after the
// other, if it ever was anything but well.
func TestCourse(t *testing.T) {
	for _, tt := range []struct{ name, life, want string }{
		{"idle", strings.Repeat("-", 90), ""},
		{"busy", strings.Repeat("w", 90), ""},
		{"a single refusal", "wwfwwwwww" + strings.Repeat("w", 60), ""},
		{"a single refusal, and nobody comes", "f" + strings.Repeat("-", 60), ""},
		{"a single refusal, and a try", "f-o" + strings.Repeat("-", 60), ""},
		{"a restart under many clients", "wwwbfffbwwww" + strings.Repeat("w", 60), "down well"},
		{"a short restart under many clients", "wwwbfbwwwww" + strings.Repeat("w", 60), ""},
		{"one refusal every half minute", strings.Repeat("f"+strings.Repeat("w", 29), 4), ""},
		{"gone", "wwwff-f", "down"},
		{"gone, seen by one client and a try", "wwwf-t", "down"},
		{"only a try has noticed, and another", "---t-t", "down"},
		{"gone and back", "wwwffffffwww", "down well"},
		{"gone and back, seen by a try", "wwwf-tttto", "down well"},
		{"a restart that some get through", "wwwbbffbbwww", ""},
		{"every second one fails, one a second", "fwfwfwfwf", "unsteady"},
		{"every second one fails, many a second", "bbbbbbb", "unsteady"},
		{"steady again", "bbbbbbb" + strings.Repeat("w", 21), "unsteady well"},
		{"nobody has asked for long", "ff-f" + strings.Repeat("-", 121), "down well"},
		{"slow", "wlll", "slow"},
		{"a late one among many", "wwwwlwwwlwww", ""},
		{"answers with errors", "wweee", "faulty"},
		{"errors among other answers", "wewewwewew", ""},
		{"fast again", "lll" + strings.Repeat("w", 4), "slow well"},
	} {
		var k HealthHistory
		now := time.Unix(1e9, 0)
		isLogged := []string{"well"}
		for _, c := range tt.life {
			now = now.Add(time.Second)
			s := Sample{At: now}
			switch c {
			case 'w':
				s.Worked, s.Timed = 20, 20
			case 'f':
				s.Failed = 20
			case 'b':
				s.Worked, s.Failed = 10, 10
			case 'l':
				s.Worked, s.Timed, s.Late = 20, 20, 20
			case 'e':
				s.Worked, s.Timed, s.Errors = 20, 20, 20
			case 't', 'o':
				k.AddProbe(now, c == 'o')
			}
			k.Add(s)
			c, _ := k.Evaluate(now, false)
			if word := cmp.Or(string(c), "well"); word != isLogged[len(isLogged)-1] {
				isLogged = append(isLogged, word)
			}
		}
		if got := strings.Join(isLogged[1:], " "); got != tt.want {
			t.Errorf("%s: %s gives %q, want %q", tt.name, tt.life, got, tt.want)
		}
	}
}

// Answers of a long poll are late by their nature. Only a try that has to wait as well proves a backend
// slow.
func TestSlowNeedsProof(t *testing.T) {
	var k HealthHistory
	now := time.Unix(1e9, 0)
	k.Add(Sample{At: now, Worked: 3, Timed: 3, Late: 3})
	if c, _ := k.Evaluate(now, true); c != "" || !k.IsSlow() {
		t.Errorf("without a try: %q", c)
	}
	k.AddProbe(now, true)
	if c, _ := k.Evaluate(now, true); c != "" {
		t.Errorf("after a quick try: %q", c)
	}
	k.AddSlowProbe(now)
	if c, since := k.Evaluate(now, true); c != Slow || !since.Equal(now) {
		t.Errorf("after a slow try: %q since %v", c, since)
	}
}
