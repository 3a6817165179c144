//go:build linux

// Package compatibility tests this tree beside the released programs, their clients and their configurations.
package compatibility

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m.Run) }
