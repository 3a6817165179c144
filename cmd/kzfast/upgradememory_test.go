//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// An upgrade is refused while the control group, a fake one, has no room for it, and succeeds once it has.
func TestUpgradeIsRefusedWithoutMemory(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("cgroup", "0::/\n")
	write("mountinfo", "30 23 0:26 / "+dir+" rw - cgroup2 cgroup2 rw\n")
	write("memory.max", fmt.Sprintln(groupLimit))
	write("memory.current", fmt.Sprintln(groupLimit-1<<20))
	write("memory.stat", "")
	cover := fmt.Sprintf("mount --bind %[1]s/cgroup /proc/$$/cgroup && mount --bind %[1]s/mountinfo /proc/$$/mountinfo", dir)
	if out, err := exec.Command("unshare", "-m", "sh", "-c", cover).CombinedOutput(); err != nil {
		t.Skipf("not allowed here: %v: %s", err, out)
	}
	const loops = "<kz:gateway><kz:loops>1</kz:loops></kz:gateway>"
	file, uri := echoMember(t, loops)
	p := launchCommand(t, false, exec.Command("unshare", "-m", "sh", "-c", cover+` && exec "$0" -config "$1"`, os.Args[0], file))
	p.waitFor("Started server successfully")
	text, err := os.ReadFile(file)
	if err == nil { // another number of loops takes a new process
		err = os.WriteFile(file, []byte(strings.Replace(string(text), ">1<", ">2<", 1)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	p.signal(syscall.SIGHUP)
	p.waitFor("not enough memory for an upgrade")

	write("memory.current", fmt.Sprintln(groupLimit/4))
	p.signal(syscall.SIGHUP)
	p.waitFor("reloaded in")
	mustEcho(t, uri)
}
