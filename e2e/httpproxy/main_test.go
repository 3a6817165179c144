//go:build linux

// Package httpproxy tests http.proxy and directory services with web servers and their clients.
package httpproxy

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m.Run) }
