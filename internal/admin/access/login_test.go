package access

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestLogin(t *testing.T) {
	d := newOffice(t)
	b := newBrowser(d)
	wants(t, "nobody", b.do("GET "+pageAPI+"me"), http.StatusUnauthorized)
	wants(t, "nobody asks for the cluster", b.do("GET /api/v1/cluster"), http.StatusUnauthorized)
	wants(t, "nobody asks for metrics", b.do("GET /metrics"), http.StatusUnauthorized)
	wants(t, "wrong password", b.do("POST "+pageAPI+`login {"user":"ann","password":"guess"}`), http.StatusUnauthorized)
	wants(t, "a user without a role", b.do("POST "+pageAPI+`login {"user":"joe","password":"joe-secret"}`), http.StatusForbidden)
	if len(b.cookies) > 0 {
		t.Fatal("a failed login gave a cookie")
	}
	rec := b.login(t, "ann")
	c := rec.Result().Cookies()[0]
	if !c.HttpOnly || c.SameSite != http.SameSiteStrictMode || c.Path != "" || c.Secure { // a proxy may have put another path before ours
		t.Errorf("cookie %v", c)
	}
	var o api.Operator
	if err := json.Unmarshal(b.do("GET "+pageAPI+"me").Body.Bytes(), &o); err != nil || o != (api.Operator{Name: "ann", Role: api.Administrator, Via: "login", From: "192.0.2.7:4711"}) {
		t.Errorf("me: %+v, %v", o, err)
	}
	wants(t, "drain", b.do("POST /drain"), http.StatusOK)
	if !d.did("ann /drain") {
		t.Errorf("nothing was drained: %v", d.done)
	}
	stolen := *b.cookies[c.Name]
	wants(t, "logout", b.do("POST "+pageAPI+"logout"), http.StatusOK)
	wants(t, "after the logout", b.do("GET "+pageAPI+"me"), http.StatusUnauthorized)
	b.cookies[c.Name] = &stolen
	wants(t, "with the cookie from before the logout", b.do("GET "+pageAPI+"me"), http.StatusUnauthorized)

	events := d.journal.Events(0) // the denials of one second are told as one
	if len(events) == 0 || events[0].Kind != "auth.denied" {
		t.Errorf("the journal has %+v", events)
	}
	for _, e := range events {
		if strings.Contains(e.Text, "guess") {
			t.Errorf("a password in the journal: %s", e.Text)
		}
	}
}

// While a login server is slow, a flood of one client costs a bounded number of questions
// to it, and others get in.
func TestLoginFlood(t *testing.T) {
	users := &staff{waiting: make(chan struct{})}
	d := newOffice(t, func(o *Options) { o.Users = users })
	slow := `POST /commandcenter/api/v1/login {"user":"slow","password":"x"}`
	const flood = 1000
	answers := make(chan int, flood)
	for range flood {
		go func() { answers <- newBrowser(d).do(slow).Code }()
	}
	for range flood - maxLoginsOfClient {
		if code := <-answers; code != http.StatusTooManyRequests {
			t.Fatalf("status %d", code)
		}
	}
	rec := newBrowser(d).do(`POST /commandcenter/api/v1/login {"user":"ann","password":"ann-secret"}`, "From: 192.0.2.8:1")
	wants(t, "another client", rec, http.StatusOK)
	close(users.waiting)
	for range maxLoginsOfClient {
		if code := <-answers; code != http.StatusUnauthorized {
			t.Errorf("status %d", code)
		}
	}
	if users.most > maxLoginsOfClient+1 || users.asked > maxLoginsOfClient+1 {
		t.Errorf("%d logins were checked, %d at once", users.asked, users.most)
	}
}

func withKeys(keys ...[]byte) func(*Options) { return func(o *Options) { o.Keys = keys } }

// A login ends after half an hour without a request, and after twelve hours in any case.
func TestLoginEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newOffice(t)
		b := newBrowser(d)
		b.login(t, "ann")
		time.Sleep(idleTime - time.Second)
		wants(t, "just in time", b.do("GET "+pageAPI+"me"), http.StatusOK)
		time.Sleep(idleTime - time.Second)
		wants(t, "renewed", b.do("GET "+pageAPI+"me"), http.StatusOK)
		time.Sleep(idleTime + time.Second)
		wants(t, "idle", b.do("GET "+pageAPI+"me"), http.StatusUnauthorized)

		b.login(t, "ann")
		began := time.Now()
		for b.do("GET "+pageAPI+"me").Code == http.StatusOK {
			time.Sleep(idleTime / 2)
		}
		if lasted := time.Since(began); lasted != loginTime {
			t.Errorf("a login in use lasted %v", lasted)
		}
	})
}

// After a failover nobody logs in again, also while the cluster changes its key.
func TestMembersKnowEachOthersLogins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		next := bytes.Repeat([]byte{8}, 32)
		one := newOffice(t, withKeys(clusterKey))
		two := newOffice(t, withKeys(clusterKey, next))
		b := newBrowser(one)
		b.login(t, "vic")
		b.gateway = two
		wants(t, "another member", b.do("GET "+pageAPI+"me"), http.StatusOK)
		b = newBrowser(two)
		b.login(t, "vic")
		for name, keys := range map[string][][]byte{"the old key": {clusterKey}, "the new key first": {next, clusterKey}, "the new key": {next}} {
			d := newOffice(t, withKeys(keys...))
			b.gateway = d
			wants(t, "a member with "+name, b.do("GET "+pageAPI+"me"), http.StatusOK)
		}
		b = newBrowser(one)
		b.login(t, "vic")
		for name, keys := range map[string][][]byte{"another cluster": {next}, "no cluster": nil} {
			d := newOffice(t, withKeys(keys...))
			b.gateway = d
			wants(t, name, b.do("GET "+pageAPI+"me"), http.StatusUnauthorized)
		}
	})
}

// A thousand wrong passwords a second are a line a second, which bad requests do not hide.
func TestDenialsAreSummedUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newOffice(t)
		b := newBrowser(d)
		guess := "POST " + pageAPI + `login {"user":"ann","password":"guess"}`
		for range 1000 {
			b.do("GET /", "Host: evil.example")
			b.do(guess)
		}
		time.Sleep(time.Second)
		d.o.Audit.TellRest(time.Now())
		var counts []int
		for _, e := range d.journal.Events(0) {
			if strings.Contains(e.Text, `"ann" from 192.0.2.7:4711`) {
				counts = append(counts, e.Count)
			}
		}
		if len(counts) != 2 || counts[0] != 1 || counts[1] != 999 {
			t.Errorf("the journal counts %v", counts)
		}
	})
}

// Logins stay good where the cluster has no key, and those that have ended stay so.
func TestLoginsOutliveAReload(t *testing.T) {
	f, now := newOffice(t), time.Now()
	ann, bob := f.passes.open("ann", api.Viewer, now), f.passes.open("bob", api.Viewer, now)
	f.passes.end(bob, now)
	s := newOffice(t, func(o *Options) { o.Before = f.Keep() })
	for p, good := range map[pass]bool{ann: true, bob: false} {
		text, err := f.passes.signers[0].sign(p)
		if err != nil {
			t.Fatal(err)
		}
		if _, ok := s.passes.read(text, now); ok != good {
			t.Errorf("%s is let in: %t", p.user, ok)
		}
	}
	if s.passes.signers[0].cookie != f.passes.signers[0].cookie {
		t.Error("the cookie has another name")
	}
}
