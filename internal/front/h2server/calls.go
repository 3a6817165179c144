package h2server

import "slices"

// ExpectsCalls counts the connections that have been sent GOAWAY but still have a gRPC call running, or may receive one
// because the client has not confirmed the GOAWAY. gRPC clients do not retry a call that a shutdown cuts off.
func (w *Worker) ExpectsCalls() (n int) {
	for c := range w.drainingConns {
		if c.options.GRPC && (c.parting == asked || slices.ContainsFunc(c.streams, (*Stream).isRunningCall)) {
			n++
		}
	}
	return n
}

func (s *Stream) isRunningCall() bool { return s.isGRPC && !s.hasEnded() }
