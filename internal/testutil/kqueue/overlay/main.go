// Overlay writes OUT/overlay.json, with which Go builds on Linux the files that it would build on macOS, against
// package kqueue. It applies to the given files and to all below the given directories, and changes none of their files.
//
//	go run ./internal/testutil/kqueue/overlay bin/kqueue engine internal/gateway/listeners
//	go test -overlay bin/kqueue/overlay.json ./engine
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/build"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

const emulator = `"github.com/kzfast/kzfast/internal/testutil/kqueue"`

var (
	// poller exchanges gnet's poller, in any file.
	poller = strings.NewReplacer(`"github.com/panjf2000/gnet/v2/pkg/netpoll"`, "netpoll "+emulator)
	// syscalls exchanges what Linux lacks or does differently, in the files that Linux does not build.
	syscalls = strings.NewReplacer(
		"unix.EV_EOF", "kqueue.EOF",
		"unix.Socket(", "kqueue.Socket(",
		"unix.SetsockoptString(", "kqueue.SetsockoptString(",
		"unix.SO_NP_EXTENSIONS", "kqueue.Extensions",
		"unix.Close(", "kqueue.Close(",
		"unix.SysctlUint32(", "kqueue.SysctlUint32(",
		"unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_NWRITE)", "kqueue.Unacked(fd)",
	)
	// options exchanges the calls that set socket options, in any file but tests, whose sockets play the peers.
	options = strings.NewReplacer(
		"unix.SetsockoptInt(", "kqueue.SetsockoptInt(",
		"unix.SetsockoptLinger(", "kqueue.SetsockoptLinger(",
	)
	// memberships finds the sockets with which package udp joins groups.
	memberships   = regexp.MustCompile(`return (ipv[46]\.NewPacketConn\(c\))`)
	constraint    = regexp.MustCompile(`(?m)^//go:build .*$`)
	packageClause = regexp.MustCompile(`(?m)^package \w+$`)
)

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: overlay OUT PATH...")
		os.Exit(2)
	}
	if err := write(os.Args[1], os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, "overlay:", err)
		os.Exit(1)
	}
}

// An overlay is the input of "go build -overlay".
type overlay struct {
	Replace map[string]string // a source file to the file with its content; "" hides it
	out     string
}

func write(out string, roots []string) error {
	out, err := filepath.Abs(out)
	if err != nil {
		return err
	}
	o := overlay{Replace: map[string]string{}, out: out}
	for _, root := range roots {
		err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".go" {
				return err
			}
			return o.add(path)
		})
		if err != nil {
			return err
		}
	}
	text, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return writeFile(filepath.Join(out, "overlay.json"), string(text))
}

// add hides, reveals or rewrites a source file. Its line numbers stay the same.
func (o *overlay) add(path string) error {
	source, err := os.ReadFile(path)
	onLinux, linuxErr := builds("linux", path)
	onMac, macErr := builds("darwin", path)
	if err := errors.Join(err, linuxErr, macErr); err != nil {
		return err
	}
	text := poller.Replace(string(source))
	if memberships.MatchString(text) {
		text = importEmulator(memberships.ReplaceAllString(text, "return kqueue.Groups($1)"))
	}
	if strict := options.Replace(text); strict != text && !strings.HasSuffix(path, "_test.go") {
		text = importEmulator(strict)
	}
	switch {
	case !onMac:
		o.Replace[path] = ""
		return nil
	case !onLinux:
		path, text = portableName(path), emulate(text)
	case text == string(source):
		return nil
	}
	o.Replace[path] = filepath.Join(o.out, path+".txt")
	return writeFile(o.Replace[path], text)
}

func builds(system, path string) (bool, error) {
	c := build.Default
	c.GOOS = system
	return c.MatchFile(filepath.Split(path))
}

// portableName is a name for the file that implies no system: unacked_darwin.go becomes unacked-darwin.go.
func portableName(path string) string {
	return strings.Replace(path, "_darwin", "-darwin", 1)
}

// emulate makes the source of a file for macOS build on Linux.
func emulate(text string) string {
	text = constraint.ReplaceAllString(text, "//")
	emulated := syscalls.Replace(text)
	if emulated == text {
		return text
	}
	return importEmulator(emulated) + "\nvar _ unix.Errno // keeps the import in use\n"
}

// importEmulator adds the import to the package clause. A second call changes nothing.
func importEmulator(text string) string {
	return packageClause.ReplaceAllString(text, "$0; import "+emulator)
}

func writeFile(name, text string) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, []byte(text), 0o644)
}
