package gateway

import (
	"crypto/ed25519"
	"crypto/tls"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestFetchedKeysEndWithTheirURLOrTrust(t *testing.T) {
	t.Parallel()
	key, encode := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), base64.RawURLEncoding.EncodeToString
	own, other := testkit.NewIdentity("127.0.0.1"), testkit.NewIdentity("Other CA")
	issuer := freeport.NewUnstartedServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/discovery" {
			fmt.Fprintf(w, `{"jwks_uri":"https://%s/keys"}`, r.Host)
			return
		}
		fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, encode(key.Public().(ed25519.PublicKey)))
	}))
	issuer.TLS, issuer.Config.ErrorLog = &tls.Config{Certificates: []tls.Certificate{own.Cert}}, log.New(io.Discard, "", 0)
	issuer.StartTLS()
	t.Cleanup(issuer.Close)

	at := localAddr(t)
	config := func(path, audience string, trusted ...*testkit.Identity) string {
		var text []byte
		for _, id := range trusted {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: id.Cert.Certificate[0]})...)
		}
		file := filepath.Join(t.TempDir(), "trusted.pem")
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
		return "<security><truststore><file>" + file + "</file></truststore>" +
			realmOfServer("staff", "Bearer", "jwt", "<keys>"+issuer.URL+path+"</keys><issuer>id</issuer><audience>"+audience+"</audience>") +
			"</security>" + guarded(at, "staff")
	}
	signed := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode(fmt.Appendf(nil, `{"iss":"id","aud":"gw","sub":"joe","exp":%d}`, time.Now().Add(time.Hour).Unix()))
	status := func() int {
		return get(t, at, "/staff", at, with(upgradeHeaders, "Authorization: Bearer "+signed+"."+encode(ed25519.Sign(key, []byte(signed))))...).StatusCode
	}
	g := startReloading(t, config("/discovery", "gw", own))
	if got := status(); got != 101 {
		t.Fatalf("while the issuer is up: got %d, want 101", got)
	}
	issuer.Close()
	for _, c := range []struct {
		change, config string
		want           int
	}{
		{"none", config("/discovery", "gw", own), 101},
		{"another audience", config("/discovery", "shop", own), 401},
		{"one more CA", config("/discovery", "gw", other, own), 101},
		{"the issuer's CA is removed", config("/discovery", "gw", other), 503},
		{"another URL", config("/tenant", "gw", own), 503},
	} {
		g.reload(c.config)
		if got := status(); got != c.want {
			t.Errorf("change: %s: got %d, want %d", c.change, got, c.want)
		}
	}
}
