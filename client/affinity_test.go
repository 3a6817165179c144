package client

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

func TestAffinityCookieIsWithheldAfterFailure(t *testing.T) {
	const kept, withheld = "gwha-a=1; login=x", "login=x"
	for name, c := range map[string]struct {
		code  wsproto.Code
		after time.Duration
		want  string
	}{
		"early failure":   {wsproto.CodeInternalError, 0, withheld},
		"bad gateway":     {wsproto.CodeBadGateway, 0, withheld},
		"try again later": {wsproto.CodeTryAgainLater, 0, kept},
		"waited in vain":  {wsproto.CodeTryAgainLater, 10 * time.Second, kept},
		"late failure":    {wsproto.CodeInternalError, 10 * time.Second, kept},
		"restart":         {wsproto.CodeServiceRestart, 10 * time.Second, kept},
		"drain":           {wsproto.CodeGoingAway, 0, kept},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				cookies := make(chan string, 3)
				w.host("b", func(p *peer) {
					cookie, _ := p.req.Header("Cookie")
					cookies <- string(cookie)
					n := len(cookies)
					p.accept(fmt.Sprint("Set-Cookie: gwha-a=", n), "Set-Cookie: login=x")
					switch n {
					case 1:
						time.Sleep(c.after)
						p.closeWith(c.code)
					case 2:
						p.closeWith(wsproto.CodeGoingAway)
					default:
						p.echo()
					}
				})
				storyAfter(t, w, time.Minute)
				got, want := []string{<-cookies, <-cookies, <-cookies}, []string{"", c.want, "gwha-a=2; login=x"}
				if !slices.Equal(got, want) {
					t.Errorf("got %q, want %q", got, want)
				}
			})
		})
	}
}

// A balancer dates its cookie in a refusal too, and has to see that date in the next attempt.
func TestAffinityCookieOfRefusalIsSent(t *testing.T) {
	for _, status := range []string{"502 Bad Gateway", "503 Service Unavailable", "504 Gateway Timeout"} {
		t.Run(status, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cookies := make(chan string, 1)
				refuse := func(p *peer) { p.status(status, "Set-Cookie: gwha-a=dated") }
				accept := func(p *peer) {
					cookie, _ := p.req.Header("Cookie")
					cookies <- string(cookie)
					echoServer(p)
				}
				storyAfter(t, inTurn(t, refuse, accept), time.Minute)
				if got, want := <-cookies, "gwha-a=dated"; got != want {
					t.Errorf("got %q, want %q", got, want)
				}
			})
		})
	}
}
