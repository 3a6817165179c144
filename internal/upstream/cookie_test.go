package upstream

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

var routeCookie = NewCookie(CookieOptions{Name: "route"})

func withCookies(list string) *session.Request {
	return &session.Request{Fields: []http1.Field{{Name: []byte("Cookie"), Value: []byte(list)}}}
}

// A cookieUser keeps the cookie that it is given.
type cookieUser struct {
	cookies string
	issued  int
}

// visit returns the index of the backend that serves the user, or -1.
func (u *cookieUser) visit(r *rig) int {
	request := withCookies(u.cookies)
	l := r.connect(r.RequestOf(netip.MustParseAddr("192.0.2.1"), request))
	if l == nil {
		return -1
	}
	if header := l.IssueCookie(r.CookieRequestOf(request)); header != nil {
		u.cookies, _, _ = strings.Cut(string(header), ";")
		u.issued++
	}
	return l.Backend().Index
}

func TestPolicyPlacesClientsAndCookieKeepsThem(t *testing.T) {
	for name, c := range map[string]struct {
		o    Options
		want []int
	}{
		"round robin":       {Options{Policy: RoundRobin}, []int{10, 10, 10, 10}},
		"least connections": {Options{Policy: LeastConnections}, []int{10, 10, 10, 10}},
		"weights":           {Options{Policy: RoundRobin, Weights: []int{2, 1, 1, 0}}, []int{20, 10, 10, 0}},
		"in order":          {Options{}, []int{40, 0, 0, 0}},
		"indexed":           {Options{Policy: RoundRobin}, slices.Repeat([]int{1}, 40)},
	} {
		t.Run(name, func(t *testing.T) {
			c.o.Cookie = routeCookie
			r, shares := newRig(t, len(c.want), c.o), make([]int, len(c.want))
			for i := range 40 {
				var u cookieUser
				home := u.visit(r)
				shares[home]++
				for range i % 5 { // returning clients take no turns from new ones
					if at := u.visit(r); at != home || u.issued != 1 {
						t.Fatalf("user %d went from %d to %d, with %d cookies", i, home, at, u.issued)
					}
					r.held[len(r.held)-1].Release()
				}
			}
			if !slices.Equal(shares, c.want) {
				t.Errorf("shares %v, want %v", shares, c.want)
			}
		})
	}
}

func TestClientsOfALostBackendSpreadByPolicyAndStay(t *testing.T) {
	for name, setLost := range map[string]func(*rig, bool){
		"down":    func(r *rig, lost bool) { r.off[0].Store(lost) },
		"drained": func(r *rig, lost bool) { r.backends[0].SetDrained(lost) },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 3, Options{Policy: RoundRobin, Cookie: routeCookie})
			var first cookieUser
			first.visit(r)
			setLost(r, true)
			users, homes, shares := slices.Repeat([]cookieUser{first}, 20), make([]int, 20), make([]int, 3)
			for i := range users {
				homes[i] = users[i].visit(r)
				shares[homes[i]]++
			}
			if !slices.Equal(shares, []int{0, 10, 10}) {
				t.Errorf("shares %v, want 0, 10 and 10", shares)
			}
			setLost(r, false)
			r.health.markUp(r.Endpoints()[0])
			for i := range users {
				if at := users[i].visit(r); at != homes[i] || users[i].issued != 2 {
					t.Errorf("user %d went from %d to %d, with %d cookies", i, homes[i], at, users[i].issued)
				}
			}
		})
	}
}

func TestCookieHoldsWhileAllBackendsAreDown(t *testing.T) {
	r := newRig(t, 3, Options{Policy: RoundRobin, Cookie: routeCookie, ActiveChecks: true})
	users := make([]cookieUser, 3)
	for i := range users {
		users[i].visit(r)
	}
	for _, e := range r.Endpoints() {
		r.health.markDown(e, connectionFailed, 0)
	}
	for i := range slices.Backward(users) {
		if at := users[i].visit(r); at != i {
			t.Errorf("user %d went to %d", i, at)
		}
	}
}

