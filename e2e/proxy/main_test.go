//go:build linux

// Package proxy tests proxy and broadcast services, their back ends, and the handover between back ends.
package proxy

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m.Run) }
