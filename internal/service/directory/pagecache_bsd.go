//go:build darwin || dragonfly || freebsd || openbsd

package directory

// read fails here, where no system call promises not to wait for the disk.
func (*loopReader) read(h *Handler, _ string) (state, error) {
	h.device.refused.Store(true)
	return state{}, errMayBlock
}

func (*loopReader) lacksSiblings(*Handler, string) bool { return false }

func (s *step) again() state {
	now, _ := s.now()
	return now
}
