//go:build linux

package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestGoReadme does what client/README.md says, and kills the member that answers its program.
func TestGoReadme(t *testing.T) {
	t.Parallel()
	readme, err := os.ReadFile("../client/README.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)\n```(?:sh|go)[^\n]*\n(.*?)```\n").FindAllSubmatch(readme, -1)
	if len(blocks) != 2 {
		t.Fatalf("%d blocks, want the commands and main.go", len(blocks))
	}
	f := harness.PublicFleet(t)
	folder := t.TempDir()
	if err := os.Symlink(harness.Absolute(t, ".."), filepath.Join(folder, "kzfast")); err != nil {
		t.Fatal(err)
	}
	hello := filepath.Join(folder, "hello")
	program := strings.Replace(string(blocks[1][1]), "wss://gateway.example.com/echo", f.URI(), 1)
	if err := os.Mkdir(hello, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(hello, "main.go"), []byte(program), 0o644); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("sh", "-ec", string(blocks[0][1])+"go build .")
	cmd.Dir = hello
	cmd.Env = append(os.Environ(), "GOPROXY=off", "GOSUMDB=off", "GOFLAGS=")
	harness.Output(t, cmd)

	p := harness.Start(t, f.Dir, "hello", nil, filepath.Join(hello, "hello"))
	said := func(from int) *harness.Member {
		t.Helper()
		p.WaitFor(" hello\n", from, harness.Patience)
		_, uri, _ := strings.Cut(p.Text(from), " open ")
		uri, _, _ = strings.Cut(uri, " ")
		return f.ByURI(uri)
	}
	first := said(0)
	if first == nil {
		t.Fatalf("no member in\n%s", p.Text(0))
	}
	at := p.Mark()
	killed := time.Now()
	first.Kill()
	if second := said(at); second == nil || second == first {
		t.Errorf("after the end of %s on %s", first.Name, harness.Where(second))
	}
	t.Logf("%s killed, hello from the other one %.2f s later", first.Name, time.Since(killed).Seconds())
}
