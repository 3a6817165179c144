//go:build linux

package docs

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestCookieRecipe checks the maker against one that it once made.
func TestCookieRecipe(t *testing.T) {
	t.Parallel()
	m := harness.CookieMaker{Kid: "01", Service: "Echo balancer"}
	for i := range 32 {
		m.Key = append(m.Key, byte(i))
	}
	until := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	got, want := m.Pair("member-1", until), "gwha-YZo3oS_B=1.01.69570a80.c05Kz8d59Eyj.t7TMYTh3dIEWmkIO4z006A"
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
