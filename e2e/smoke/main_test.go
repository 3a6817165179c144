//go:build linux

// Package smoke has one end-to-end test for each main job of the gateway. It is the part of the suite that make test runs.
//
// Its tests take a few seconds and need no program besides Go. It must not import a large library, such as the browser
// driver behind harness/chrome, which takes longer to compile than all of these tests take to run.
package smoke

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The checked build would compile most packages a second time.
func TestMain(m *testing.M) { harness.MainWithPlainBuild(m.Run) }