func TestPinnedClientWaitsForItsFullBackend(t *testing.T) {
	r := newRig(t, 2, Options{Policy: RoundRobin, Cookie: routeCookie, Maximum: 1})
	var u cookieUser
	u.visit(r)
	waiter := r.NewLease(r.RequestOf(netip.Addr{}, withCookies(u.cookies)))
	if err := waiter.Acquire(); err == nil {
		t.Fatalf("it got backend %d", waiter.Backend().Index)
	}
	served := 0
	post := func(fn func()) bool { fn(); return true }
	waiter.Admission().Wait(time.Time{}, post, func(error) { served++ })
	other := r.connect(Request{})
	newcomer := r.NewLease(Request{})
	newcomer.Admission().Wait(time.Time{}, post, func(error) { served++ })
	other.Release()
	if served != 1 || newcomer.Admission().IsWaiting() {
		t.Fatal("a client without a cookie waits behind the pinned one")
	}
	r.held[0].Release()
	if served != 2 || waiter.Backend().Index != 0 {
		t.Errorf("%d are served, the pinned one by %v", served, waiter.Endpoint())
	}
}

func TestCookieIsRenewedAfterHalfItsLifetime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 2, Options{Policy: RoundRobin, Cookie: NewCookie(CookieOptions{Name: "route", TTL: time.Hour})})
		var u cookieUser
		for _, want := range []int{1, 1, 2, 2, 3} {
			if at := u.visit(r); at != 0 || u.issued != want {
				t.Fatalf("backend %d and %d cookies, want 0 and %d", at, u.issued, want)
			}
			time.Sleep(20 * time.Minute)
		}
	})
}

func TestCookieKeysRotate(t *testing.T) {
	poolWith := func(keys ...[]byte) *rig {
		return newRig(t, 2, Options{Cookie: NewCookie(CookieOptions{Name: "route", Keys: keys})})
	}
	old, next := []byte("old"), []byte("next")
	var u cookieUser
	first := poolWith(old)
	first.off[0].Store(true)
	u.visit(first)
	for _, stranger := range []*rig{poolWith(), poolWith(next)} {
		if copied := u; copied.visit(stranger) != 0 {
			t.Error("a cookie is honored without its key")
		}
	}
	for i, r := range []*rig{poolWith(old, next), poolWith(next, old), poolWith(next)} {
		if at, want := u.visit(r), min(i+1, 2); at != 1 || u.issued != want {
			t.Errorf("step %d: backend %d and %d cookies, want 1 and %d", i, at, u.issued, want)
		}
	}
}

func TestWhichCookieCounts(t *testing.T) {
	r := newRig(t, 2, Options{Cookie: routeCookie})
	a, b := r.Endpoints()[0].id, r.Endpoints()[1].id
	named := func(id uint64, issued uint32) string {
		return "route=" + routeCookie.seal(cookieValue{endpoint: id, issued: issued})
	}
	for name, c := range map[string]struct {
		list string
		want uint64
	}{
		"among others":     {"a=1;  " + named(b, 1) + " ; z", b},
		"another name":     {"x" + named(b, 1), 0},
		"of another proxy": {"route=web1", 0},
		"cut":              {named(b, 1)[:30], 0},
		"forged":           {"route=kz1." + strings.Repeat("0", 32), 0},
		"not hexadecimal":  {"route=kz1." + strings.Repeat("z", 32), 0},
		"behind a bad one": {"route=; " + named(b, 1), b},
		"newer first":      {named(b, 2) + "; " + named(a, 1), b},
		"newer last":       {named(a, 1) + "; " + named(b, 2), b},
		"foreign first":    {named(7, 2) + "; " + named(b, 1), b},
		"foreign last":     {named(b, 1) + "; " + named(7, 2), b},
		"before a comma":   {named(b, 1) + ", a=1", b},
		"after a comma":    {"a=1," + named(b, 1), b},
		"too many":         {strings.Repeat("route=x; ", maxCookieValues) + named(b, 1), 0},
	} {
		if got := r.RequestOf(netip.Addr{}, withCookies(c.list)).Pin; got != c.want {
			t.Errorf("%s: pin %x, want %x", name, got, c.want)
		}
	}
}

// Members of all releases have to read each other's cookies.
func TestCookieFormatIsStable(t *testing.T) {
	v := cookieValue{endpoint: endpointID(netip.MustParseAddrPort("10.0.0.7:8080")), issued: 1_800_000_000}
	for want, c := range map[string]*Cookie{
		"kz1.12e571b785adc6fce46b507193394b13": routeCookie,
		"kz1.fddb045eda24217b165f5b210b191985": NewCookie(CookieOptions{Name: "route", Keys: [][]byte{[]byte("secret")}}),
	} {
		if got := c.seal(v); got != want {
			t.Errorf("value %s, want %s", got, want)
		}
	}
}

