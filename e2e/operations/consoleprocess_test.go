//go:build linux

package operations

import (
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A script may wait for a pipe or a lock that it has passed to the command, as flock does.
func TestConsoleProcessKeepsNoDescriptorOfItsCaller(t *testing.T) {
	t.Parallel()
	m := harness.NewRig(t, 1).Run(0, harness.Svc("echo", "echo", "ws", "/echo", "", ""))
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	cmd := exec.CommandContext(t.Context(), harness.Kzfast(t), "commandcenter", "--format", "json", "--config", filepath.Join(m.F.Dir, m.Name+".xml"))
	cmd.ExtraFiles = []*os.File{w}
	var link struct{ PID int }
	if err := json.Unmarshal([]byte(harness.Output(t, cmd)), &link); err != nil || link.PID == 0 {
		t.Fatalf("the link has the process %d: %v", link.PID, err)
	}
	defer func() { _ = syscall.Kill(link.PID, syscall.SIGKILL) }()
	_ = w.Close()
	_ = r.SetReadDeadline(time.Now().Add(harness.Patience))
	if _, err := io.ReadAll(r); err != nil {
		t.Errorf("the background process keeps the pipe open: %v", err)
	}
}
