package session

// The optional methods of a [Transport].

// A CloseWriter can half-close its connection, behind what is queued.
type CloseWriter interface{ CloseWrite() }

// A FileSender may be able to send a file without copying it.
type FileSender interface {
	// SendFile sends up to n bytes of the file fd from offset, and queues nothing: if it sends none, Handler.Drained or
	// Handler.Closed follows. After [errors.ErrUnsupported] the caller has to read and Write the bytes.
	// With n = 0 it only tells whether it is supported.
	SendFile(fd int, offset int64, n int) (sent int, err error)
}

// A SpliceSink may be able to take bytes from another socket without copying them.
type SpliceSink interface {
	// SpliceFrom moves up to n bytes from the socket fd, which a [Splicer] was given, behind what has been written. It
	// moves none if there are none, if it cannot, or if it finds that the transport is Over.
	SpliceFrom(fd, n int) (moved int)
}

// A Splicer is a [Handler] that passes bytes on unchanged. While they arrive in bulk on a plain socket, Splice is called
// before each read, and may give that socket to a [SpliceSink]. Data gets whatever is not moved.
type Splicer interface{ Splice(fd int) (moved int) }

// CloseWrite half-closes t, and reports whether t supports that.
func CloseWrite(t Transport) bool {
	half, ok := t.(CloseWriter)
	if ok {
		half.CloseWrite()
	}
	return ok
}
