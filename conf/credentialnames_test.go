package conf

import (
	"os"
	"path/filepath"
	"testing"
)

func TestClientCredentialsAreNoPassword(t *testing.T) {
	file := filepath.Join(t.TempDir(), "gateway.xml")
	text := `<gateway-config xmlns:kz="urn:kzfast:config:1"><service><name>a</name><accept>http://localhost:8000/</accept>
<connect>http://localhost:3000/</connect><type>http.proxy</type><properties><kz:client.grace>30 s</kz:client.grace>
<kz:client.credentials>cookie:sid</kz:client.credentials></properties></service></gateway-config>`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, problems := Load(file, Options{})
	if cfg == nil {
		t.Fatal(problems)
	}
	if len(cfg.Secrets) > 0 {
		t.Errorf("secrets at %v, want none", cfg.Secrets)
	}
}
