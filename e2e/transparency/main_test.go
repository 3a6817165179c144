//go:build linux

// Package transparency checks that turning an option on breaks no application.
//
// Each application of package webapp runs against its backend directly, and then through a gateway with each setup, on each
// route. What the client and the backend see goes into a transcript. The transcripts must be equal, apart from the
// differences in [allowed].
package transparency

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m.Run) }
