//go:build linux

package harness

import (
	"bytes"
	"errors"
	"flag"
	"os/exec"
	"path/filepath"
	"sync"
)

var prebuild = flag.String("build", "", "build the `programs` that tests run, and exit: own, or all with the latest release")

// Counter returns the path of the backend in e2e/counter.
var Counter = sync.OnceValues(func() (string, error) {
	path := filepath.Join(Scratch, "counter")
	return path, Build{Name: "counter", Args: []string{"./counter"}}.To(path)
})

// Pebble builds Let's Encrypt's ACME server for tests, and the name server that it asks.
var Pebble = sync.OnceValue(func() error {
	const commands = "github.com/letsencrypt/pebble/v2/cmd/"
	if err := errors.Join(BuildTool(commands+"pebble"), BuildTool(commands+"pebble-challtestsrv")); err != nil {
		return err
	}
	// Debian 12 has version 2.4, which lacks this flag and certificate profiles.
	usage, _ := exec.Command(filepath.Join(Scratch, "pebble-challtestsrv"), "-h").CombinedOutput()
	if !bytes.Contains(usage, []byte("-dnsserver")) {
		return errors.New("the pebble on the PATH is too old: make deps")
	}
	return nil
})

// buildPrograms runs before the tests, so that their timeouts do not compete with the compiler. A test that needs a
// program reports why it could not be built.
func buildPrograms(withRelease bool) {
	_, _ = plainBuild.program()
	_, _ = checkedBuild.program()
	_, _ = Counter()
	_ = Pebble()
	if withRelease {
		_ = BuildRelease()
	}
}
