package gateway

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lestrrat-go/jwx/v3/jwa"
	"github.com/lestrrat-go/jwx/v3/jws"

	"github.com/kzfast/kzfast/internal/gateway/reload"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const appSecret = "0123456789abcdef0123456789abcdef"

// signedWith returns the header line of a token with these claims, which are members of a JSON object, and an expiry.
func signedWith(secret, claims string) string {
	payload := fmt.Appendf(nil, `{"exp":%d,%s}`, time.Now().Add(time.Hour).Unix(), claims)
	return "Authorization: Bearer " + string(testkit.Must(jws.Sign(payload, jws.WithKey(jwa.HS256(), []byte(secret)))))
}

// secretRealm returns a realm for the tokens of appSecret, which it writes to the file "secret" in dir.
func secretRealm(t *testing.T, name, dir, options string) string {
	file := filepath.Join(dir, "secret")
	if err := os.WriteFile(file, []byte(appSecret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return realmOfServer(name, "Bearer", "jwt", "<secret-file>"+file+"</secret-file>"+options)
}

func TestKeyFileIsFollowed(t *testing.T) {
	t.Parallel()
	const nextSecret = "fedcba9876543210fedcba9876543210"
	at, dir, book := localAddr(t), t.TempDir(), new(testkit.Log)
	file := filepath.Join(dir, "secret")
	mount := func(text string) { // as Kubernetes updates a volume
		version := testkit.Must(os.MkdirTemp(dir, ".."))
		err := cmp.Or(os.WriteFile(filepath.Join(version, "secret"), []byte(text), 0o600),
			os.Symlink(version, filepath.Join(dir, "..new")), os.Rename(filepath.Join(dir, "..new"), filepath.Join(dir, "..data")))
		if err != nil {
			t.Fatal(err)
		}
	}
	mount(appSecret)
	if err := os.Symlink("..data/secret", file); err != nil {
		t.Fatal(err)
	}
	g := startWith(t, book, "<security>"+realmOfServer("app", "Bearer", "jwt", "<secret-file>"+file+"</secret-file>")+"</security>"+guarded(at, "app"))
	old, next := signedWith(appSecret, `"sub":"joe"`), signedWith(nextSecret, `"sub":"joe"`)
	has := func(wantOld, wantNext, wantAlarms int) func() bool {
		status := func(token string) int { return get(t, at, "/app", at, with(upgradeHeaders, token)...).StatusCode }
		return func() bool {
			return len(g.stores.Troubles(time.Now())) == wantAlarms && status(old) == wantOld && status(next) == wantNext
		}
	}
	eventually(t, "only the first secret is valid", has(101, 401, 0))
	mount(nextSecret[:20])
	eventually(t, "a half-written file raises an alarm, and the secret stays", has(101, 401, 1))
	if got := string(g.stores.Contents()[file]); got != appSecret {
		t.Errorf("an upgrade would pass on %q, want the secret in use", got)
	}
	mount(nextSecret + "\n" + appSecret)
	eventually(t, "both secrets are valid", has(101, 101, 0))
	mount(nextSecret)
	eventually(t, "a token of the removed secret is refused, although it was cached", has(401, 101, 0))
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	eventually(t, "a missing file raises an alarm, and the secret stays", has(401, 101, 1))
	if log := book.String(); !strings.Contains(log, "the secret has 20 bytes") || strings.Contains(log, nextSecret[:12]) || strings.Contains(log, appSecret[:12]) {
		t.Error("the log must have the cause, and no secret")
	}
}

func TestIssuerAndAudienceAreOptionalWithAKeyFile(t *testing.T) {
	t.Parallel()
	at := localAddr(t)
	start(t, "<security>"+secretRealm(t, "bare", t.TempDir(), "")+secretRealm(t, "named", t.TempDir(), "<issuer>id</issuer><audience>gw</audience>")+"</security>"+
		guarded(at, "bare")+guarded(at, "named"))
	for claims, want := range map[string][2]int{
		`"sub":"joe"`:                          {101, 401},
		`"sub":"joe","iss":"other"`:            {101, 401},
		`"sub":"joe","iss":"id","aud":[]`:      {101, 401},
		`"sub":"joe","iss":"id","aud":"gw"`:    {401, 101},
		`"sub":"joe","iss":"other","aud":"gw"`: {401, 401},
	} {
		for i, path := range []string{"/bare", "/named"} {
			if got := get(t, at, path, at, with(upgradeHeaders, signedWith(appSecret, claims))...).StatusCode; got != want[i] {
				t.Errorf("%s with %s: got %d, want %d", path, claims, got, want[i])
			}
		}
	}
}

func TestKeyFileIsNotServed(t *testing.T) {
	t.Parallel()
	at, dir := localAddr(t), t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "page"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	start(t, "<security>"+secretRealm(t, "app", dir, "")+"</security>"+guarded(at, "app")+
		serviceXML("files", "directory", "http://"+at+"/", properties("<directory>file:"+dir+"</directory>")))
	if page, secret := get(t, at, "/page", at).StatusCode, get(t, at, "/secret", at).StatusCode; page != 200 || secret != 404 {
		t.Errorf("got %d for a page and %d for the secret, want 200 and 404", page, secret)
	}
}

// An upgrade closes the sessions of a realm whose digest differs from the old process's.
func TestDigestOfAJWTRealmIsThatOfTheLatestRelease(t *testing.T) {
	t.Parallel()
	cfg := parse(t, "<security>"+realmOfServer("app", "Bearer", "jwt", "<keys>http://127.0.0.1:1/</keys><issuer>id</issuer><audience>gw</audience>")+"</security>"+guarded(localAddr(t), "app"))
	want := reload.Digest("Bearer", "jwt", "required", map[string]string{"keys": "http://127.0.0.1:1/", "issuer": "id", "audience": "gw", "user": "sub", "roles": "roles"})
	if got := reload.RealmsOf(cfg)["app"].Logins; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
