//go:build linux

// Package resume tests resumable streams and WebSockets with the programs that people use, across cuts and two members.
package resume

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m.Run) }
