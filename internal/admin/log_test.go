package admin

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// book is a log of made-up lines.
type book struct {
	lines string
	next  chan []byte
	level string
}

func (b *book) Levels() map[string]string { return map[string]string{"": b.level} }
func (b *book) SetLevel(_, level string, _ time.Duration) error {
	b.level = level
	return nil
}
func (b *book) Tail(int) ([]byte, <-chan []byte, func()) { return []byte(b.lines), b.next, func() {} }

// One member gives the log and the levels of another, and follows it until it ends.
func TestLogOfAnotherMember(t *testing.T) {
	g := newRig(t, 2)
	b := &book{lines: "INFO  one\n", next: make(chan []byte), level: "info"}
	for _, m := range g.members {
		m.server.o.Log, m.server.o.Levels = &book{lines: "INFO  own\n"}, &book{level: "error"}
	}
	g.members[1].server.o.Log, g.members[1].server.o.Levels = b, b
	if text := g.request("GET log", nil).Body.String(); text != "INFO  own\n" {
		t.Errorf("own log: %q", text)
	}
	var levels map[string]string
	g.ask("PUT levels?member=member-2 {\"level\":\"debug\"}", nil)
	if g.ask("GET levels?member=member-2", &levels); levels[""] != "debug" {
		t.Errorf("levels %v", levels)
	}
	go func() {
		b.next <- []byte("WARN  two\n")
		close(b.next)
	}()
	rec := g.request("GET log?follow=1&member=member-2", nil)
	if text := rec.Body.String(); !strings.HasPrefix(text, "INFO  one\nWARN  two\n") {
		t.Errorf("followed: status %d, %q", rec.Code, text)
	}
	if code := g.ask("GET log?member=nobody", nil); code != http.StatusNotFound {
		t.Errorf("status %d for nobody", code)
	}
}

// Each that follows the log costs whoever logs, event loops among them.
func TestFollowersOfTheLogAreBounded(t *testing.T) {
	g := newRig(t, 1)
	g.members[0].server.o.Log = &book{lines: "INFO  one\n"}
	l := &logs{others: g.members[0].server.others}
	read := func() *httptest.ResponseRecorder {
		answer, err := l.lines(httptest.NewRequest("GET", "/api/v1/log", nil))
		if err != nil {
			t.Fatal(err)
		}
		rec := httptest.NewRecorder()
		answer.(http.Handler).ServeHTTP(rec, nil)
		return rec
	}
	l.followers.Add(maxFollowers - 1)
	for range 2 { // each makes room for the next one
		wants(t, "the last that may read", read(), http.StatusOK)
	}
	l.followers.Add(1)
	wants(t, "one reader too many", read(), http.StatusServiceUnavailable)
}

// A member that lies can neither have a browser run what it sends nor hold the answer up.
func TestLogOfALyingMember(t *testing.T) {
	for name, test := range map[string]struct {
		answer string
		status int
	}{
		"a page":           {"HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: 17\r\n\r\n<script></script>", http.StatusOK},
		"a refused page":   {"HTTP/1.1 404 Not Found\r\nContent-Type: text/html\r\nContent-Length: 17\r\n\r\n<script></script>", http.StatusBadGateway},
		"a redirect":       {"HTTP/1.1 302 Found\r\nLocation: http://evil.example\r\nContent-Length: 0\r\n\r\n", http.StatusBadGateway},
		"no such status":   {"HTTP/1.1 000 Nothing\r\nContent-Length: 0\r\n\r\n", http.StatusBadGateway},
		"nothing for ever": {"", http.StatusBadGateway},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newRig(t, 2)
				synctest.Wait()
				g.members[1].set(func() { g.members[1].impostor = says(test.answer) })
				g.members[0].server.transport.CloseIdleConnections()
				rec := g.request("GET log?member=member-2", nil)
				if kind := rec.Header().Get("Content-Type"); rec.Code != test.status || strings.Contains(kind, "html") || rec.Header().Get("Location") != "" {
					t.Errorf("status %d, want %d, %v", rec.Code, test.status, rec.Header())
				}
			})
		})
	}
}
