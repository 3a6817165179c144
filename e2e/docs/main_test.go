//go:build linux

// Package docs runs the commands and examples of the manual.
package docs

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m.Run) }
