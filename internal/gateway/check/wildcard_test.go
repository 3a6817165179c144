package check

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestWildcardHostsWithACME(t *testing.T) {
	t.Parallel()
	const command = "<kz:dns-command>dns</kz:dns-command>"
	for name, test := range map[string]struct{ accept, options, want string }{
		"a command":      {"wss://*.app.example.com/", command, ""},
		"no open port":   {"wss://app.example.com:8443/", command, ""},
		"no command":     {"wss://*.app.example.com:8443/", "", "gateway.xml:2:"},
		"its remedy":     {"wss://*.app.example.com/", "", "add a <kz:dns-command> to <kz:acme>"},
		"missing":        {"wss://*.app.example.com/", "<kz:dns-command>dns --flag</kz:dns-command>", "without arguments"},
		"not executable": {"wss://*.app.example.com/", "<kz:dns-command>gateway.xml</kz:dns-command>", "permission denied"},
		"a bad resolver": {"wss://*.app.example.com/", command + "<kz:dns-resolver>dns.test</kz:dns-resolver>", "is not an IP address"},
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, "gateway.xml")
		testkit.Must(0, os.WriteFile(filepath.Join(dir, "dns"), []byte("#!/bin/sh\n"), 0o700))
		testkit.Must(0, os.WriteFile(file, []byte(`<gateway-config kz:defaults="1.5"><service><name>echo</name>
<accept>`+test.accept+`</accept>
<type>echo</type><accept-options><wss.bind>127.0.0.1:8443</wss.bind></accept-options></service>
<security><kz:acme>`+test.options+`</kz:acme></security></gateway-config>`), 0o600))
		got := Files([]string{file}, conf.Options{}, false).String()
		if errors := strings.Count(got, "error:"); !strings.Contains(got, test.want) || errors != min(len(test.want), 1) {
			t.Errorf("%s: want %q in:\n%s", name, test.want, got)
		}
	}
}
