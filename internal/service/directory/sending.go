package directory

import "github.com/kzfast/kzfast/internal/session/loophttp"

// A memorySender is the request handler that streams a file from memory, in pieces as the client reads them.
type memorySender struct {
	loophttp.NopRequestHandler
	k      *cacheEntry // k is the cache entry, or nil if content is a private copy.
	memory *Memory
	loop   int
	rc     loophttp.RequestContext
	response

	content      []byte // content is the whole file.
	file         int    // file is the descriptor of an in-memory file with the same content, if hasFile is set.
	hasFile      bool
	offset, left int // These are the start and length of the unsent part of content.
}

// Body starts the response. The request has no body, so it is called once.
func (s *memorySender) Body([]byte, bool) {
	s.begin(s.rc)
	s.file = s.memoryFile()
	s.hasFile = s.file >= 0
	s.Drained()
}

// memoryFile returns the descriptor for sendfile, or -1 if creating one does not pay off yet or the connection cannot
// use one.
func (s *memorySender) memoryFile() int {
	k := s.k
	if _, err := s.rc.SendFile(-1, 0, 0); err != nil || k == nil || s.left <= maxWhole {
		return -1
	}
	if k.memoryFile() < 0 && k.copies.Load() < memoryFileUntil && k.copies.Add(1)%memoryFileAfter == 0 {
		s.memory.addMemoryFile(k)
	}
	return k.memoryFile()
}

// Drained implements [loophttp.RequestHandler].
func (s *memorySender) Drained() {
	for !s.rc.Congested() {
		n := s.send(min(s.left, s.rc.Room()))
		if n == 0 { // The server calls Drained or Disconnected later.
			return
		}
		s.offset, s.left = s.offset+n, s.left-n
		if s.left == 0 {
			s.Disconnected()
			s.rc.End()
			return
		}
	}
}

// send sends up to n bytes, and returns how many.
func (s *memorySender) send(n int) int {
	if s.hasFile {
		if sent, err := s.rc.SendFile(s.file, int64(s.offset), n); err == nil {
			return sent
		}
		s.hasFile = false
	}
	n = min(n, maxWhole)
	s.rc.Write(s.content[s.offset:][:n])
	return n
}

// OutlastsHalfClose reports true. A client that has really disconnected responds to the next write with a reset.
func (s *memorySender) OutlastsHalfClose() bool { return true }

// Disconnected implements [loophttp.RequestHandler].
func (s *memorySender) Disconnected() {
	if s.k != nil {
		s.memory.unref(s.k, s.loop)
	}
}
