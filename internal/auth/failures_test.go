package auth

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := demoRealm(t, Basic)
		r.Failures = &Failures{OfUser: 3, OfClient: 6}
		home, foe := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.66")
		login := func(from netip.Addr, pair string, want Status) {
			t.Helper()
			if got := r.Check(t.Context(), Client{Addr: from}, basicHeader(pair), nil).Status; got != want {
				t.Errorf("%s as %s: status %d, want %d", from, pair, got, want)
			}
		}
		login(home, "joe:welcome", OK)
		for range 3 {
			login(foe, "joe:guess", Challenge)
		}
		login(foe, "joe:welcome", Limited)
		login(foe, "JOE:welcome", Limited)
		login(netip.MustParseAddr("192.0.2.67"), "joe:guess", Limited)
		login(home, "joe:welcome", OK) // who has been in before is not locked out by others
		for i := range 3 {
			login(foe, fmt.Sprintf("user%d:guess", i), Challenge)
		}
		login(foe, "admin:a:dmin", Limited) // one client tries many names
		login(home, "admin:a:dmin", OK)
		for range 3 {
			login(home, "joe:guess", Challenge)
		}
		login(home, "joe:welcome", Limited)
		time.Sleep(time.Minute)
		login(home, "joe:welcome", OK)
		login(foe, "joe:guess", Challenge)
	})
}

// An away is a module whose server cannot be asked.
type away struct{}

func (away) Login(context.Context, *Credentials) ([]string, error) {
	return nil, errors.New("no answer")
}

// A server that is away lets nobody guess the passwords of another module, and limits nobody
// whose password no module has refused.
func TestFailuresDuringOutage(t *testing.T) {
	users := demoUsers(t)
	for _, c := range []struct {
		pair    string
		modules []Module
		third   Status
	}{
		{"joe:guess", []Module{{Sufficient, users}, {Sufficient, away{}}}, Limited},
		{"joe:welcome", []Module{{Required, users}, {Required, away{}}}, Unavailable},
	} {
		r := &Realm{Modules: c.modules, Failures: &Failures{OfUser: 2}}
		for i, want := range []Status{Unavailable, Unavailable, c.third} {
			if got := r.Check(t.Context(), Client{}, basicHeader(c.pair), nil); got.Status != want {
				t.Errorf("%s, try %d: got %+v, want status %d", c.pair, i+1, got, want)
			}
		}
	}
}

func TestFailuresAreBounded(t *testing.T) {
	f := Failures{OfUser: 1, OfClient: 1}
	for i := range 2 * maxTallies {
		f.failed(fmt.Sprint(i), netip.Addr{})
	}
	if len(f.Keep()) > maxTallies {
		t.Errorf("%d tallies, want at most %d", len(f.Keep()), maxTallies)
	}
	var none Failures
	for range 100 {
		none.failed("joe", netip.Addr{})
	}
	if none.passed("joe", netip.Addr{}); none.exceeded("joe", netip.Addr{}) || len(none.Keep()) > 0 {
		t.Error("the zero value has limits")
	}
}

// Guesses that are sent at the same time all begin before one has failed.
func TestFailuresAtTheSameTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, foe := Failures{OfUser: 2}, netip.MustParseAddr("192.0.2.66")
		for range 6 {
			f.failed("joe", foe)
		}
		if time.Sleep(time.Minute); !f.exceeded("joe", foe) {
			t.Error("6 guesses a minute are allowed, want 2")
		}
		if time.Sleep(2 * time.Minute); f.exceeded("joe", foe) {
			t.Error("the user is locked out for longer than the guesses took")
		}
	})
}

func TestFailuresOfLongNames(t *testing.T) {
	testkit.Slow(t)
	var before, after runtime.MemStats
	f := Failures{OfUser: 1}
	runtime.GC()
	runtime.ReadMemStats(&before)
	for i := range 1024 {
		f.failed(strings.Repeat("x", 16<<10)+fmt.Sprint(i), netip.Addr{})
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	if grown := int64(after.HeapAlloc) - int64(before.HeapAlloc); grown > 4<<20 {
		t.Errorf("%d bytes for 1024 tallies", grown)
	}
	runtime.KeepAlive(&f)
}

// OpenLDAP takes all of these for joe, Active Directory the last as well.
func TestFailuresOfOneUser(t *testing.T) {
	f := Failures{OfUser: 1}
	f.failed("joe", netip.Addr{})
	for _, name := range []string{" JOE ", "joe\u00a0", "\uff4aoe", "j\U0001d428e", "jo\u00ad\u00e9"} {
		if !f.exceeded(name, netip.Addr{}) {
			t.Errorf("%q has guesses of its own", name)
		}
	}
}
