package access

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// A localMember is an office with an admin socket, whose cluster has the given members.
type localMember struct {
	*office
	socket string
	stop   func()
}

func startLocalMember(t *testing.T, cluster string, members ...string) *localMember {
	t.Helper()
	view := api.Cluster{Name: cluster}
	for _, id := range members {
		view.Members = append(view.Members, api.Member{ID: id})
	}
	m := &localMember{socket: filepath.Join(shortFolder(t), "s")}
	m.office = newOffice(t, func(o *Options) {
		mux := http.NewServeMux()
		mux.Handle("/", o.API)
		mux.HandleFunc("GET /api/v1/cluster", func(rw http.ResponseWriter, r *http.Request) { api.Respond(rw, r, view) })
		o.API = mux
	})
	m.stop = serveSocket(t, m.Control, m.socket)
	return m
}

// A consoleUser is a browser with the link of a console.
type consoleUser struct {
	*http.Client
	t          *testing.T
	link, page string
}

// openConsoleAt opens a console at the first of the members of a host.
func openConsoleAt(t *testing.T, host ...*localMember) *consoleUser {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	c, err := OpenConsole(ctx, ConsoleOptions{Socket: host[0].socket, Own: true, Sockets: func() (list []string) {
		for _, m := range host {
			list = append(list, m.socket)
		}
		return list
	}})
	t.Cleanup(cancel)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cancel(); c.Wait() })
	jar, _ := cookiejar.New(nil)
	page, _, _ := strings.Cut(c.Invitation.URL, "?")
	return &consoleUser{&http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}, t, c.Invitation.URL, page}
}

func (u *consoleUser) do(method, address string) (*http.Response, string) {
	u.t.Helper()
	r, err := http.NewRequestWithContext(u.t.Context(), method, address, nil)
	if err != nil {
		u.t.Fatal(err)
	}
	r.Header.Set("X-Requested-With", "kzfast")
	res, err := u.Do(r)
	if err != nil {
		u.t.Fatal(err)
	}
	defer res.Body.Close()
	text, _ := io.ReadAll(res.Body)
	return res, string(text)
}

// await repeats a GET below the page until it has the status.
func (u *consoleUser) await(path string, status int) (res *http.Response, text string) {
	u.t.Helper()
	for range 600 {
		if res, text = u.do(http.MethodGet, u.page+path); res.StatusCode == status {
			return res, text
		}
		time.Sleep(50 * time.Millisecond)
	}
	u.t.Fatalf("%s: %s %s, want %d", path, res.Status, text, status)
	return nil, ""
}

func TestConsoleAdmitsOnlyItsBrowser(t *testing.T) {
	m := startLocalMember(t, "")
	u := openConsoleAt(t, m)
	for _, path := range []string{"api/v1/me", "%61pi/v1/me", "..%2fapi/v1/me", "x/%2e%2e/api/v1/me", "/api/v1/me", "%2fapi/v1/me"} {
		if res, text := u.do(http.MethodGet, u.page+path); res.StatusCode != http.StatusUnauthorized && res.StatusCode != http.StatusNotFound {
			t.Errorf("%s without a login: %s %s", path, res.Status, text)
		}
	}
	if res, _ := u.do(http.MethodGet, u.link); res.StatusCode != http.StatusOK || len(res.Header.Values("Cross-Origin-Opener-Policy")) != 1 {
		t.Errorf("the page: %s, %v", res.Status, res.Header)
	}
	var o api.Operator
	if _, text := u.await("api/v1/me", http.StatusOK); json.Unmarshal([]byte(text), &o) != nil || o.Via != "login" || !strings.HasPrefix(o.From, "127.0.0.1:") {
		t.Errorf("the member takes the browser for %s", text)
	}
	if res, _ := u.do(http.MethodPost, u.page+"api/v1/token"); res.StatusCode != http.StatusForbidden {
		t.Errorf("a request for another link: %s", res.Status)
	}
	if res, _ := u.do(http.MethodGet, u.link); res.StatusCode != http.StatusForbidden {
		t.Errorf("the second use of the link: %s", res.Status)
	}
	if !slices.ContainsFunc(m.journal.Events(0), func(e api.Event) bool { return e.Kind == "auth.denied" }) {
		t.Error("the member has no record of the refused link")
	}

	// A cookie is valid only at the console that has set it.
	page, _ := url.Parse(u.page)
	cookies := u.Jar.Cookies(page)
	next := openConsoleAt(t, m)
	nextPage, _ := url.Parse(next.page)
	next.Jar.SetCookies(nextPage, cookies)
	next.await("api/v1/me", http.StatusUnauthorized)

	m.stop()
	if res, _ := u.do(http.MethodPost, u.page+"api/v1/logout"); res.StatusCode != http.StatusOK {
		t.Errorf("a logout without a member: %s", res.Status)
	}
	u.Jar.SetCookies(page, cookies)
	if res, _ := u.await("api/v1/me", http.StatusUnauthorized); res.Header.Get("Kz-Login") != "link" {
		t.Errorf("the page is not told that it needs a link: %v", res.Header)
	}
}

func TestConsoleStaysWithItsCluster(t *testing.T) {
	first, second := startLocalMember(t, "shop", "a", "b"), startLocalMember(t, "shop", "b")
	u := openConsoleAt(t, first, startLocalMember(t, "shop", "x"), startLocalMember(t, "blog", "a"), startLocalMember(t, "", "a"), second)
	u.do(http.MethodGet, u.link)
	first.stop()
	if _, text := u.await("api/v1/cluster", http.StatusOK); strings.Contains(text, `"id":"a"`) || !strings.Contains(text, `"id":"b"`) {
		t.Errorf("the console has moved to %s", text)
	}
	second.stop()
	if _, text := u.await("api/v1/cluster", http.StatusServiceUnavailable); !strings.Contains(text, "kzfast run") {
		t.Errorf("no remedy in %s", text)
	}
	if res, _ := u.await("", http.StatusServiceUnavailable); res.Header.Get("Refresh") == "" {
		t.Error("a page that is loaded now does not try again")
	}
	serveSocket(t, first.Control, first.socket)
	u.await("api/v1/cluster", http.StatusOK)
}

func TestListenerWithoutRealmSaysSo(t *testing.T) {
	for want, f := range map[string]*office{"": newOffice(t), "none": newOffice(t, func(o *Options) { o.Users = nil })} {
		if got := newBrowser(f).do("GET " + pageAPI + "me").Header().Get("Kz-Login"); got != want {
			t.Errorf("Kz-Login is %q, want %q", got, want)
		}
	}
}
