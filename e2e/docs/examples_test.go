//go:build linux

package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

const examples = "../conf/examples"

// TestPages and TestMulticastExample run the commands of that page.
func TestEveryExampleHasACommand(t *testing.T) {
	files, err := filepath.Glob(examples + "/*.xml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no examples: %v", err)
	}
	page := string(harness.ReadFile(t, examples+"/README.md"))
	for _, file := range files {
		if !strings.Contains(page, "\nkzfast -config "+filepath.Base(file)) {
			t.Errorf("conf/examples/README.md does not run %s", file)
		}
	}
}

//ci:must-run
func TestMulticastExample(t *testing.T) {
	t.Parallel()
	lab, dir, kzfast := harness.NewLabAt(t, 2, "10.0.0", 2), harness.TestFolder(t), harness.Kzfast(t)
	file := filepath.Join(dir, "multicast.xml")
	if err := os.WriteFile(file, harness.ReadFile(t, examples+"/multicast.xml"), 0o600); err != nil {
		t.Fatal(err)
	}
	harness.Output(t, exec.Command(kzfast, "keys", "--make", filepath.Join(dir, "cluster.key")))
	_, flags, _ := strings.Cut(string(harness.ReadFile(t, examples+"/README.md")), "\nkzfast -config multicast.xml")
	flags, _, _ = strings.Cut(flags, "\n")
	hosts := harness.HostsFile(t, dir, "10.0.0.2 gw.example.com", "10.0.0.3 gw.example.com")

	var members [2]*harness.Process
	for i := range members {
		argv := append([]string{kzfast, "-config", file}, strings.Fields(strings.Replace(flags, "10.0.0.2", lab.Address(i), 1))...)
		members[i] = harness.Start(t, dir, "member-"+harness.Itoa(i), nil, lab.Command(i, hosts, argv...)...)
	}
	for _, m := range members {
		m.WaitFor("[ws://10.0.0.2:8000/chat, ws://10.0.0.3:8000/chat]", 0, harness.Patience)
	}
	members[0].Kill()
	client := lab.Command(0, hosts, kzfast, "client", "-n", "3", "ws://gw.example.com:8000/chat")
	if p := harness.Start(t, dir, "client", []string{"NO_PROXY=*"}, client...); p.Exit(harness.Patience) != 0 {
		t.Errorf("the client does not reach the second member:\n%s", p.Text(0))
	}
}
