package access

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/cookiejar"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// An invitation opens the page once, for a browser that could not come to the socket.
func TestInvitation(t *testing.T) {
	d := newOffice(t)
	socket := filepath.Join(shortFolder(t), "s")
	end := serveSocket(t, d.Control, socket)
	local := atSocket(t, socket)
	invite := func() string {
		t.Helper()
		res, err := local.Post("http://kzfast/api/v1/token", "application/json", strings.NewReader(`{"own":true}`))
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		var i api.Invitation
		if err := json.NewDecoder(res.Body).Decode(&i); err != nil || !strings.HasPrefix(i.URL, "http://127.0.0.1:") {
			t.Fatalf("%+v, %v", i, err)
		}
		return i.URL
	}
	jar, _ := cookiejar.New(nil)
	b := &http.Client{Jar: jar, Transport: new(http.Transport)}
	t.Cleanup(b.CloseIdleConnections)
	visit := func(c *http.Client, url string) (*http.Response, string) {
		t.Helper()
		res, err := c.Get(url)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		text, _ := io.ReadAll(res.Body)
		return res, string(text)
	}
	url := invite()
	res, text := visit(b, url)
	if at := res.Request.URL; res.StatusCode != http.StatusOK || at.RawQuery != "" || !strings.HasPrefix(at.Path, "/commandcenter/") || !strings.Contains(text, "<html") {
		t.Errorf("the invited browser is at %s with status %d", at, res.StatusCode)
	}
	if _, text := visit(b, res.Request.URL.String()+"api/v1/me"); !strings.Contains(text, `"administrator"`) {
		t.Errorf("and is %s", text)
	}
	elsewhere := newBrowser(d)
	for _, c := range jar.Cookies(res.Request.URL) {
		elsewhere.cookies[c.Name] = c
	}
	wants(t, "the link's cookie at the admin address", elsewhere.do("GET "+pageAPI+"me"), http.StatusUnauthorized)
	stranger := &http.Client{Transport: b.Transport}
	if folder := path.Base(res.Request.URL.Path); len(folder) < 26 {
		t.Errorf("the page is in %s, where other programs could have a page too and get the cookie", folder)
	}
	if res, _ := visit(stranger, url); res.StatusCode != http.StatusForbidden {
		t.Errorf("the second use of an invitation: %d", res.StatusCode)
	}
	if res, _ := visit(stranger, res.Request.URL.String()+"api/v1/me"); res.StatusCode != http.StatusUnauthorized {
		t.Errorf("another program of the machine: %d", res.StatusCode)
	}
	for range maxInvitations {
		invite()
	}
	if res, err := local.Post("http://kzfast/api/v1/token", "", nil); err != nil || res.StatusCode != http.StatusTooManyRequests {
		t.Errorf("one invitation too many: %v, %v", res, err)
	}
	b.CloseIdleConnections()
	end()
	if _, err := b.Get(url); err == nil {
		t.Error("the address outlives the gateway")
	}
}

// Every user of a machine can read the address that a browser was started with.
func TestInvitationOfAnotherUser(t *testing.T) {
	b := newBrowserListener(t.Context(), newOffice(t).Control)
	defer b.served.Wait()
	defer b.close()
	i, err := b.invite(api.Operator{Name: "ann", Role: api.Administrator}, true, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	_, token, _ := strings.Cut(i.URL, "?token=")
	for _, c := range []struct {
		who string
		ok  bool
	}{{"eve", false}, {"ann", true}, {"ann", false}} {
		if o, ok := b.redeem(token, func() string { return c.who }, time.Now()); ok != c.ok || ok != (o.Role == api.Administrator) {
			t.Errorf("%s: %+v, %v", c.who, o, ok)
		}
	}
}

// The address to which an operator was invited outlives a reload, with the pages that are open there.
func TestInvitationsOutliveAReload(t *testing.T) {
	f := newOffice(t)
	b := newBrowserListener(t.Context(), f.Control)
	f.browsers.Store(b)
	i, err := b.invite(api.Operator{Name: "ann", Role: api.Administrator}, false, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	k := f.Keep()
	b.close()
	b.served.Wait()
	next := newBrowserListener(t.Context(), newOffice(t).Control)
	next.resume(&k.Invitations)
	defer next.served.Wait()
	defer next.close()
	_, token, _ := strings.Cut(i.URL, "token=")
	if !strings.Contains(i.URL, next.address+next.folder) || next.address == "" {
		t.Errorf("%s is not at %s%s", i.URL, next.address, next.folder)
	}
	if o, ok := next.redeem(token, func() string { return "" }, time.Now()); !ok || o.Name != "ann" {
		t.Errorf("%+v, %t", o, ok)
	}
}
