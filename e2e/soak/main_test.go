//go:build linux

// Package soak has the randomized test and the drills of make soak and make scale.
package soak

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestMain(m *testing.M) {
	harness.Main(func() int {
		defer summary()
		return m.Run()
	})
}
