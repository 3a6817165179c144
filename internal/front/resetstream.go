package front

// ResetStream passes the reset of a gRPC backend on to an HTTP/2 client. The visit still has to be cut.
func (v *visit) ResetStream(code uint32) bool { return v.x.t.ResetStream(code) }
