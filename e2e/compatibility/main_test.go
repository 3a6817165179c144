//go:build linux

// Package compatibility tests this tree beside the latest release, its clients and its configurations.
package compatibility

import (
	"fmt"
	"os"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A build can take minutes and starves the tests beside it, so nothing is built while a test's deadline runs. TestMain
// builds the latest release and this tree, and [buildThenParallel] builds the later releases.
func TestMain(m *testing.M) {
	harness.Main(func() int {
		if err := harness.BuildReleaseAndTree(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		return m.Run()
	})
}
