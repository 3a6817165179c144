//go:build linux

package docs

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/manual"
)

// machine has a shell on a machine that the page's steps may change as they like: its files are
// those of this one, with changes that are kept in memory, and it sees no process but its own.
const machine = `
set -e
input=$0 disk=$1 kzfast=$2 examples=$3
exec 3<>"$input" </dev/null
mount -t tmpfs tmpfs "$disk"
mkdir -p "$disk/work" "$disk/root" "$disk/new/home/reader" "$disk/new/etc" "$disk/new/usr/local/bin"
mkdir -p "$disk/new/usr/src/kzfast/conf/examples"
cp "$examples"/*.xml "$disk/new/usr/src/kzfast/conf/examples"
cp "$kzfast" "$disk/new/usr/local/bin/kzfast"
printf '#!/bin/sh\nexec "$@"\n' >"$disk/new/usr/local/bin/sudo"
chmod +x "$disk/new/usr/local/bin/sudo"
printf '127.0.0.1 localhost\n::1 localhost\n' >"$disk/new/etc/hosts"
mount -t overlay overlay -o "lowerdir=/,upperdir=$disk/new,workdir=$disk/work" "$disk/root"
cd "$disk/root"
mount --rbind /dev dev
mount --rbind /sys sys
mount -t proc proc proc
mount -t tmpfs tmpfs run
mount -t tmpfs tmpfs tmp
exec chroot . sh -c 'cd /home/reader && exec bash -e /dev/fd/3'
`

// openMachine starts a shell in an empty folder of a machine of its own, which finds kzfast, and a
// sudo that needs no password. $CLONE stands for the reader's clone, and has the example configurations.
func openMachine(t *testing.T) *manual.Shell {
	t.Helper()
	l, dir := harness.NewLab(t, 1), harness.TestFolder(t)
	s := &manual.Shell{Dir: dir, Input: filepath.Join(dir, "input")}
	if err := syscall.Mkfifo(s.Input, 0o600); err != nil {
		t.Fatal(err)
	}
	disk := filepath.Join(dir, "disk")
	if err := os.Mkdir(disk, 0o700); err != nil {
		t.Fatal(err)
	}
	source, err := filepath.Abs(examples)
	if err != nil {
		t.Fatal(err)
	}
	s.Process = harness.Start(t, dir, "shell", []string{"PATH=/usr/local/bin:" + os.Getenv("PATH"), "XDG_RUNTIME_DIR=", "CLONE=/usr/src/kzfast"},
		"ip", "netns", "exec", l.Namespace(0), "unshare", "--pid", "--fork", "--kill-child", "sh", "-c", machine, s.Input, disk, harness.Kzfast(t), source)
	if said, ok := s.Try(tellMissing); !ok {
		t.Skipf("there can be no machine for this page: %s", said)
	}
	return s
}

// oneAddressPages must work on macOS and FreeBSD too, whose only IPv4 loopback address is 127.0.0.1.
var oneAddressPages = []string{"README.md", "docs/quickstart.md", "conf/examples/README.md"}

// openOneAddressMachine is openMachine without the rest of 127.0.0.0/8.
func openOneAddressMachine(t *testing.T) *manual.Shell {
	t.Helper()
	s := openMachine(t)
	if said, ok := s.Try("ip address del 127.0.0.1/8 dev lo; ip address add 127.0.0.1/32 dev lo"); !ok {
		t.Fatalf("cannot remove the other loopback addresses: %s", said)
	}
	return s
}
