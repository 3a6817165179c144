package upstream

// MayResend reports whether a request or handshake that no backend has served may be sent again. isResend says that the
// send which has just failed was not its first. A connection that was never established is no send.
func (p *Pool) MayResend(isResend bool) bool { return !isResend || !p.o.ResendOnce }

// ResendsElsewhere reports whether a request that was lost with a reused connection should go to another endpoint. The
// server may be shutting down, and there is no third send. Under [InOrder] the other endpoints may be standbys, which a
// closed idle connection is no reason to use.
func (p *Pool) ResendsElsewhere() bool { return p.o.ResendOnce && p.o.Policy != InOrder }
