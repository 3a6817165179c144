//go:build linux

package e2e

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

const (
	joe  = "Authorization: Basic am9lOndlbGNvbWU=" // welcome
	boss = "Authorization: Basic YWRtaW46YWRtaW4="
)

// TestWithChromiumGuide takes the last steps of the guide, as a reader does: he opens the Command Center
// of a cluster with a key, sees the members, has one fail and come back, watches the traffic,
// and closes a client's session.
func TestWithChromiumGuide(t *testing.T) {
	t.Parallel()
	ctx := newBrowser(t)
	r := newRig(t, 2)
	r.settings = "<kz:key-file>" + clusterKey(t) + "</kz:key-file>"
	users := absolute(t, "../conf/testdata/vendor/jaas-config.xml")
	desk := freePort()
	r.runCluster(svc("echo", "echo", "ws", "/echo", "", "<realm-name>staff</realm-name><authorization-constraint><require-valid-user/></authorization-constraint>") +
		"<security><realm><name>staff</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules><login-module><type>file</type><success>required</success>" +
		"<options><file>" + users + "</file></options></login-module></login-modules></authentication></realm></security>" +
		fmt.Sprintf("<kz:gateway><kz:admin.listen>{ip}:%d</kz:admin.listen><kz:admin.realm>staff</kz:admin.realm><kz:viewer.role>AUTHORIZED</kz:viewer.role></kz:gateway>", desk))
	first, second := r.members[0], r.members[1]
	enter := func(m *member, credentials string) *wsConn {
		t.Helper()
		c, answer, err := knock(plain, m.addr(), m.uri(), credentials)
		if err != nil || answer.status != http.StatusSwitchingProtocols {
			t.Fatalf("%s: %v, %v", m.uri(), answer, err)
		}
		t.Cleanup(func() { c.Close() })
		_ = c.SetDeadline(time.Time{})
		return c
	}

	do(t, ctx, "open the page", chromedp.EmulateViewport(1280, 900), chromedp.Navigate(fmt.Sprintf("http://%s:%d/", first.ip, desk)))
	done := listen(t, ctx)
	logIn(t, ctx, "admin", "admin")
	until(t, ctx, shows("[data-test=sentence]", "Connected to a cluster. Members: 2"))

	t.Run("a chart moves", func(t *testing.T) {
		until(t, ctx, fmt.Sprintf(line, "Outbound traffic")+" === 'low'")
		c, stop, sent := enter(second, joe), make(chan struct{}), make(chan error)
		go func() {
			text := strings.Repeat("news ", 1000)
			for {
				select {
				case <-stop:
					sent <- nil
					return
				case <-time.After(10 * time.Millisecond):
					if err := c.echo(text); err != nil {
						sent <- err
						return
					}
				}
			}
		}()
		until(t, ctx, fmt.Sprintf(line, "Outbound traffic")+" === 'high'")
		close(stop)
		if err := <-sent; err != nil {
			t.Error(err)
		}
	})
	t.Run("a member fails and comes back", func(t *testing.T) {
		tile := func(state string) string {
			return fmt.Sprintf("document.querySelector('[data-test=member-tile][data-member=%q]').dataset.state === %q", second.id(), state)
		}
		second.kill()
		killed := time.Now()
		until(t, ctx, tile("failed"))
		t.Logf("the page shows that a member is gone %.1f s after kill -9", time.Since(killed).Seconds())
		until(t, ctx, shows("[data-test=alarms]", "member-2 has failed"))
		picture(t, ctx, "commandcenter-failed")
		r.launchAgain(second)
		until(t, ctx, tile("up"))
		t.Logf("and that it is back %.1f s after the kill", time.Since(killed).Seconds())
	})
	t.Run("a session is found and closed", func(t *testing.T) {
		theirs, other := enter(second, joe), enter(second, boss)
		do(t, ctx, "go to sessions", chromedp.Click("[data-test=nav-sessions]"))
		until(t, ctx, shows("[data-test=matched]", "2 open sessions"))
		do(t, ctx, "filter", input("[data-test=filter-value]", "joe"), chromedp.Click("[data-test=filter-add]"))
		until(t, ctx, shows("[data-test=matched]", "1 of 2 sessions match"))
		do(t, ctx, "close it", chromedp.Click("[data-test=close-session]"), chromedp.Click("[data-test=confirm]"))
		if code := closeCode(theirs); code != 1000 {
			t.Errorf("the client sees close code %d", code)
		}
		theirs.Close()
		until(t, ctx, shows("main", "No open session matches."))
		if err := other.echo("still here"); err != nil {
			t.Errorf("the session of somebody else: %v", err)
		}
	})
	t.Run("others stay out", func(t *testing.T) { first.refusesOthers(t, desk) })
	until(t, ctx, `document.getElementById('link').dataset.state === 'open'`)
	done()
}

