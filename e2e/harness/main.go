//go:build linux

// Package harness starts gateways, clients and back ends for the end-to-end tests, and gives each test its own
// addresses and folders. The TestMain of every test package calls [Main].
package harness

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
)

// scratchPrefix begins the name of every folder of a run, and is followed by
// the process id of the test binary.
const scratchPrefix = "kzfast-e2e-"

// Main prepares the process, calls run, which is usually [testing.M.Run], cleans up and exits with run's status.
// The working directory of all tests is e2e, whichever package they are in.
func Main(run func() int) { os.Exit(runTests(run)) }

func runTests(run func() int) int {
	if err := enterModuleRoot(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	sweepFolders()
	sweepNamespaces()
	dir, err := os.MkdirTemp("", fmt.Sprintf("%s%d-", scratchPrefix, os.Getpid()))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	Scratch = dir
	// Operators find the gateways of this run in its own folder, and no others.
	if err := ownRuntime(filepath.Join(dir, "run")); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	go endWhenAsked()
	if flag.Parse(); *Install {
		installAll()
		return 0
	}
	if *prebuild != "" {
		buildPrograms(*prebuild == "all")
		return 0
	}
	return run()
}

// enterModuleRoot changes to the nearest directory, from the current one upwards, that has a go.mod.
func enterModuleRoot() error {
	dir, err := os.Getwd()
	if err != nil {
		return err
	}
	for ; dir != "/"; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return errors.Join(os.Chdir(dir), os.Setenv("PWD", dir))
		}
	}
	return errors.New("no go.mod in or above the working directory: run the tests in e2e")
}

func ownRuntime(dir string) error {
	return errors.Join(os.Mkdir(dir, 0o700), os.Setenv("XDG_RUNTIME_DIR", dir))
}

// endWhenAsked removes the folder of a run that somebody ends. Its processes end with it.
func endWhenAsked() {
	asked := make(chan os.Signal, 1)
	signal.Notify(asked, os.Interrupt, syscall.SIGTERM)
	<-asked
	if restore := Parting.Load(); restore != nil {
		(*restore)()
	}
	os.RemoveAll(Scratch)
	os.Exit(130)
}

// Parting is what else has to be done then.
var Parting atomic.Pointer[func()]

// Scratch is the folder of this run.
var Scratch string

// sweepFolders removes what runs that were cut short have left.
func sweepFolders() {
	left, _ := filepath.Glob(filepath.Join(os.TempDir(), scratchPrefix+"*"))
	for _, dir := range left {
		if owner, ok := ownerOf(filepath.Base(dir), scratchPrefix); ok && !Alive(owner) {
			os.RemoveAll(dir)
		}
	}
}

// ownerOf reads the process id in a name like PREFIX123-rest.
func ownerOf(name, prefix string) (pid int, ok bool) {
	rest, ok := strings.CutPrefix(name, prefix)
	if !ok {
		return 0, false
	}
	digits, _, _ := strings.Cut(rest, "-")
	pid, err := strconv.Atoi(digits)
	return pid, err == nil
}

func Alive(pid int) bool { return !errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) }
