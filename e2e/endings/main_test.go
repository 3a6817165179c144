//go:build linux

// Package endings checks how sessions end when something goes wrong, with one example for each class of fault:
//
//   - An end whose messages were lost never gets its own close code.
//   - A stop or a drain delivers what is under way, and resets what it has to cut.
//   - No timer or limit cuts a peer that is working.
//
// The simulation's family sessions generates the combinations. These tests show the same rules with real processes and sockets.
package endings

import (
	"sync"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestMain(m *testing.M) { harness.Main(m.Run) }

// cases are subtests by name.
type cases map[string]func(*testing.T)

// run starts all cases at once, whatever -parallel says, because they mostly wait.
func (c cases) run(t *testing.T) {
	harness.Kzfast(t)
	t.Parallel()
	var running sync.WaitGroup
	for name, test := range c {
		running.Go(func() { t.Run(name, test) })
	}
	running.Wait()
}
