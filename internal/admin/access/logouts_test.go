package access

import (
	"context"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A member that starts again asks the others who has logged out, and lets nobody in from before when
// there is none to ask.
func TestLogoutOutlivesRestart(t *testing.T) {
	for _, alone := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			member, other := newOffice(t, withKeys(clusterKey)), newOffice(t, withKeys(clusterKey))
			leaves, stays, old := newBrowser(member), newBrowser(member), newBrowser(other)
			leaves.login(t, "ann")
			stays.login(t, "vic")
			for name, c := range leaves.cookies {
				old.cookies[name] = c
			}
			wants(t, "logout", leaves.do("POST "+pageAPI+"logout"), http.StatusOK)
			if len(leaves.cookies) > 0 {
				t.Errorf("the browser keeps %v", leaves.cookies)
			}
			other.Hear(member.Logouts())
			wants(t, "logged out at another member", old.do("GET "+pageAPI+"me"), http.StatusUnauthorized)

			time.Sleep(time.Minute)
			var again *office
			again = newOffice(t, withKeys(clusterKey), func(o *Options) {
				o.HearLogouts = func(context.Context) {
					if !alone {
						again.Hear(other.Logouts())
					}
				}
			})
			old.gateway, stays.gateway = again, again
			first := map[bool]int{false: http.StatusUnauthorized, true: http.StatusServiceUnavailable}[alone]
			wants(t, "logged out before the restart", old.do("GET "+pageAPI+"me"), first)
			wants(t, "logged in before the restart", stays.do("GET "+pageAPI+"me"), map[bool]int{false: http.StatusOK, true: first}[alone])
			time.Sleep(joinTime)
			wants(t, "logged out before the restart, later", old.do("GET "+pageAPI+"me"), http.StatusUnauthorized)
			wants(t, "logged in before the restart, later", stays.do("GET "+pageAPI+"me"), map[bool]int{false: http.StatusOK, true: http.StatusUnauthorized}[alone])
		})
	}
}

// A member that restarts forgets its logouts, however soon after the login that happens. A login
// within the same second, but after the restart, is valid.
func TestLogoutHoldsAfterRestartWithinTheSecondOfTheLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		member := newOffice(t, withKeys(clusterKey))
		time.Sleep(100 * time.Millisecond)
		ann, thief := newBrowser(member), newBrowser(member)
		ann.login(t, "ann")
		maps.Copy(thief.cookies, ann.cookies)
		wants(t, "logout", ann.do("POST "+pageAPI+"logout"), http.StatusOK)

		time.Sleep(time.Millisecond)
		restarted := newOffice(t, withKeys(clusterKey))
		time.Sleep(time.Millisecond)
		vic := newBrowser(restarted)
		vic.login(t, "vic")
		thief.gateway = restarted
		wants(t, "old cookie while the member looks for others", thief.do("GET "+pageAPI+"me"), http.StatusServiceUnavailable)
		time.Sleep(joinTime)
		wants(t, "old cookie", thief.do("GET "+pageAPI+"me"), http.StatusUnauthorized)
		wants(t, "login after the restart", vic.do("GET "+pageAPI+"me"), http.StatusOK)
	})
}

// What goes on by itself ends when its operator logs out, or his token is taken away or gets another
// role. Streams of others go on.
func TestStreamsEndWithTheirRight(t *testing.T) {
	file := filepath.Join(t.TempDir(), "tokens")
	secret := strings.Repeat("s", minTokenBytes)
	grant := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	d := newOffice(t, func(o *Options) { o.TokenFile = file })
	server := httptest.NewServer(d)
	defer server.Close()
	ann, vic := newBrowser(d), newBrowser(d)
	ctx, end := context.WithCancel(t.Context())
	defer end()
	open := func(b *browser, authorization string) (ended chan struct{}) {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, server.URL+"/commandcenter/api/v1/stream", nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range b.cookies {
			r.AddCookie(c)
		}
		if authorization != "" {
			r.Header.Set("Authorization", authorization)
		}
		res, err := server.Client().Do(r)
		if err != nil || res.StatusCode != http.StatusOK {
			t.Fatalf("stream: %v, %v", res, err)
		}
		ended = make(chan struct{})
		go func() {
			defer close(ended)
			defer res.Body.Close()
			_, _ = io.Copy(io.Discard, res.Body)
		}()
		return ended
	}
	goesOn := func(what string, stream chan struct{}) {
		t.Helper()
		d.EndForbidden()
		select {
		case <-stream:
			t.Errorf("%s: the stream has ended", what)
		default:
		}
	}
	ann.login(t, "ann")
	vic.login(t, "vic")
	others := open(vic, "")
	own := open(ann, "")
	wants(t, "logout", ann.do("POST "+pageAPI+"logout"), http.StatusOK)
	<-own
	for name, next := range map[string]string{"taken away": "", "another role": "robot viewer " + secret, "another token": "robot administrator " + secret + "s"} {
		grant("robot administrator " + secret)
		stream := open(newBrowser(d), "Bearer "+secret)
		goesOn(name, stream)
		grant(next)
		d.EndForbidden()
		<-stream
	}
	goesOn("another operator", others)
}
