//go:build linux

package docs

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// TestWithChromiumGuide takes the last steps of the guide, as a reader does: he opens the Command Center
// of a cluster with a key, sees the members, has one fail and come back, watches the traffic,
// and closes a client's session.
//
//ci:golden
func TestWithChromiumGuide(t *testing.T) {
	t.Parallel()
	ctx := chrome.NewBrowser(t)
	r := harness.NewRig(t, 2)
	r.Settings = "<kz:key-file>" + harness.ClusterKey(t) + "</kz:key-file>"
	users := harness.Absolute(t, "../conf/testdata/legacy/jaas-config.xml")
	desk := harness.FreePort()
	r.RunCluster(harness.Svc("echo", "echo", "ws", "/echo", "", "<realm-name>staff</realm-name><authorization-constraint><require-valid-user/></authorization-constraint>") +
		"<security><realm><name>staff</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules><login-module><type>file</type><success>required</success>" +
		"<options><file>" + users + "</file></options></login-module></login-modules></authentication></realm></security>" +
		fmt.Sprintf("<kz:gateway><kz:admin.listen>{ip}:%d</kz:admin.listen><kz:admin.realm>staff</kz:admin.realm><kz:viewer.role>AUTHORIZED</kz:viewer.role></kz:gateway>", desk))
	first, second := r.Members[0], r.Members[1]
	enter := func(m *harness.Member, credentials string) *harness.WSConn {
		t.Helper()
		c, answer, err := harness.Knock(harness.Plain, m.Addr(), m.URI(), credentials)
		if err != nil || answer.Status != http.StatusSwitchingProtocols {
			t.Fatalf("%s: %v, %v", m.URI(), answer, err)
		}
		t.Cleanup(func() { c.Close() })
		_ = c.SetDeadline(time.Time{})
		return c
	}

	chrome.Do(t, ctx, "open the page", chromedp.EmulateViewport(1280, 900), chromedp.Navigate(fmt.Sprintf("http://%s:%d/", first.IP, desk)))
	done := chrome.Listen(t, ctx)
	chrome.LogIn(t, ctx, "admin", "admin")
	chrome.Until(t, ctx, chrome.Shows("[data-test=sentence]", "Connected to a cluster. Members: 2"))

	t.Run("a chart moves", func(t *testing.T) {
		chrome.Until(t, ctx, fmt.Sprintf(line, "Outbound traffic")+" === 'low'")
		c, stop, sent := enter(second, harness.Joe), make(chan struct{}), make(chan error)
		go func() {
			text := strings.Repeat("news ", 1000)
			for {
				select {
				case <-stop:
					sent <- nil
					return
				case <-time.After(10 * time.Millisecond):
					if err := c.Echo(text); err != nil {
						sent <- err
						return
					}
				}
			}
		}()
		chrome.Until(t, ctx, fmt.Sprintf(line, "Outbound traffic")+" === 'high'")
		close(stop)
		if err := <-sent; err != nil {
			t.Error(err)
		}
	})
	t.Run("a member fails and comes back", func(t *testing.T) {
		tile := func(state string) string {
			return fmt.Sprintf("document.querySelector('[data-test=member-tile][data-member=%q]').dataset.state === %q", second.ID(), state)
		}
		second.Kill()
		killed := time.Now()
		chrome.Until(t, ctx, tile("failed"))
		t.Logf("the page shows that a member is gone %.1f s after kill -9", time.Since(killed).Seconds())
		chrome.Until(t, ctx, chrome.Shows("[data-test=alarms]", "member-2 has failed"))
		chrome.Until(t, ctx, chrome.Shows("[data-test=sentence]", "1 of 2 members has failed"))
		chrome.Picture(t, ctx, "commandcenter-failed")
		r.LaunchAgain(second)
		chrome.Until(t, ctx, tile("up"))
		t.Logf("and that it is back %.1f s after the kill", time.Since(killed).Seconds())
	})
	t.Run("a session is found and closed", func(t *testing.T) {
		theirs, other := enter(second, harness.Joe), enter(second, harness.Boss)
		chrome.Do(t, ctx, "go to sessions", chromedp.Click("[data-test=nav-sessions]"))
		chrome.Until(t, ctx, chrome.Shows("[data-test=matched]", "2 open sessions"))
		chrome.Do(t, ctx, "filter", chrome.Input("[data-test=filter-value]", "joe"), chromedp.Click("[data-test=filter-add]"))
		chrome.Until(t, ctx, chrome.Shows("[data-test=matched]", "1 of 2 sessions match"))
		chrome.Do(t, ctx, "close it", chromedp.Click("[data-test=close-session]"), chromedp.Click("[data-test=confirm]:enabled"))
		if code := harness.CloseCode(theirs); code != 1000 {
			t.Errorf("the client sees close code %d", code)
		}
		theirs.Close()
		chrome.Until(t, ctx, chrome.Shows("main", "No open session matches."))
		if err := other.Echo("still here"); err != nil {
			t.Errorf("the session of somebody else: %v", err)
		}
	})
	t.Run("others stay out", func(t *testing.T) { first.RefusesOthers(t, desk) })
	chrome.Until(t, ctx, `document.getElementById('link').dataset.state === 'open'`)
	done()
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
