//go:build linux

package operations

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/manual"
)

// newNode starts a Kubernetes cluster of one machine, and answers a shell there that finds kubectl,
// helm, kzfast and the chart.
func newNode(t *testing.T) *manual.Shell {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip(`a Kubernetes node needs root: sudo env "PATH=$PATH" make foreign`)
	}
	programs, err := harness.KubernetesPrograms()
	if err != nil {
		t.Skip(err)
	}
	harness.Installed(t, "containerd", "containerd")
	harness.Installed(t, "iptables", "iptables")
	harness.Installed(t, "/usr/lib/cni/bridge", "containernetworking-plugins")

	dir := harness.TestFolder(t)
	pause := filepath.Join(dir, "pause")
	build := exec.Command("go", "build", "-o", pause, "./kubernetes/pause")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	harness.Output(t, build)
	s := &manual.Shell{Dir: dir, Input: filepath.Join(dir, "input"), Slow: 5 * harness.Patience}
	if err := errors.Join(syscall.Mkfifo(s.Input, 0o600), os.Symlink(harness.Absolute(t, "../deploy"), filepath.Join(dir, "deploy")),
		os.Symlink(harness.Kzfast(t), filepath.Join(dir, "kzfast"))); err != nil {
		t.Fatal(err)
	}
	s.Process = harness.Start(t, dir, "shell", []string{"PATH=" + strings.Join([]string{dir, programs, os.Getenv("PATH"), "/usr/sbin"}, ":")},
		"unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", harness.Absolute(t, "kubernetes/node.sh"), harness.Kzfast(t), pause)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the shell said:\n%s", s.Tail(60))
		}
		s.Kill()
		for _, group := range []string{"/sys/fs/cgroup/*/k8s.io/*", "/sys/fs/cgroup/k8s.io/*"} { // left by the containers, without a process
			left, _ := filepath.Glob(group)
			for _, dir := range left {
				_ = os.Remove(dir)
			}
		}
	})
	if said, ok := s.Try("kubectl version"); !ok {
		t.Skip(said)
	}
	return s
}
