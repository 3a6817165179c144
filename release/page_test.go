package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A block is one of docs/install.md that a test of ours runs.
type block struct{ test, language, text string }

func installPage(t *testing.T, test string) (list []block) {
	t.Helper()
	page, err := os.ReadFile("../docs/install.md")
	if err != nil {
		t.Fatal(err)
	}
	version := strings.TrimSuffix(strings.TrimPrefix(filepath.Base(artefact(t, "kzfast-*.cdx.json")), "kzfast-"), ".cdx.json")
	for _, m := range regexp.MustCompile("(?s)<!-- test: (\\w+) -->\n+```(\\w+)\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		if m[1] == test {
			list = append(list, block{m[1], m[2], strings.NewReplacer("1.10.0", version, "amd64", here.processor).Replace(m[3])})
		}
	}
	return list
}

// download puts the release into the folder of a machine's user.
func (m *machine) download() {
	m.t.Helper()
	m.run(`ln -s /release/* /root/; printf '#!/bin/sh\nexec "$@"\n' >/usr/bin/sudo; chmod +x /usr/bin/sudo`)
}

// TestInstallPage runs the blocks of the page that need one machine, each on a clean one.
func TestInstallPage(t *testing.T) {
	blocks := installPage(t, "TestInstallPage")
	if len(blocks) != 3 {
		t.Fatalf("the page has %d blocks; want checksums, Debian, archive", len(blocks))
	}
	machines := newNetwork(t).boot("sums", "debian", "archive")
	for i, b := range blocks {
		m := machines[i]
		m.download()
		script := strings.ReplaceAll(b.text, "apt install", "apt-get install -qq -y")
		script = strings.ReplaceAll(script, " &\n", " >/dev/null 2>&1 &\n")
		m.run(script)
		if i > 0 {
			m.until("it takes clients", "$(command -v kzfast || echo /root/kzfast-*/kzfast) client --message hello ws://localhost:8080/echo")
		}
	}
}
