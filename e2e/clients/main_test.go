//go:build linux

// Package clients tests the gateway with our clients, KAAZING Gateway's, third-party libraries and conformance suites.
package clients

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m.Run) }
