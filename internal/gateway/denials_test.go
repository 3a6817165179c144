package gateway

import (
	"encoding/base64"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestRefusalsNameTheCauseTheHostAndTheUser(t *testing.T) {
	t.Parallel()
	at := freeport.At(t, "127.0.0.1")
	service := func(name, rest string) string {
		return "<service><name>" + name + "</name><accept>ws://" + at + "/" + name + "</accept><type>echo</type>" + rest + "</service>"
	}
	var book testkit.Log
	g := startWith(t, &book, newStage(t).realm("Basic", "<kz:failures.user>1</kz:failures.user>")+
		service("one", "<accept-options><kz:user.connections>1</kz:user.connections></accept-options>"+protected)+
		service("other", strings.Replace(protected, "AUTHORIZED", "OTHER", 1)))
	joe := "Authorization: Basic " + token("joe")
	guess := "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("<b>ann:guess"))
	for _, c := range []struct {
		host, path, login string
		status            int
		reason, user      string
	}{
		{at, "/one", joe, 101, "", ""},
		{at, "/one", joe, 429, "the user has too many connections", "joe"},
		{at, "/other", joe, 401, `the role "OTHER" is missing`, "joe"},
		{at, "/one", "Authorization: Bearer x", 401, "the credentials are malformed", ""},
		{at, "/one", guess, 401, "wrong credentials", ""},
		{at, "/one", guess, 429, "this user or client has too many failed logins", "<b>ann"},
		{"elsewhere.example:81", "/one", joe, 404, "no service accepts", ""},
	} {
		if r := get(t, at, c.path, c.host, with(upgradeHeaders, c.login)...); r.StatusCode != c.status {
			t.Fatalf("%s: %s, want %d", c.reason, r.Status, c.status)
		}
		listed := g.report.Journal.Refusals()
		if c.reason != "" && !slices.ContainsFunc(listed, func(r api.Refusal) bool {
			return strings.HasPrefix(r.Reason, c.reason) && r.Status == c.status && r.User == c.user && r.Host() == c.host
		}) {
			t.Errorf("no %q of user %q at %s in %+v", c.reason, c.user, c.host, listed)
		}
	}
}
