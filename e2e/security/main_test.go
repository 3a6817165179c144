//go:build linux

// Package security tests logins, certificates, and the limits that protect against hostile and slow clients.
package security

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m.Run) }
