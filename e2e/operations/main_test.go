//go:build linux

// Package operations tests startup, alarms, metrics, diagnostics and deployment in containers.
package operations

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m.Run) }
