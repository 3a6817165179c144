//go:build linux

// Package browser tests the demo, the Command Center and the JavaScript client in browsers and bundlers.
package browser

import (
	"fmt"
	"os"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestMain(m *testing.M) {
	harness.Main(func() int {
		if *preview != "" {
			fmt.Fprintln(os.Stderr, showPreview())
			return 0
		}
		return m.Run()
	})
}
