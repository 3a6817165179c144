package directory

import "github.com/kzfast/kzfast/internal/session/httpsite"

// A sending gives a client a longer file out of memory, in pieces as it reads them.
type sending struct {
	httpsite.NoVisitor
	k      *kept // nil if content is not in the memory
	memory *Memory
	loop   int
	visit  httpsite.Visit
	response

	content      []byte // of the whole file
	file         int    // the same as a memory file, if hasFile
	hasFile      bool
	offset, left int // of what is still to be sent
}

// Content implements [httpsite.Visitor]: the request is complete.
func (s *sending) Content([]byte, bool) {
	s.begin(s.visit)
	s.file = s.memoryFile()
	s.hasFile = s.file >= 0
	s.Drained()
}

// memoryFile returns the file to send from, or -1 if that does not pay yet or the connection cannot use one.
func (s *sending) memoryFile() int {
	k := s.k
	if _, err := s.visit.SendFile(-1, 0, 0); err != nil || k == nil || s.left <= maxWhole {
		return -1
	}
	if k.memoryFile() < 0 && k.copies.Load() < memoryFileUntil && k.copies.Add(1)%memoryFileAfter == 0 {
		s.memory.addMemoryFile(k)
	}
	return k.memoryFile()
}

// Drained implements [httpsite.Visitor].
func (s *sending) Drained() {
	for !s.visit.Over() {
		n := s.send(min(s.left, s.visit.Room()))
		if n == 0 { // Drained or Left follows
			return
		}
		s.offset, s.left = s.offset+n, s.left-n
		if s.left == 0 {
			s.Left()
			s.visit.End()
			return
		}
	}
}

// send sends up to n bytes, and returns how many.
func (s *sending) send(n int) int {
	if s.hasFile {
		if sent, err := s.visit.SendFile(s.file, int64(s.offset), n); err == nil {
			return sent
		}
		s.hasFile = false
	}
	n = min(n, maxWhole)
	s.visit.Write(s.content[s.offset:][:n])
	return n
}

// OutlastsHalfClose implements [httpsite.Visitor]. A client that is gone altogether answers the next write with a reset.
func (s *sending) OutlastsHalfClose() bool { return true }

// Left implements [httpsite.Visitor].
func (s *sending) Left() {
	if s.k != nil {
		s.memory.leave(s.k, s.loop)
	}
}
