package check

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

func TestFileWithoutServiceGetsANote(t *testing.T) {
	for content, want := range map[string]bool{
		"": true,
		"<kz:gateway><kz:probe.listen>127.0.0.1:9901</kz:probe.listen></kz:gateway>":              false,
		"<service><name>e</name><accept>ws://127.0.0.1:8000/</accept><type>echo</type></service>": false,
	} {
		file := filepath.Join(t.TempDir(), "gateway.xml")
		if err := os.WriteFile(file, []byte(`<gateway-config xmlns:kz="urn:kzfast:config:1">`+content+"</gateway-config>"), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg, faults := Load(file, conf.Options{})
		if cfg == nil {
			t.Fatal(faults)
		}
		if said := strings.Join(review(cfg, false).Lines(), "\n"); strings.Contains(said, "there is no service") != want {
			t.Errorf("%q: got %q", content, said)
		}
	}
}
