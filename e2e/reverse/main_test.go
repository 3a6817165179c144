//go:build linux

// Package reverse tests reverse connectivity between outer and inner gateways.
package reverse

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m.Run) }
