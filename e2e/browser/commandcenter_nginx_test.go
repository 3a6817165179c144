//go:build linux

package browser

import (
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The Command Center works below whatever path nginx has given to it, with the simplest configuration: redirects stay
// there, and who has logged in is known, there alone.
func TestCommandCenterBelowPath(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	m, desk, front := r.Members[0], harness.FreePort(), fmt.Sprintf("%s.240:%d", r.Network, harness.FreePort())
	r.Run(0, harness.Svc("echo", "echo", "ws", "/echo", "", "")+
		"<security><realm><name>staff</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules><login-module><type>file</type><success>required</success>"+
		"<options><file>"+harness.Absolute(t, "../conf/testdata/legacy/jaas-config.xml")+"</file></options></login-module></login-modules></authentication></realm></security>"+
		fmt.Sprintf("<kz:gateway><kz:admin.listen>{ip}:%d</kz:admin.listen><kz:admin.realm>staff</kz:admin.realm></kz:gateway>", desk))

	config := fmt.Sprintf("daemon off; pid nginx.pid; error_log stderr; events {} http { access_log off; server { listen %s; "+
		"location /kz/ { proxy_pass http://%s:%d/; } location /center/ { proxy_pass http://%[2]s:%[3]d/commandcenter/; } } }", front, m.IP, desk)
	if err := os.WriteFile(filepath.Join(r.Dir, "nginx.conf"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	harness.Start(t, r.Dir, "nginx", nil, harness.Installed(t, "nginx", "nginx"), "-p", r.Dir, "-c", "nginx.conf")
	harness.Eventually(t, harness.Patience, func() bool { c, err := harness.Plain(front); return err == nil && c.Close() == nil }, "nginx does not listen")

	for _, at := range []struct{ enter, folder string }{{"/kz/", "/kz/commandcenter/"}, {"/kz/commandcenter", "/kz/commandcenter/"}, {"/center/", "/center/"}, {"/center/html/commandcenter.html", "/center/"}} {
		jar, _ := cookiejar.New(nil)
		browser := &http.Client{Jar: jar}
		ask := func(method, path, body string) (*http.Response, string) {
			t.Helper()
			q, err := http.NewRequest(method, "http://"+front+path, strings.NewReader(body))
			if err != nil {
				t.Fatal(err)
			}
			q.Header.Set("X-Requested-With", "kzfast")
			answer, err := browser.Do(q)
			if err != nil {
				t.Fatal(err)
			}
			defer answer.Body.Close()
			text, _ := io.ReadAll(answer.Body)
			return answer, string(text)
		}
		page, text := ask("GET", at.enter, "")
		if page.StatusCode != http.StatusOK || page.Request.URL.Path != at.folder || !strings.Contains(text, "<html") {
			t.Errorf("%s leads to %s: %s", at.enter, page.Request.URL, page.Status)
			continue
		}
		api := at.folder + "api/v1/"
		if answer, text := ask("POST", api+"login", `{"user":"admin","password":"admin"}`); answer.StatusCode != http.StatusOK {
			t.Errorf("%slogin: %s", api, text)
		}
		for _, path := range []string{"me", "cluster", "alarms"} {
			if answer, text := ask("GET", api+path, ""); answer.StatusCode != http.StatusOK {
				t.Errorf("%s%s: %s %s", api, path, answer.Status, text)
			}
		}
		if shop, _ := page.Request.URL.Parse("/shop/"); len(jar.Cookies(shop)) > 0 {
			t.Error("what else nginx serves gets the cookie")
		}
		if answer, _ := ask("POST", api+"logout", ""); answer.StatusCode != http.StatusOK {
			t.Errorf("%slogout: %s", api, answer.Status)
		}
		if answer, _ := ask("GET", api+"cluster", ""); answer.StatusCode != http.StatusUnauthorized {
			t.Errorf("after a logout: %s", answer.Status)
		}
	}
}
