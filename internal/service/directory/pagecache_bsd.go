//go:build darwin || dragonfly || freebsd || openbsd

package directory

// read always fails on these systems, which have no system call that is guaranteed not to wait for the disk.
func (*loopReader) read(h *Handler, _ string) (state, error) {
	h.device.refused.Store(true)
	return state{}, errMayBlock
}

func (*loopReader) lacksSiblings(*Handler, string) bool { return false }

func (s *step) again() state {
	now, _ := s.now()
	return now
}
