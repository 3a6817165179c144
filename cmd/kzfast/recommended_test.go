//go:build linux

package main

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestNewWritesWhatRunUses(t *testing.T) {
	t.Parallel()
	for _, flags := range []string{
		"--behind echo",
		"--behind http://localhost:3000 --front :8080 --compression --grace 30s --pages https://www.example.com",
		"--behind /api/=http://localhost:3000/ --files " + t.TempDir(),
		"--behind ws://localhost:9000/chat --behind ws://localhost:9001/chat --sticky --handover resume",
		"--behind tcp://localhost:7000 --trusted-proxies 10.0.0.0/8 --probe-listen :9001",
	} {
		var f filelessFlags
		run := new(cobra.Command)
		f.add(run)
		if err := run.ParseFlags(strings.Fields(flags)); err != nil {
			t.Fatal(err)
		}
		used := conf.Options{Kind: conf.KzfastFile, Define: make(map[string]string)}
		testkit.Must(f.configure(&used, io.Discard))
		file := filepath.Join(t.TempDir(), "member.xml")
		said := testkit.Must(output(newNew(), append(strings.Fields(flags), "--defaults", "1.5", file)...))
		if written := string(testkit.Must(os.ReadFile(file))); written != string(used.Text) || strings.Contains(said, "--defaults") {
			t.Errorf("%s: new says\n%s\nand writes\n%s\nbut run uses\n%s", flags, said, written, used.Text)
		}
	}
}

func TestNewWithoutAVersionRecommendsOne(t *testing.T) {
	t.Parallel()
	said := testkit.Must(output(newNew(), "--behind", "echo", filepath.Join(t.TempDir(), "member.xml")))
	if !strings.Contains(said, "Give both commands --defaults "+"1.5") {
		t.Errorf("got %s", said)
	}
}

// firstCommand matches a command that makes a gateway from flags, the image or the chart.
var firstCommand = regexp.MustCompile("(?:kzfast (?:run|new) [^`\n]*--(?:behind|files|front)|(?m:^)docker run |helm install )[^`\n]*")

func TestShownCommandsSelectTheRecommendedDefaults(t *testing.T) {
	t.Parallel()
	texts := map[string]string{"kzfast --help": firstSteps, "kzfast run --help": aboutRun, "kzfast new --help": aboutNew}
	for _, pattern := range []string{"../../README.md", "../../docs/*.md", "../../docs/recipes/*.md"} {
		for _, page := range testkit.Must(filepath.Glob(pattern)) {
			texts[page] = regexp.MustCompile(`(?s)<!--.*?-->`).ReplaceAllString(string(testkit.Must(os.ReadFile(page))), "")
		}
	}
	selects := regexp.MustCompile(`(?i)defaults[ =]` + regexp.QuoteMeta("1.5"))
	found := 0
	for name, text := range texts {
		for _, command := range firstCommand.FindAllString(text, -1) {
			if found++; !selects.MatchString(command) && !strings.Contains(command, "--values") {
				t.Errorf("%s: %s", name, command)
			}
		}
	}
	if found < 15 {
		t.Errorf("found only %d commands", found)
	}
}
