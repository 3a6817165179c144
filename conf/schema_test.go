package conf

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// wantSchemaVerdicts fails unless xmllint accepts exactly the documents that map to true.
func wantSchemaVerdicts(t *testing.T, documents map[string]bool) {
	t.Helper()
	if _, err := exec.LookPath("xmllint"); err != nil {
		t.Skip("xmllint is not installed: apt-get install libxml2-utils")
	}
	files := Schema()
	cmd := exec.CommandContext(t.Context(), "xmllint", "--nonet", "--noout", "--schema", SchemaFile)
	cmd.Dir = t.TempDir()
	var names []string
	for text := range documents {
		name := fmt.Sprintf("%05d.xml", len(names))
		names, files[name] = append(names, name), text
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(cmd.Dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cmd.Args = append(cmd.Args, names...)
	out, _ := cmd.CombinedOutput()
	if strings.Contains(string(out), ".xsd") {
		t.Fatalf("the schema has errors:\n%s", out)
	}
	said := make(map[string]string)
	for line := range strings.Lines(string(out)) {
		name, _, _ := strings.Cut(line, ".xml")
		said[name+".xml"] += line
	}
	for _, name := range names {
		if want := documents[files[name]]; (said[name] == name+" validates\n") != want {
			t.Errorf("want valid: %v\n%s\n%s", want, files[name], said[name])
		}
	}
}

//ci:must-run
func TestSchemaAcceptsTheManualAndTheExamples(t *testing.T) {
	complete := regexp.MustCompile(`(?ms)^<gateway-config\b.*?^</gateway-config>`)
	documents := make(map[string]bool)
	for _, root := range []string{"../README.md", "../docs", "../release/package", "."} {
		err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if path == "../docs/dev" || path == "testdata" {
				return fs.SkipDir
			}
			if ext := filepath.Ext(path); err != nil || ext != ".md" && ext != ".xml" {
				return err
			}
			text, err := os.ReadFile(path)
			found := []string{string(text)}
			if filepath.Ext(path) == ".md" {
				found = complete.FindAllString(string(text), -1)
			}
			for _, d := range found {
				documents[d+"<!-- "+path+" -->"] = true
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(documents) < 16 {
		t.Errorf("found only %d files", len(documents))
	}
	wantSchemaVerdicts(t, documents)
}

// Each row of the grammar is tried in its place: with its values, with a parameter, with a wrong keyword, and misspelled.
//
//ci:must-run
func TestSchemaFollowsTheGrammar(t *testing.T) {
	documents, seen := make(map[string]bool), make(map[*block]bool)
	takesText := make(map[string]bool) // in some block, with which the schema may merge the row
	for _, e := range Registry() {
		takesText[e.Name] = takesText[e.Name] || e.syntax != nil || !slices.Contains([]ValueType{Enum, Switch, Integer}, e.Type)
	}
	var try func(b *block, around string)
	try = func(b *block, around string) {
		if b == nil || seen[b] {
			return
		}
		seen[b] = true
		for _, e := range b.rows {
			inside := fmt.Sprintf(around, element(e.Name, "%s"))
			if e.State == Refused || e.Until != 0 {
				continue
			}
			documents[fmt.Sprintf(around, element(e.Name+"x", e.Default))] = false
			switch {
			case e == serviceBlock.row("properties"):
				for _, s := range serviceTypes {
					try(s.properties, inside)
				}
			case e == moduleBlock.row("options"):
				for _, m := range moduleOptionBlocks {
					try(m, inside)
				}
			case e.Type == Block:
				try(e.holds, inside)
			default:
				documents[fmt.Sprintf(inside, validValue(e))], documents[fmt.Sprintf(inside, "${a:-b}")] = true, true
				for _, word := range e.Values {
					documents[fmt.Sprintf(inside, word)] = true
				}
				if !takesText[e.Name] {
					documents[fmt.Sprintf(inside, "nonsense")] = false
				}
			}
		}
	}
	try(configBlock, `<gateway-config xmlns:kz="`+KZNamespace+`">%s</gateway-config>`)
	wantSchemaVerdicts(t, documents)
}

// validValue returns the least ordinary of a few values that the row accepts.
func validValue(e *Entry) string {
	for _, v := range []string{"YES", "unlimited", strings.ToUpper(e.Default), e.Default} {
		if _, ok := e.parse(e.canonicalWord(v)); ok && e.Name != "type" {
			return "\n " + v + " "
		}
	}
	return "${a}"
}

//ci:must-run
func TestSchemaAgreesWithTheLoader(t *testing.T) {
	const xsi = `xmlns:kz="` + KZNamespace + `" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" kz:defaults="1.5" `
	documents := make(map[string]bool)
	for _, root := range []string{
		xsi + `xsi:noNamespaceSchemaLocation="/usr/share/kzfast/kzfast.xsd"`,
		xsi + fmt.Sprintf(`xmlns=%q xsi:schemaLocation="%[1]s /usr/share/kzfast/kzfast-kaazing.xsd"`, NS201606.URI()),
	} {
		for options, want := range map[string]bool{
			element("properties", element("kz:connect.policy", "round-robin")):      true,
			element("connect-options", element("kz:connect.policy", "Round-Robin")): true,
			element("properties", element("kz:compression", "on")):                  true,
			element("properties", element("kz:connect.polcy", "round-robin")):       false,
			element("properties", element("kz:connect.policy", "roundrobin")):       false,
			element("properties", element("connect.policy", "round-robin")):         false,
			element("properties", element("kz:drain.timeout", "1 s")):               false,
		} {
			text := "<gateway-config " + root + ">" + proxyTo("http.proxy", "http://h:1/", options, "http://b:2/") + "</gateway-config>"
			if _, found := Parse("a.xml", []byte(text), Options{}); (len(found) == 0) != want {
				t.Errorf("%s: got %v, want valid: %v", text, found, want)
			}
			documents[text] = want
		}
	}
	wantSchemaVerdicts(t, documents)
}

//ci:must-run
func TestSchemaDescribesOptionsInPlainText(t *testing.T) {
	text := Schema()[kzSchemaFile]
	for _, want := range []string{"Load balancing policy. in-order uses", "otherwise in-order; in-order in a KAAZING file", `<xs:enumeration value="round-robin"/>`} {
		if !strings.Contains(text, want) {
			t.Errorf("the schema lacks %q", want)
		}
	}
}