// refusesOthers comes to the operators' address as those do who have no business there.
func (m *member) refusesOthers(t *testing.T, port int) {
	enter := from(m.f.network, 50)
	stranger := &http.Client{Timeout: patience, Transport: &http.Transport{MaxConnsPerHost: 50, DialContext: func(_ context.Context, _, addr string) (net.Conn, error) { return enter(addr) }}}
	defer stranger.CloseIdleConnections()
	ask := func(path, body string, lines ...string) (int, []*http.Cookie) {
		r, err := http.NewRequestWithContext(t.Context(), "POST", fmt.Sprintf("http://%s:%d/api/v1/%s", m.ip, port, path), strings.NewReader(body))
		if err != nil {
			t.Error(err)
			return 0, nil
		}
		r.Header.Set("X-Requested-With", "kzfast")
		for _, l := range lines {
			name, value, _ := strings.Cut(l, ": ")
			r.Header.Set(name, value)
		}
		res, err := stranger.Do(r)
		if err != nil {
			t.Error(err)
			return 0, nil
		}
		defer res.Body.Close()
		_, _ = io.Copy(io.Discard, res.Body)
		return res.StatusCode, res.Cookies()
	}
	const viewer = `{"user":"joe","password":"welcome"}`
	if status, _ := ask("login", `{"user":"joe","password":"guess"}`); status != http.StatusUnauthorized {
		t.Errorf("a wrong password: %d", status)
	}
	if status, _ := ask("login", viewer, "Origin: http://elsewhere.example.com", "Sec-Fetch-Site: cross-site"); status != http.StatusForbidden {
		t.Errorf("a page of another site: %d", status)
	}
	status, cookies := ask("login", viewer)
	if status != http.StatusOK || len(cookies) != 1 {
		t.Fatalf("a viewer: %d", status)
	}
	cookie := "Cookie: " + cookies[0].Name + "=" + cookies[0].Value
	if status, _ := ask("services/echo/stop", "", cookie); status != http.StatusForbidden {
		t.Errorf("a viewer stops a service: %d", status)
	}
	if status, _ := ask("logout", "", cookie); status != http.StatusOK {
		t.Errorf("logout: %d", status)
	}
	if status, _ := ask("services/echo/stop", "", cookie); status != http.StatusUnauthorized {
		t.Errorf("with the cookie of a login that is over: %d", status)
	}

	began, mark := time.Now(), m.mark()
	var limited atomic.Int32
	var all sync.WaitGroup
	for i := range 50 {
		all.Go(func() {
			for n := range 20 {
				switch status, _ := ask("login", fmt.Sprintf(`{"user":"guess%d-%d","password":"x"}`, i, n)); status {
				case http.StatusTooManyRequests:
					limited.Add(1)
				case http.StatusUnauthorized:
				default:
					t.Errorf("one of 1,000 logins: %d", status)
				}
			}
		})
	}
	all.Wait()
	t.Logf("1,000 logins took %.2f s, %d were not even looked at", time.Since(began).Seconds(), limited.Load())
	if limited.Load() < 500 {
		t.Errorf("only %d logins of 1,000 were refused unseen", limited.Load())
	}
	m.waitFor("others=", mark, patience)
	if n := strings.Count(m.text(mark), "operator refused"); n > int(time.Since(began).Seconds())+1 {
		t.Errorf("1,000 logins have %d lines in the log", n)
	}
}

// line tells where the lines of a chart end: high when one is in the upper half.
const line = `(title => {
	const canvas = [...document.querySelectorAll('.chart')].find(c => c.textContent.includes(title))?.querySelector('canvas');
	if (!canvas) return '';
	const {width, height} = canvas, coloured = (top) => {
		const p = canvas.getContext('2d').getImageData(width / 2, top, width / 2, height / 2).data;
		for (let i = 0; i < p.length; i += 4) {
			if (p[i + 3] > 200 && Math.max(p[i], p[i + 1], p[i + 2]) - Math.min(p[i], p[i + 1], p[i + 2]) > 60) return true;
		}
		return false;
	};
	return coloured(0) ? 'high' : coloured(height / 2) ? 'low' : '';
})(%q)`
