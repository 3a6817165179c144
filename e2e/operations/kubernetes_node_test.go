//go:build linux

package operations

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/manual"
)

// isolated returns the command that runs argv in the namespaces of a node. It skips the test on a host that cannot
// run containers.
func isolated(t *testing.T, argv ...string) []string {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip(`a Kubernetes node needs root: sudo env "PATH=$PATH" make foreign`)
	}
	flags := []string{"--net", "--uts", "--ipc", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"}
	probe := []string{"sh", "-c", "test -w /sys/fs/cgroup/cgroup.procs || test -w /sys/fs/cgroup/pids"}
	if out, err := exec.Command("unshare", slices.Concat(flags, probe)...).CombinedOutput(); err != nil {
		t.Skipf("a Kubernetes node needs namespaces and cgroups, which an unprivileged container lacks: %v %s", err, out)
	}
	var folder unix.Statfs_t
	if unix.Statfs(harness.Scratch, &folder) == nil && folder.Type == unix.OVERLAYFS_SUPER_MAGIC {
		t.Skip("containerd cannot keep images on overlayfs: set TMPDIR to a folder on a volume")
	}
	return slices.Concat([]string{"unshare"}, flags, argv)
}

// writableSettings lists the host's kernel settings that a process could change.
const writableSettings = "find /proc/sys /sys/module -path /proc/sys/net -prune -o -type f -writable ! -fstype tmpfs -print"

// newNode starts a Kubernetes cluster of one machine, and answers a shell there that finds kubectl,
// helm, kzfast and the chart. If the host has all that a node needs, a failure to start fails the test.
func newNode(t *testing.T) *manual.Shell {
	t.Helper()
	check := isolated(t, "bash", "-ec", "source kubernetes/isolate.sh; "+writableSettings)
	programs, err := harness.KubernetesPrograms()
	if err != nil {
		t.Skip(err)
	}
	harness.Installed(t, "containerd", "containerd")
	harness.Installed(t, "iptables", "iptables")
	harness.Installed(t, "/usr/lib/cni/bridge", "containernetworking-plugins")

	if writable := harness.Output(t, exec.Command(check[0], check[1:]...)); writable != "" {
		t.Fatalf("the node could change these settings of the host:\n%s", writable)
	}

	dir := harness.TestFolder(t)
	pause := filepath.Join(dir, "pause")
	build := exec.Command("go", "build", "-o", pause, "./kubernetes/pause")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	harness.Output(t, build)
	s := &manual.Shell{Dir: dir, Input: filepath.Join(dir, "input"), Slow: 10 * harness.Patience}
	if err := errors.Join(syscall.Mkfifo(s.Input, 0o600), os.Symlink(harness.Absolute(t, "../deploy"), filepath.Join(dir, "deploy")),
		os.Symlink(harness.Kzfast(t), filepath.Join(dir, "kzfast"))); err != nil {
		t.Fatal(err)
	}
	s.Process = harness.Start(t, dir, "shell", []string{"PATH=" + strings.Join([]string{dir, programs, os.Getenv("PATH"), "/usr/sbin"}, ":")},
		isolated(t, harness.Absolute(t, "kubernetes/node.sh"), filepath.Join(dir, "kzfast"), pause)...)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the shell said:\n%s", s.Tail(60))
			logs, _ := filepath.Glob(filepath.Join(dir, "pods/*/*/*.log"))
			tails, _ := exec.Command("tail", append([]string{"-n", "15"}, logs...)...).Output() // a pod may just have gone
			t.Logf("the pods said:\n%s", tails)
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
		t.Fatalf("the node has not started:\n%s", said)
	}
	return s
}
