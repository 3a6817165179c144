package gateway

import "os"

// moved starts a reload, so that this member advertises the address at which the others reach it. If the reload would also
// pick up a changed configuration or executable, it is left to the operator, whom an alarm notifies.
func (g *Gateway) moved() {
	if g.given.Reloads == nil || g.cfg.Changed() || programChanged() {
		return
	}
	if _, err := g.given.Reloads.Reload(false); err != nil {
		g.log.Warn("not reloaded for a new address", "err", err)
	}
}

// programChanged reports whether a reload would run a different executable.
func programChanged() bool {
	path, err := Program()
	if err != nil {
		return true
	}
	next, err := os.Stat(path)
	if err != nil {
		return true
	}
	running, err := os.Stat("/proc/self/exe")
	return err == nil && !os.SameFile(next, running)
}
