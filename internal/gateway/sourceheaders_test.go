package gateway

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

const sourceHeaders = "<kz:client.ip.header>X-Real-IP</kz:client.ip.header><kz:prefix.header>X-Forwarded-Prefix</kz:prefix.header>"

func TestPrefixHeaderFitsTheBackend(t *testing.T) {
	t.Parallel()
	back, j := startJudge(t)
	dead := freeport.At(t, "127.0.0.1")
	for _, tt := range []struct{ kind, accept, connects, want string }{
		{"http.proxy", "/", back + "/", ""},
		{"http.proxy", "/app/", back + "/app/", ""},
		{"http.proxy", "/app/", back + "/v1/", ""},
		{"http.proxy", "/app", back + "/", "/app"},
		{"http.proxy", "/app/v1/", back + "/v1/", "/app"},
		{"http.proxy", "/app/v1/", dead + "/ " + back + "/v1/", "/app"},
		{"http.proxy", "/app/", dead + "/ " + back + "/app/", ""},
		{"http.proxy", "/app/", dead + "/app/ " + back + "/", "/app"},
		{"proxy", "/app", back + "/", "/app"},
	} {
		at := freeport.At(t, "127.0.0.1")
		start(t, "<service><name>app</name><accept>http://"+at+tt.accept+"</accept><connect>http://"+strings.ReplaceAll(tt.connects, " ", "</connect><connect>http://")+
			"</connect><type>"+tt.kind+"</type><properties>"+sourceHeaders+"</properties></service>")
		if r := get(t, at, tt.accept, at, "X-Forwarded-Prefix: /forged", "X-Real-IP: 192.0.2.1"); r.StatusCode != http.StatusOK {
			t.Fatalf("%v: %s", tt, r.Status)
		}
		h := j.last().Header
		if got := fmt.Sprintf("%q %q", h["X-Forwarded-Prefix"], h["X-Real-Ip"]); got != fmt.Sprintf(`%q ["127.0.0.1"]`, strings.Fields(tt.want)) {
			t.Errorf("%v: the backend got %s", tt, got)
		}
	}
}

func TestRedirectsOfBackendsThatReadOrIgnoreThePrefixHeader(t *testing.T) {
	t.Parallel()
	at := freeport.At(t, "127.0.0.1")
	back, _ := recorder(t, func(h http.Header, r *http.Request) { h.Set("Location", r.URL.Query().Get("to")) })
	start(t, httpProxy("app", "http://"+at+"/app/", back+"/", "<properties>"+sourceHeaders+"</properties>"+
		"<connect-options><kz:connect.host>public</kz:connect.host></connect-options>"))
	public := "http://" + at
	for to, want := range map[string]string{
		"/login": "/app/login", back + "/login": public + "/app/login", public + "/login": public + "/app/login",
		"/app/login": "/app/login", back + "/app/login": public + "/app/login", public + "/app/login": public + "/app/login",
	} {
		if got := get(t, at, "/app/?to="+to, at).Header.Get("Location"); got != want {
			t.Errorf("%s becomes %s, want %s", to, got, want)
		}
	}
}
