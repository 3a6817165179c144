package access

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/page"
	"github.com/kzfast/kzfast/internal/admin/record"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/util/panics"
)

// An office has the control of one member, the listener at its address, and an API that only notes what it
// is asked to do.
type office struct {
	*Control
	http.Handler
	journal record.Journal

	mu   sync.Mutex
	done []string // changes, as "ann /drain"
}

func newOffice(t testing.TB, edit ...func(*Options)) *office {
	t.Helper()
	f := new(office)
	log := slog.New(slog.DiscardHandler)
	o := Options{
		API: f.api(), Page: page.Handler(),
		Users: new(staff), Hosts: []string{"gw.example.com"}, HearLogouts: func(context.Context) {}, Before: Kept{EndedSince: time.Now()},
		Audit: record.NewAudit(log, &f.journal, func() string { return "member" }), Logger: log, Panics: &panics.Catcher{Logger: log}, Listeners: new(inherit.Listeners),
	}
	for _, e := range edit {
		e(&o)
	}
	f.Control = New(o)
	f.Handler = f.AtAddress(false)
	return f
}

// api lets viewers read everything and administrators change everything.
func (f *office) api() http.Handler {
	mux := http.NewServeMux()
	add := func(pattern string, needs api.Role, answer func(*http.Request) (any, error)) {
		mux.HandleFunc(pattern, func(rw http.ResponseWriter, r *http.Request) {
			o := Operator(r.Context())
			v, err := any(nil), error(nil)
			switch {
			case o.Role.Covers(needs):
				v, err = answer(r)
			case o.Role == "":
				err = &api.Problem{Status: http.StatusUnauthorized}
			default:
				err = &api.Problem{Status: http.StatusForbidden}
			}
			if err != nil {
				api.Refuse(rw, err)
				return
			}
			api.Respond(rw, r, v)
		})
	}
	add("POST /api/v1/login", "", func(r *http.Request) (any, error) { return f.Login(r) })
	add("POST /api/v1/logout", "", func(r *http.Request) (any, error) { return f.Logout(r) })
	add("POST /api/v1/token", api.Administrator, func(r *http.Request) (any, error) { return f.Invite(r) })
	add("GET /api/v1/stream", api.Viewer, func(*http.Request) (any, error) {
		return http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
			_ = http.NewResponseController(rw).Flush()
			<-r.Context().Done()
		}), nil
	})
	add("GET /", api.Viewer, func(r *http.Request) (any, error) { return Operator(r.Context()), nil })
	add("POST /", api.Administrator, func(r *http.Request) (any, error) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.done = append(f.done, Operator(r.Context()).Name+" "+r.URL.Path)
		return nil, nil
	})
	return mux
}

func (f *office) did(what string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Contains(f.done, what)
}

// staff are the users of these tests: the password of each is his name and "-secret".
type staff struct {
	mu      sync.Mutex
	asked   int
	most    int // logins under way at once
	now     int
	waiting chan struct{} // nil: answers at once

	edition string // of all accounts
	removed string // a user
}

func (s *staff) Login(name, password string, _ netip.Addr) (string, api.Role, error) {
	s.mu.Lock()
	s.asked++
	s.now++
	s.most = max(s.most, s.now)
	s.mu.Unlock()
	defer func() { s.mu.Lock(); s.now--; s.mu.Unlock() }()
	if s.waiting != nil && name == "slow" {
		<-s.waiting
	}
	if password != name+"-secret" {
		return "", "", ErrPassword
	}
	return name, map[string]api.Role{"ann": api.Administrator, "vic": api.Viewer}[name], nil
}

func (s *staff) Account(who string, _ api.Role) (string, bool) {
	return who + s.edition, who != s.removed
}

// A browser keeps the cookies of a gateway, and sends what its pages send.
type browser struct {
	gateway http.Handler
	cookies map[string]*http.Cookie
	header  http.Header
}

func newBrowser(d http.Handler) *browser {
	return &browser{gateway: d, cookies: make(map[string]*http.Cookie), header: http.Header{"X-Requested-With": {"kzfast"}}}
}

// do is "METHOD path body". Lines are more headers; an empty value removes one.
func (b *browser) do(request string, lines ...string) *httptest.ResponseRecorder {
	method, rest, _ := strings.Cut(request, " ")
	path, text, _ := strings.Cut(rest, " ")
	r := httptest.NewRequest(method, path, strings.NewReader(text))
	r.Host, r.RemoteAddr, r.Header = "127.0.0.1:9000", "192.0.2.7:4711", b.header.Clone()
	for _, l := range lines {
		name, value, _ := strings.Cut(l, ": ")
		switch {
		case name == "Host":
			r.Host = value
		case name == "From":
			r.RemoteAddr = value
		case value == "":
			r.Header.Del(name)
		default:
			r.Header.Set(name, value)
		}
	}
	for _, c := range b.cookies {
		r.AddCookie(c)
	}
	rec := httptest.NewRecorder()
	b.gateway.ServeHTTP(rec, r)
	for _, c := range rec.Result().Cookies() {
		if c.MaxAge < 0 {
			delete(b.cookies, c.Name)
		} else {
			b.cookies[c.Name] = c
		}
	}
	return rec
}

const pageAPI = "/commandcenter/api/v1/"

func (b *browser) login(t testing.TB, name string) *httptest.ResponseRecorder {
	t.Helper()
	rec := b.do("POST " + pageAPI + `login {"user":"` + name + `","password":"` + name + `-secret"}`)
	if rec.Code != http.StatusOK {
		t.Fatalf("login of %s: %d %s", name, rec.Code, rec.Body)
	}
	return rec
}

func wants(t testing.TB, what string, rec *httptest.ResponseRecorder, status int) {
	t.Helper()
	if rec.Code != status {
		t.Errorf("%s: status %d %s, want %d", what, rec.Code, strings.TrimSpace(rec.Body.String()), status)
	}
}
