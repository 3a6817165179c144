//go:build !linux

package cli

// processID asks a local gateway for the id of its process.
func (g *gateway) processID() (int, error) {
	self, err := g.member("")
	if err != nil || self.Process == nil {
		return 0, err
	}
	return self.Process.PID, nil
}
