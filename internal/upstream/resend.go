package upstream

// MayResend reports whether a failed request or handshake may be sent again. isResend says that it has been resent before.
// A failed connect does not count as sending it.
func (p *Pool) MayResend(isResend bool) bool { return !isResend || !p.o.ResendOnce }

// ResendsElsewhere reports whether a request that failed on a reused connection should be resent to a different endpoint.
// That is safer if only one resend is allowed, since the server may be shutting down. [InOrder] is exempt, because a
// closed idle connection is no reason to use a standby.
func (p *Pool) ResendsElsewhere() bool { return p.o.ResendOnce && p.o.Policy != InOrder }
