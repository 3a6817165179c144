//go:build linux

// Package cluster tests how members form a cluster, balance clients, and survive kills, partitions and drains.
package cluster

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m.Run) }
