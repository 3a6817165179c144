package run

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
)

// otherBuilds are the servers that run another build of kzfast.
var otherBuilds = []string{otherCheckout, "base2", "base3"}

// UseBinaries takes builds of kzfast that exist already: the one to measure, unless that is empty, and those to compare it with.
func (b *Bench) UseBinaries(measured string, others []string) error {
	if len(others) > len(otherBuilds) {
		return fmt.Errorf("-beside takes at most %d programs", len(otherBuilds))
	}
	if len(others) > 0 && b.Base != "" {
		return errors.New("-base and -beside both name the server base: pass one of them")
	}
	b.Binaries = map[string]string{}
	if measured != "" {
		b.Binaries[own] = measured
	}
	for i, path := range others {
		b.Binaries[otherBuilds[i]] = path
	}
	for server, path := range b.Binaries {
		full, err := filepath.Abs(path)
		if err != nil {
			return err
		}
		if _, err := exec.LookPath(full); err != nil {
			return err
		}
		b.Binaries[server] = full
	}
	return nil
}

// hasBuild reports whether one of otherBuilds takes part.
func (b *Bench) hasBuild(server string) bool {
	if b.Binaries[server] != "" {
		return true
	}
	return server == otherCheckout && b.Base != "" && b.wanted(server)
}
