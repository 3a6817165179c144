//go:build linux

package chrome

import (
	"encoding/json"
	"sync"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Link runs kzfast commandcenter at m. It returns the link, and a function that kills the background process that
// serves it, as the end of the test does.
func Link(t *testing.T, m *harness.Member) (url string, kill func()) {
	t.Helper()
	var link struct {
		URL string
		PID int
	}
	if err := json.Unmarshal([]byte(m.Operate(harness.Kzfast(t), "commandcenter", "--print")), &link); err != nil {
		t.Fatal(err)
	}
	kill = sync.OnceFunc(func() {
		if link.PID > 0 {
			syscall.Kill(link.PID, syscall.SIGKILL)
		}
	})
	t.Cleanup(kill)
	return link.URL, kill
}
