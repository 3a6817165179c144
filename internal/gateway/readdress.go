package gateway

import "os"

// moved starts a reload, so that this member advertises the address at which the others reach it. If the reload would also
// pick up a changed configuration or executable, it is left to the operator, whom an alarm notifies.
func (g *Gateway) moved() {
	if g.given.Reloads == nil || g.cfg.Changed() || ProgramChanged() {
		return
	}
	if _, err := g.given.Reloads.Reload(false); err != nil {
		g.log.Warn("not reloaded for a new address", "err", err)
	}
}

// runningProgram describes the executable of this process, or is nil if that is not known.
var runningProgram = func() os.FileInfo {
	info, err := os.Stat("/proc/self/exe")
	if err != nil {
		info, _ = statProgram()
	}
	return info
}()

func statProgram() (os.FileInfo, error) {
	path, err := Program()
	if err != nil {
		return nil, err
	}
	return os.Stat(path)
}

// ProgramChanged reports whether the executable that runs is gone from its place on disk.
func ProgramChanged() bool {
	next, err := statProgram()
	return runningProgram != nil && (err != nil || !os.SameFile(next, runningProgram))
}
