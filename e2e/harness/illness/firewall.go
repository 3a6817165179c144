//go:build linux

package illness

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

var errFirewall = errors.New("blocked by the firewall")

// A firewall keeps clients from connecting to one address. The clients enforce it themselves, which needs no privileges.
// Its state is a file, so that those in other processes can read it.
type firewall struct {
	Address string // ip:port
	File    string // exists while the address is blocked

	t *testing.T
}

func newFirewall(t *testing.T, address string) *firewall {
	return &firewall{Address: address, File: filepath.Join(harness.TestFolder(t), "blocked"), t: t}
}

func (f *firewall) set(isBlocking bool) {
	err := os.RemoveAll(f.File)
	if isBlocking {
		err = os.WriteFile(f.File, nil, 0o600)
	}
	if err != nil {
		f.t.Fatal(err)
	}
}

// blocks reports whether a connection to address fails. A nil firewall blocks nothing.
func (f *firewall) blocks(address string) bool {
	if f == nil || address != f.Address {
		return false
	}
	_, err := os.Stat(f.File)
	return err == nil
}
