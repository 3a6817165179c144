package resume

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session/mode"
)

// A credential behind the cookies that are looked at counts as missing, never as repeated.
func TestReturnMustRepeatACookieWithinTheLimit(t *testing.T) {
	bound := Credentials{}.Append(headWith(t, "Cookie: sid=ann"), "", new(mode.Credentials))
	for before, want := range map[int]bool{maxCookies - 1: true, maxCookies: false} {
		if got := bound.areIn(headWith(t, "Cookie: "+strings.Repeat("a=1; ", before)+"sid=ann")); got != want {
			t.Errorf("behind %d cookies: admitted %v, want %v", before, got, want)
		}
	}
}