func TestCookieAttributes(t *testing.T) {
	for _, c := range []struct {
		o       CookieOptions
		overTLS bool
		want    string
	}{
		{CookieOptions{HTTPOnly: true}, false, "Path=/; HttpOnly"},
		{CookieOptions{HTTPOnly: true}, true, "Path=/; HttpOnly; Secure; SameSite=None"},
		{CookieOptions{Secure: NeverSecure}, true, "Path=/"},
		{CookieOptions{Secure: AlwaysSecure, Partitioned: true}, false, "Path=/; Secure; SameSite=None; Partitioned"},
		{
			CookieOptions{Path: "/app", Domain: "example.com", TTL: time.Hour, SameSite: http.SameSiteStrictMode}, true,
			"Path=/app; Domain=example.com; Max-Age=3600; Secure; SameSite=Strict",
		},
	} {
		c.o.Name = "route"
		if _, got, _ := strings.Cut(string(NewCookie(c.o).header(cookieValue{}, c.overTLS)), "; "); got != c.want {
			t.Errorf("attributes %q, want %q", got, c.want)
		}
	}
}

func TestCookieIsSetOnlyWithinItsPath(t *testing.T) {
	for own, paths := range map[string]map[string]bool{
		"":     {"/": true, "/a": true},
		"/ws":  {"/ws": true, "/ws/a": true, "/wsx": false, "/": false},
		"/ws/": {"/ws/": true, "/ws/a": true, "/ws": false},
	} {
		r := newRig(t, 1, Options{Cookie: NewCookie(CookieOptions{Name: "route", Path: own})})
		for path, want := range paths {
			request := r.CookieRequestOf(&session.Request{Path: []byte(path)})
			if got := r.connect(Request{}).IssueCookie(request) != nil; got != want {
				t.Errorf("Path=%s, request for %s: set %v, want %v", own, path, got, want)
			}
		}
	}
}

func FuzzCookie(f *testing.F) {
	f.Add("a=b; route=kz1.00; route", uint64(1), uint32(2))
	f.Add("route="+routeCookie.seal(cookieValue{endpoint: 7}), uint64(0), uint32(0))
	f.Fuzz(func(t *testing.T, list string, endpoint uint64, issued uint32) {
		for v := range routeCookie.values(withCookies(list).Fields) {
			if text := routeCookie.seal(v); !strings.Contains(strings.ToLower(list), text) {
				t.Errorf("%q gives %+v, which is written as %s", list, v, text)
			}
		}
		want := cookieValue{endpoint: endpoint, issued: issued % backupBit, onBackup: issued >= backupBit}
		want.user = hashKey([]byte(routeCookie.seal(want)))
		got := slices.Collect(routeCookie.values(withCookies("route=" + routeCookie.seal(want) + ";" + list).Fields))
		if len(got) == 0 || len(got) > maxCookieValues || got[0] != want {
			t.Errorf("read %+v, want %+v first", got, want)
		}
	})
}

type holderOf struct{ lease *Lease }

func (h holderOf) Lease() *Lease { return h.lease }

// A WebSocket that gets its cookie in the 101 is as pinned as one that has brought it along.
func TestDrainKeepsAClientFromItsFirstCookieOn(t *testing.T) {
	r := newRig(t, 2, Options{Cookie: routeCookie, DrainKeepsSessions: true})
	new(cookieUser).visit(r)
	r.connect(Request{})
	r.backends[0].SetDrained(true)
	for i, want := range []bool{false, true} {
		if got := r.backends[0].MustLeave(holderOf{r.held[i]}, netip.AddrPort{}); got != want {
			t.Errorf("client %d must leave: %v, want %v", i, got, want)
		}
	}
}

func TestCookieHoldsThroughARelay(t *testing.T) {
	withRelays(t, 3, Options{Policy: RoundRobin, Cookie: routeCookie}, func(t *testing.T, r *relayRig) {
		r.setCutOff(true)
		home := r.Endpoints()[1]
		for range 4 {
			if e, path := r.serve(Request{Pin: home.id}); path != "a" || e.id != home.id {
				t.Fatalf("the client got %v by way of %s", e, path)
			}
		}
	})
}
