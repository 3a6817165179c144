package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// output runs a command and gives what it printed.
func output(cmd *cobra.Command, args ...string) (string, error) {
	var out bytes.Buffer
	cmd.SetOut(&out)
	cmd.SetErr(&out)
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs(append([]string{}, args...)) // without any it takes those of the test binary
	err := cmd.Execute()
	return out.String(), err
}

func runCheck(args ...string) (string, error) { return output(newCheck(), args...) }

func TestCheckHoldsFilesAgainstThisHost(t *testing.T) {
	for _, c := range []struct{ accept, rule string }{
		{"tcp://@nope0:29001", "B-5"},
		{"ws://198.51.100.1:29001/x", "B-4"},
	} {
		file := filepath.Join(t.TempDir(), "member.xml")
		body := `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway"><service><name>echo</name><accept>` + c.accept + `</accept><type>echo</type></service></gateway-config>`
		if err := os.WriteFile(file, []byte(body), 0o644); err != nil {
			t.Fatal(err)
		}
		out, err := runCheck(file)
		if err != nil || !strings.Contains(out, "["+c.rule+"] warning: on this host: ") || !strings.Contains(out, "0 error(s), 1 warning(s)") {
			t.Errorf("check of %s: %v, %s; want a warning of %s", c.accept, err, out, c.rule)
		}
		out, err = runCheck("--resolve", file)
		if !errors.Is(err, errReported) || !strings.Contains(out, "["+c.rule+"] error: on this host: ") {
			t.Errorf("check --resolve of %s: %v, %s; want an error of %s", c.accept, err, out, c.rule)
		}
	}
}

func TestCheckComparesOuterAndInner(t *testing.T) {
	dir := t.TempDir()
	write := func(name, uris, block string) string {
		file := filepath.Join(dir, name)
		body := `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1"><service><name>app</name>` + uris +
			`<type>proxy</type><` + block + `><kz:reverse>ws://127.0.0.1:29001/tunnel</kz:reverse></` + block + `></service></gateway-config>`
		body = strings.Replace(body, "</connect-options>", "<kz:reverse.from>*</kz:reverse.from></connect-options>", 1)
		if err := os.WriteFile(file, []byte(body), 0o644); err != nil {
			t.Fatal(err)
		}
		return file
	}
	const backEnd = `<connect>ws://127.0.0.1:29002/</connect>`
	outer := write("outer.xml", `<accept>ws://127.0.0.1:29001/</accept><connect>ws://office/</connect>`, "connect-options")
	out, err := runCheck(outer, write("inner.xml", `<accept>ws://office/</accept>`+backEnd, "accept-options"))
	if err != nil || !strings.Contains(out, "info: matches: ") || !strings.Contains(out, "0 error(s), 0 warning(s)") {
		t.Errorf("check of a pair: %v, %s; want that it fits", err, out)
	}
	out, err = runCheck(outer, write("typo.xml", `<accept>ws://ofice/</accept>`+backEnd, "accept-options"))
	if !errors.Is(err, errReported) || !strings.Contains(out, "perhaps you meant ws://office:80/") {
		t.Errorf("check of a name with a typo: %v, %s; want an error that names the right one", err, out)
	}
}
