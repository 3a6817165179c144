package check

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

func TestAbsoluteLookingDirectoryIsExplainedUnlessItExistsInTheWebRoot(t *testing.T) {
	const document = `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway"><service><name>web</name><accept>http://localhost:8000/</accept>
<type>directory</type><properties><directory>/srv/www</directory></properties></service></gateway-config>`
	home := t.TempDir()
	file := filepath.Join(home, "a.xml")
	if err := os.WriteFile(file, []byte(document), 0o600); err != nil {
		t.Fatal(err)
	}
	o := conf.Options{Define: map[string]string{"GATEWAY_HOME": home}}
	if got := Files([]string{file}, o, false).String(); !strings.Contains(got, "a.xml:2") || !strings.Contains(got, "write file:///srv/www") {
		t.Errorf("got %q", got)
	}
	cfg, _ := conf.Load(file, o)
	if dir := cfg.Services[0].Directory.Directory; !strings.HasPrefix(dir, home) || os.MkdirAll(dir, 0o700) != nil {
		t.Fatalf("cannot create %s", dir)
	}
	if found := Files([]string{file}, o, false); len(found) > 0 {
		t.Errorf("with the directory: %s", found)
	}
}
