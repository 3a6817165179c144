//go:build linux

package main

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// systemd hears how the service is, also from the new processes.
func TestNotify(t *testing.T) {
	dir, err := os.MkdirTemp("", "kz") // the path of a socket is short
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	socket := filepath.Join(dir, "notify")
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", socket)
	hears := func(lines ...string) {
		t.Helper()
		buf := make([]byte, 4096)
		manager.SetReadDeadline(time.Now().Add(patience))
		n, err := manager.Read(buf)
		for _, line := range lines {
			if err != nil || !strings.Contains("\n"+string(buf[:n]), "\n"+line) {
				t.Fatalf("no %q in %q, %v", line, buf[:n], err)
			}
		}
	}
	file, _ := echoMember(t, "")
	p := launch(t, false, "-config", file)
	go p.out.WriteTo(new(strings.Builder))
	hears("READY=1", "STATUS=running")
	p.signal(syscall.SIGHUP)
	hears("RELOADING=1", "MONOTONIC_USEC=")
	hears("READY=1", "STATUS=reloaded in ")
	needsNewProcess, _ := echoMember(t, "<kz:gateway><kz:send.timeout>9 s</kz:send.timeout></kz:gateway>")
	if err := os.Rename(needsNewProcess, file); err != nil {
		t.Fatal(err)
	}
	p.signal(syscall.SIGHUP)
	hears("RELOADING=1", "MONOTONIC_USEC=")
	hears("RELOADING=1", "MONOTONIC_USEC=")
	hears("READY=1", "STATUS=reloaded in ")
	if err := os.WriteFile(file, []byte("spoilt"), 0o600); err != nil {
		t.Fatal(err)
	}
	p.signal(syscall.SIGHUP)
	hears("RELOADING=1", "MONOTONIC_USEC=")
	hears("READY=1", "STATUS=not reloaded: ")
	p.signal(syscall.SIGTERM)
	hears("STOPPING=1")
	if code := p.exit(); code != 0 {
		t.Errorf("exit status %d", code)
	}
}
