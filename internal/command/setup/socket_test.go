//go:build unix

package setup

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

func TestBehindAUnixSocket(t *testing.T) {
	t.Chdir("/")
	for behind, want := range map[string]string{
		"unix:/run/a.sock":                       "http.proxy [http://unix:/run/a.sock:/]",
		"unix:run/a%20b.sock,unix//run/c.sock":   "http.proxy [http://unix:/run/a%20b.sock:/ http://unix:/run/c.sock:/]",
		"http://unix:@a http://localhost:3000":   "http.proxy [http://unix:@a:/ http://localhost:3000/]",
		"/api=unix:/run/a.sock":                  "http.proxy [http://unix:/run/a.sock:/api]",
		"/api/=http://unix:/run/a.sock:/":        "http.proxy [http://unix:/run/a.sock:/]",
		"ws://unix:/run/a&b.sock:/chat?room=1,2": "proxy [ws://unix:/run/a%26b.sock:/chat?room=1,2]",
		"redis://unix:/run/redis.sock":           "proxy [tcp://unix:/run/redis.sock]",
		"http://unix:3000":                       "http.proxy [http://unix:3000/]",
	} {
		p := new(Plan)
		if err := errors.Join(p.Behind(behind), p.Front("localhost:8000")); err != nil {
			t.Fatalf("%s: %v", behind, err)
		}
		text, err := p.Text()
		cfg, faults := conf.Parse("member.xml", []byte(text), conf.Options{})
		if err != nil || len(faults) > 0 {
			t.Fatalf("%s: %v %s\n%s", behind, err, faults, text)
		}
		if s := cfg.Services[0]; fmt.Sprint(s.Type, " ", s.Connects) != want {
			t.Errorf("%s: got %s %v, want %s", behind, s.Type, s.Connects, want)
		}
	}
}

func TestBehindABadUnixSocket(t *testing.T) {
	for behind, want := range map[string]string{
		"/run/a.sock":                       "write unix:/run/a.sock",
		"http://unix:/run/a.sock:/api":      "write http://unix:/run/a.sock:/api/",
		"unix:/run/a.sock,unix//run/a.sock": "listed twice",
		"ssl://unix:/run/a.sock":            "ssl://unix:/run/a.sock: ssl is not supported for backends",
		"unix:/" + strings.Repeat("a", 200): "move the socket to a shorter path",
	} {
		if err := new(Plan).Behind(behind); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", behind, err, want)
		}
	}
}
