package httpproxy

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/upstream"
)

// shop is an application that keeps the sessions of its users in memory. It answers with its name, and whether it knows
// the user.
func shop(t testing.TB, name string) Target {
	var mu sync.Mutex
	known := make(map[string]bool)
	return target(t, startBackend(t, func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		c, err := r.Cookie("sid")
		if err == nil && known[c.Value] {
			io.WriteString(w, name+" knows")
			return
		}
		id := fmt.Sprintf("%s%d", name, len(known))
		known[id] = true
		http.SetCookie(w, &http.Cookie{Name: "lang", Value: "de"})
		http.SetCookie(w, &http.Cookie{Name: "sid", Value: id, Path: "/a", Secure: true, HttpOnly: true, SameSite: http.SameSiteNoneMode})
		io.WriteString(w, name+" greets")
	}))
}

// A browser keeps the cookies that it gets.
type browser map[string]string

func (b browser) get(t testing.TB, addr string) string {
	t.Helper()
	var list []string
	for name, value := range b {
		list = append(list, name+"="+value)
	}
	r := get(t, addr, "/a/", "Cookie: "+strings.Join(list, "; "))
	for _, c := range r.Cookies() {
		b[c.Name] = c.Value
	}
	return bodyOf(t, r)
}

// A user stays with the backend that has his session, though his first request had no cookie. When it is gone he gets
// another one, and stays there.
func TestUserStaysWithHisSession(t *testing.T) {
	shops := []Target{shop(t, "one"), shop(t, "two"), shop(t, "three")}
	o := Options{Targets: shops, Upstream: upstream.Options{Policy: upstream.Hash, Sticky: upstream.Sticky{Cookie: "sid"}}}
	h, addr := serve(t, "", o)
	_, other := serve(t, "", o) // another member
	users, shares := make([]browser, 21), make(map[string]int)
	for i := range users {
		users[i] = make(browser)
		greets := users[i].get(t, addr)
		shares[greets]++
		want := strings.Replace(greets, "greets", "knows", 1)
		for _, member := range []string{addr, other, addr} {
			if got := users[i].get(t, member); got != want {
				t.Errorf("user %d: %s, then %s", i, greets, got)
			}
		}
	}
	if shares["one greets"] != 7 || shares["two greets"] != 7 {
		t.Errorf("new users from one address: %v", shares)
	}
	setDrained(h, 0, true)
	for i, u := range users {
		before := u.get(t, addr)
		setDrained(h, 0, false)
		if after := u.get(t, addr); strings.HasPrefix(before, "one") || !strings.HasSuffix(after, "knows") {
			t.Errorf("user %d, whose back end was taken out: %s, then %s", i, before, after)
		}
		setDrained(h, 0, true)
	}
}

// The cookie beside that of the session goes as far, lives as long, and is as safe.
func TestCookieBesideTheSession(t *testing.T) {
	_, addr := serve(t, "", Options{Targets: []Target{shop(t, "one")}, Upstream: upstream.Options{Policy: upstream.Hash, Sticky: upstream.Sticky{Cookie: "sid"}}})
	set := get(t, addr, "/a/").Header["Set-Cookie"]
	if len(set) != 3 || set[0] != "lang=de" || !strings.HasPrefix(set[1], "sid-at=") {
		t.Fatalf("%q", set)
	}
	_, beside, _ := strings.Cut(set[1], ";")
	if _, own, _ := strings.Cut(set[2], ";"); beside != own {
		t.Errorf("%q beside %q", beside, own)
	}
}

// PHP accepts a session ID that it does not know, and sets no new cookie.
func TestUsersOfAStoppedServerSpreadAndStay(t *testing.T) {
	var targets []Target
	var sessions atomic.Int32
	for i := range 4 {
		server := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if _, err := r.Cookie("sid"); err != nil {
				http.SetCookie(w, &http.Cookie{Name: "sid", Value: fmt.Sprint("session", sessions.Add(1))})
			}
			fmt.Fprint(w, i)
		}))
		t.Cleanup(server.Close)
		targets = append(targets, target(t, server.URL+"/"))
	}
	o := Options{Targets: targets, Upstream: upstream.Options{Policy: upstream.Hash, Sticky: upstream.Sticky{Cookie: "sid"}}}
	h, addr := serve(t, "", o)
	_, other := serve(t, "", o) // a member that has not seen the server stop
	var users []browser
	for len(users) < 40 {
		if u := make(browser); u.get(t, addr) == "0" {
			users = append(users, u)
		}
	}
	setDrained(h, 0, true)
	moved, shares := make([]string, len(users)), make(map[string]int)
	for i, u := range users {
		moved[i] = u.get(t, addr)
		shares[moved[i]]++
	}
	if len(shares) != 3 || shares["0"] > 0 {
		t.Errorf("the users of server 0 went to %v", shares)
	}
	setDrained(h, 0, false)
	for i, u := range users {
		if here, there := u.get(t, addr), u.get(t, other); here != moved[i] || there != moved[i] {
			t.Errorf("user %d had moved to server %s, and is at %s and %s", i, moved[i], here, there)
		}
		delete(u, "sid") // a new login goes where it is sent, whatever the last session did
		if first, second := u.get(t, addr), u.get(t, addr); first != second {
			t.Errorf("user %d logged in again at server %s, and is at %s", i, first, second)
		}
	}
}

// One lost request is no reason to take a user away from the session.
func TestStickyRequestIsRetriedAtItsOwnServer(t *testing.T) {
	var drop atomic.Bool
	flaky := target(t, startBackend(t, func(w http.ResponseWriter, _ *http.Request) {
		if drop.Swap(false) {
			panic(http.ErrAbortHandler)
		}
		http.SetCookie(w, &http.Cookie{Name: "sid", Value: "1"})
		fmt.Fprint(w, "own")
	}))
	_, addr := serve(t, "", Options{
		Targets: []Target{flaky, shop(t, "other")}, NoKeepAlive: true,
		Upstream: upstream.Options{Policy: upstream.Hash, Sticky: upstream.Sticky{Cookie: "sid"}},
	})
	u := make(browser)
	u.get(t, addr)
	drop.Store(true)
	if got := u.get(t, addr); got != "own" {
		t.Errorf("served by %s", got)
	}
}

func TestSessionHeaderLeadsToTheBackendThatIssuedIt(t *testing.T) {
	issuer := func(name string) Target {
		return target(t, startBackend(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Session", name+".1")
			io.WriteString(w, name+" got "+r.Header.Get("Session"))
		}))
	}
	o := Options{Targets: []Target{issuer("one"), issuer("two")}, Upstream: upstream.Options{Policy: upstream.Hash, Sticky: upstream.Sticky{SessionHeader: "session"}}}
	h, addr := serve(t, "", o)
	_, other := serve(t, "", o)
	ids := make(map[string]string)
	for range 4 {
		r := get(t, addr, "/a/")
		name := strings.TrimSuffix(bodyOf(t, r), " got ")
		ids[name] = r.Header.Get("Session")
		for _, member := range []string{other, addr} {
			r := get(t, member, "/a/", "Session: "+ids[name])
			if got, want := bodyOf(t, r), name+" got "+name+".1"; got != want || r.Header.Get("Session") != ids[name] {
				t.Errorf("session %q: %q with the ID %q, want %q", ids[name], got, r.Header.Get("Session"), want)
			}
		}
	}
	setDrained(h, 0, true)
	if got := bodyOf(t, get(t, addr, "/a/", "Session: "+ids["one"])); got != "two got one.1" {
		t.Errorf("a session of a drained backend: %q", got)
	}
}
