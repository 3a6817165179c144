package gateway

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
)

const (
	tenantHeader = "<kz:claim.header>X-Tenant: tenant</kz:claim.header>"
	joeOfAcme    = `"sub":"joe","tenant":"acme"`
)

var forgedTenant = []string{"X-Tenant: forged", "x_tenant: forged", "X.TENANT: forged", "Connection: X-Tenant"}

// tenantsIn returns the values of all headers that a backend could take for X-Tenant.
func tenantsIn(h http.Header) (values []string) {
	for name, list := range h {
		if strings.Contains(strings.ToLower(name), "tenant") {
			values = append(values, list...)
		}
	}
	return values
}

func TestClaimHeaderHasAStatedValue(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, "<security>"+secretRealm(t, "demo", t.TempDir(), "")+"</security>"+b.service("/", anyUser+properties(tenantHeader+
		"<kz:claim.header>X-Org-Tenant: org.id</kz:claim.header><kz:claim.header>X-Namespaced-Tenant: https://example.com/tenant</kz:claim.header>")))
	for claims, want := range map[string]string{
		`"tenant":"acme"`:                     "acme",
		`"tenant":"Zürich, 東京"`:               "Zürich, 東京",
		`"tenant":9007199254740993`:           "9007199254740993",
		`"tenant":-1.50`:                      "-1.50",
		`"tenant":false`:                      "false",
		`"tenant":["a",1,true]`:               "a,1,true",
		`"tenant":["a,root","b\n",null,"c"]`:  "c",
		`"tenant":{"b":[1], "a":"x\r\nY: z"}`: `{"a":"x\r\nY: z","b":[1]}`,
		`"tenant":[{"id":1},2]`:               `[{"id":1},2]`,
		`"org":{"id":7}`:                      "7",
		`"https://example.com/tenant":"acme"`: "acme",
		`"Tenant":"acme"`:                     "",
		`"tenant":null`:                       "",
		`"tenant":""`:                         "",
		`"tenant":[]`:                         "",
		`"tenant":" acme"`:                    "",
		`"tenant":"a\r\nX-Org-Tenant: b"`:     "",
		`"tenant":"a\norg.id\tb"`:             "",
		`"tenant":"a\u0000"`:                  "",
		`"tenant":"a\u0085b"`:                 "",
		`"tenant":"a\ud800"`:                  "",
	} {
		got := tenantsIn(b.forwards("GET /x", "/x", with(forgedTenant, signedWith(appSecret, `"sub":"joe",`+claims))...))
		if want == "" && got != nil || want != "" && !slices.Equal(got, []string{want}) {
			t.Errorf("%s: the backend has received %q, want %q", claims, got, want)
		}
	}
}

func TestClaimHeaderCannotBeForgedThroughANeighbor(t *testing.T) {
	t.Parallel()
	b, trailers := newSharedBackend(t), make(chan http.Header, 1)
	b.answer = func(r *http.Request, _ http.Header) (int, string) {
		if _, _ = io.Copy(io.Discard, r.Body); r.Method == http.MethodPost {
			trailers <- r.Trailer
		}
		return http.StatusOK, ""
	}
	const handover = "<kz:handover>restart</kz:handover>"
	start(t, "<security>"+secretRealm(t, "demo", t.TempDir(), "")+"</security>"+
		b.service("/admin/", anyUser+properties(tenantHeader))+b.service("/moving/", anyUser+properties(tenantHeader+handover))+
		b.service("/resumable/", anyUser+properties(tenantHeader+grace))+
		b.service("/", "")+b.service("/decoded/", properties(handover))+b.service("ws://"+b.at+"/chat/", ""))
	lines, acme := with(forgedTenant, signedWith(appSecret, joeOfAcme)), []string{"acme"}
	paths := map[string][]string{"/x": nil, "/decoded/x": nil, "/admin/x": acme, "/moving/x": acme, "/resumable/x": acme}
	for _, path := range spellingsOfAdmin {
		paths[path] = acme
	}
	check := func(path string, carrier, want []string) {
		if got := tenantsIn(b.forwards("GET "+path, path, with(carrier, lines...)...)); !slices.Equal(got, want) {
			t.Errorf("%s %v: the backend has received %q, want %q", path, carrier, got, want)
		}
	}
	for path, want := range paths {
		check(path, nil, want)
		check(path, upgradeHeaders, want)
	}
	check("/chat/x", upgradeHeaders, nil)
	for _, path := range []string{"/x", "/admin/x"} {
		if _, r := b.try("POST", path, b.at, signedWith(appSecret, joeOfAcme), "Transfer-Encoding: chunked", "", "0", "X-Tenant: forged", "Checksum: 1"); r == nil {
			t.Fatal("the backend has received nothing")
		}
		if got := <-trailers; fmt.Sprint(got) != "map[Checksum:[1]]" {
			t.Errorf("%s: the backend has received the trailers %v", path, got)
		}
	}
}
