package reload

import (
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A Cause is the close code and reason with which a reload or an upgrade closes a client. A client that is certainly
// rejected gets 1008 (policy violation). If only a new handshake can tell, it gets 1012 (service restart) and
// reconnects.
type Cause struct {
	Code   wsproto.Code
	Reason string
}

// These are the causes for which a new configuration closes a client. They are compared by address.
var (
	OriginDenied         = Cause{wsproto.CodePolicyViolation, "origin not allowed any more"}
	UserDenied           = Cause{wsproto.CodePolicyViolation, "user not admitted any more"}
	AddressDenied        = Cause{wsproto.CodePolicyViolation, "address not allowed any more"}
	CertificateUntrusted = Cause{wsproto.CodePolicyViolation, "certificate not trusted any more"}
	OriginsChanged       = Cause{wsproto.CodeServiceRestart, "allowed origins have changed"}
	LoginNeeded          = Cause{wsproto.CodeServiceRestart, "login needed"}
	LoginChanged         = Cause{wsproto.CodeServiceRestart, "logins have changed"}
	CertificateNeeded    = Cause{wsproto.CodeServiceRestart, "certificate needed"}
	ServiceTypeChanged   = Cause{wsproto.CodeServiceRestart, "service has another type"}
	// notContinued is the cause if the new service fails to take the session over.
	notContinued   = Cause{wsproto.CodeServiceRestart, "service could not go on"}
	ServiceRemoved = Cause{wsproto.CodeGoingAway, serviceRemoved}
)

// closeCauses lists the causes that a [RuleChange] can report.
var closeCauses = []*Cause{&OriginDenied, &UserDenied, &OriginsChanged, &LoginNeeded, &LoginChanged, &CertificateNeeded, &ServiceTypeChanged}

// isAboutAccess reports whether the client is closed because the rules of admission have changed.
func (f *Cause) isAboutAccess() bool {
	return f != &ServiceRemoved && f != &ServiceTypeChanged && f != &notContinued
}

// requestCut is the cause for aborting an HTTP request that cannot survive a binary upgrade, and has not finished in
// time. It has no close code.
var requestCut = Cause{Reason: "requests that took too long"}

// SnapshotSession saves a session for the new process, or returns why it has to be closed. An upgrade and its dry run
// both use it. Both results are nil if there is nothing to save: the session is over, or it is a request that the new
// process serves again from its start.
func SnapshotSession(w *session.Worker, c session.Session, p *accept.Passage) (*session.Snapshot, *Cause) {
	streams := len(p.Streams)
	p.Refused = ""
	k, ok := w.Snapshot(c, p)
	if ok && k != nil && k.What != nil {
		if k.Carrier == session.Requests { // This includes a request that has been upgraded to a WebSocket.
			k.Target, _ = front.TargetOf(c)
		}
		return k, nil
	}
	p.Streams = p.Streams[:streams]
	switch {
	case ok:
		return nil, nil
	case session.IsRequest(c):
		return nil, &requestCut
	case p.Refused != "":
		return nil, &Cause{wsproto.CodeServiceRestart, p.Refused}
	}
	return nil, &Cause{wsproto.CodeServiceRestart, k.Carrier.String()}
}

// serviceRemoved is the close reason for sessions whose service is no longer configured.
const serviceRemoved = "service removed"
