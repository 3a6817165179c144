//go:build unix

package freeport

import (
	"os"
	"os/exec"
	"strconv"
	"testing"
)

func TestOtherProcessesCannotReserveAGivenPort(t *testing.T) {
	if port, err := strconv.Atoi(os.Getenv("RESERVED_PORT")); err == nil {
		if reserve(port) {
			t.Errorf("port %d was reserved twice", port)
		}
		return
	}
	other := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	other.Env = append(os.Environ(), "RESERVED_PORT="+strconv.Itoa(New(t)))
	if out, err := other.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}
