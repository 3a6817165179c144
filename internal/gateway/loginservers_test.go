package gateway

import (
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// loginsOfEveryKind has a service for each kind of authentication server, all of them with TLS at the same address.
func loginsOfEveryKind(at, server, truststore string) string {
	return "<security>" + truststore + realmOfServer("http", "Basic", "kz:http", "<url>https://"+server+"/</url>") +
		realmOfServer("jwt", "Bearer", "jwt", "<keys>https://"+server+"/</keys><issuer>i</issuer><audience>a</audience>") +
		realmOfServer("ldap", "Basic", "ldap", "<userProvider>ldaps://"+server+"/</userProvider><authIdentity>uid={USERNAME}</authIdentity>") +
		"</security>" + guarded(at, "http") + guarded(at, "jwt") + guarded(at, "ldap") + forwardAuthEcho(at, "https://"+server+"/")
}

// wantFailingLoginServers waits until the doctor names the server and the cause for exactly these users of it.
func (g *Gateway) wantFailingLoginServers(t *testing.T, server, cause string, users ...string) {
	t.Helper()
	eventually(t, "the doctor says "+cause, func() bool { // on a busy machine, a probe may time out
		found := slices.DeleteFunc(g.doctor().Examine(t.Context()), func(f api.Finding) bool { return f.Check != "login servers" })
		return slices.EqualFunc(found, users, func(f api.Finding, user string) bool {
			return f.Severity == api.Critical && strings.Contains(f.Text, server) && strings.Contains(f.Text, cause) && strings.Contains(f.Remedy, "member.xml:") &&
				slices.ContainsFunc(found, func(f api.Finding) bool { return strings.Contains(f.Text, user) })
		})
	})
}

func TestDoctorNamesDeadLoginServers(t *testing.T) {
	t.Parallel()
	at, server := localAddr(t), localAddr(t)
	start(t, loginsOfEveryKind(at, server, "")).wantFailingLoginServers(t, server, "connection refused", "realm http", "realm jwt", "realm ldap", "service forward")
}

func TestDoctorNamesADeadLoginServerBehindAProxy(t *testing.T) {
	t.Parallel()
	var status atomic.Int64
	status.Store(200)
	at, server := localAddr(t), backendURL(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) })
	g := start(t, "<security>"+realmOfServer("http", "Basic", "kz:http", "<url>"+server+"</url>")+"</security>"+guarded(at, "http")+forwardAuthEcho(at, server))
	both := []string{"realm http", "service forward"}
	for code, users := range map[int][]string{401: nil, 500: nil, 502: both, 503: both, 504: both} {
		status.Store(int64(code))
		g.wantFailingLoginServers(t, server, http.StatusText(code), users...)
		for _, h := range g.services.authServers {
			if !h.Pool().Healthy() {
				t.Errorf("status %d has marked the server down", code)
			}
		}
	}
}

func TestAdviceForASelfSignedLoginServerWorks(t *testing.T) {
	t.Parallel()
	const advice = "be in the file of <security><truststore>"
	s := freeport.NewUnstartedServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	t.Cleanup(s.Close)
	at, server, book := localAddr(t), s.Listener.Addr().String(), new(testkit.Log)
	wantLogins := func(want int, paths ...string) {
		for _, path := range paths {
			if got := get(t, at, path, at, with(upgradeHeaders, "Authorization: Basic "+token("joe"))...).StatusCode; got != want {
				t.Errorf("%s: got %d, want %d", path, got, want)
			}
		}
	}
	g := startWith(t, book, loginsOfEveryKind(at, server, ""))
	wantLogins(503, "/http", "/ldap", "/forward")
	eventually(t, "all three failures are logged", func() bool { return strings.Count(book.String(), "back end failed") >= 3 })
	g.wantFailingLoginServers(t, server, advice, "realm http", "realm jwt", "realm ldap", "service forward")
	if text := book.String(); strings.Contains(text, "kz:connect.fingerprint") || !strings.Contains(text, advice) {
		t.Error("the log has the wrong advice")
	}

	file := filepath.Join(t.TempDir(), "trusted.pem")
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	at = localAddr(t)
	g = start(t, loginsOfEveryKind(at, server, "<truststore><file>"+file+"</file></truststore>"))
	wantLogins(101, "/http", "/forward")
	g.wantFailingLoginServers(t, server, "not a key set", "realm jwt")
}

func TestRefusalsSayHowALoginServerHasFailed(t *testing.T) {
	t.Parallel()
	responding := func(status int) string {
		return backendURL(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
	}
	for cause, server := range map[string]string{
		"responded without Remote-User": responding(202), "returned 404": responding(404), "connection refused": "http://" + localAddr(t),
	} {
		at := localAddr(t)
		g := start(t, "<security>"+realmOfServer("staff", "Bearer", "kz:http", "<url>"+server+"</url>")+"</security>"+guarded(at, "staff"))
		status := get(t, at, "/staff", at, with(upgradeHeaders, "Authorization: Bearer x")...).StatusCode
		if listed := g.report.Journal.Refusals(); status != 503 || len(listed) != 1 || !strings.Contains(listed[0].Reason+listed[0].Remedy, cause) {
			t.Errorf("got %d and %+v, want 503 and %q", status, listed, cause)
		}
	}
}
