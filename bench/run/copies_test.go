package run

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func writeScript(t *testing.T, path, command string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte("#!/bin/sh\n"+command+"\n"), 0o755)); err != nil {
		t.Fatal(err)
	}
}

func TestEachServerRunsItsOwnCopy(t *testing.T) {
	t.Setenv("LD_LIBRARY_PATH", "")
	b := &Bench{Out: t.TempDir()}
	nginx, haproxy := b.bin("conda/sbin/nginx"), b.bin("debian/root/usr/sbin/haproxy")
	for _, program := range []string{b.bin(own), nginx, haproxy} {
		writeScript(t, program, `printf %s "$0 $1 $LD_LIBRARY_PATH"`)
	}
	writeScript(t, b.fetchedHAProxy(), `exec "`+haproxy+`" "$@"`)
	for _, c := range []struct{ server, program, want string }{
		{own, b.bin(own), b.copyOf(own) + " -v "},
		{twin, b.bin(own), b.copyOf(twin) + " -v "},
		{tunedNginx, nginx, b.copyOf(tunedNginx) + " -v " + b.bin("conda/lib")},
		{tunedHAProxy, b.fetchedHAProxy(), b.copyOf(tunedHAProxy) + ".bin -v "},
	} {
		args, err := b.fromCopy(c.server, []string{c.program, "-v"})
		if err != nil {
			t.Fatal(err)
		}
		if out, err := exec.Command(args[0], args[1:]...).Output(); string(out) != c.want {
			t.Errorf("%s: got %q, %v; want %q", c.server, out, err, c.want)
		}
	}
}
