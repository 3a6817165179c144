package headers

import (
	"strings"
	"testing"
)

func TestNameFilterHasEverySpelling(t *testing.T) {
	long := strings.Repeat("long", 20)
	var f NameFilter
	f.Add("X-User", "", "_a", "9", long)
	f.AddForwarding()
	names := []string{"x_user", "X.USER", "-A", "~a", "9", long, "FORWARDED"}
	for n := range len(long) {
		names = append(names, "x_forwarded_"+long[:n])
	}
	for _, name := range names {
		if !f.MayHave([]byte(name)) {
			t.Errorf("%s is ruled out", name)
		}
	}
	for _, name := range []string{"Accept", "User-Agent", "X-Users"} {
		if f.MayHave([]byte(name)) {
			t.Errorf("%s is not ruled out", name)
		}
	}
}
