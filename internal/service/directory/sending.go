package directory

import "github.com/kzfast/kzfast/internal/session/httpsite"

// A sending is the request handler that streams a file from memory, in pieces as the client reads them.
type sending struct {
	httpsite.NoVisitor
	k      *kept // k is the cache entry, or nil if content is a private copy.
	memory *Memory
	loop   int
	visit  httpsite.Visit
	response

	content      []byte // content is the whole file.
	file         int    // file is the descriptor of an in-memory file with the same content, if hasFile is set.
	hasFile      bool
	offset, left int // These are the start and length of the unsent part of content.
}

// Content starts the response. The request has no body, so it is called once.
func (s *sending) Content([]byte, bool) {
	s.begin(s.visit)
	s.file = s.memoryFile()
	s.hasFile = s.file >= 0
	s.Drained()
}

// memoryFile returns the descriptor for sendfile, or -1 if creating one does not pay off yet or the connection cannot
// use one.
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
		if n == 0 { // The server calls Drained or Left later.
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

// OutlastsHalfClose reports true. A client that has really disconnected responds to the next write with a reset.
func (s *sending) OutlastsHalfClose() bool { return true }

// Left implements [httpsite.Visitor].
func (s *sending) Left() {
	if s.k != nil {
		s.memory.leave(s.k, s.loop)
	}
}
