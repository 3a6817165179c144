//go:build linux

// Package reload tests configuration reloads and binary upgrades with connected clients.
package reload

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m.Run) }
