//go:build linux

// Package congestion checks that congestion only delays: whatever a direct WebSocket connection delivers, a gateway
// delivers too, in order and with the same close code at both ends.
//
//	seed, number ─▶ script ─▶ client endpoint ◀─▶ path ◀─▶ backend endpoint
//	                                 │             ▲              │
//	                                 │     operator's action      │
//	                                 └────────▶ ledger ◀──────────┘─▶ findings
//
// A [script] depends only on the seed and its number. Scripts with consecutive numbers form a batch, which shares a
// [deployment] and its operator's action. Each script has a service and a backend listener of its own.
package congestion

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m.Run) }
