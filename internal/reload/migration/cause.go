package migration

import (
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A Cause is why a client may not stay. One who is certainly not admitted any more is told
// so; others, about whom only a new handshake can tell, are told to come back.
type Cause struct {
	Code   wsproto.Code
	Reason string
}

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
	notContinued         = Cause{wsproto.CodeServiceRestart, "service could not go on"} // known only when it has tried
	ServiceRemoved       = Cause{wsproto.CodeGoingAway, serviceRemoved}
)

var closeCauses = []*Cause{&OriginDenied, &UserDenied, &OriginsChanged, &LoginNeeded, &LoginChanged, &CertificateNeeded, &ServiceTypeChanged}

// isAboutAccess reports whether the client is closed because the rules of admission have changed.
func (f *Cause) isAboutAccess() bool {
	return f != &ServiceRemoved && f != &ServiceTypeChanged && f != &notContinued
}

// requestCut is the Cause of a request that no snapshot can hold, and that has not finished in time. It has no close code.
var requestCut = Cause{Reason: "requests that took too long"}

// snapshot describes a conversation for the new process, or says why that cannot continue it. The reload and its dry run
// both decide by it. Both results are nil if there is nothing to continue: the conversation is over, or it is a request
// that the new process serves from its beginning.
func SnapshotSession(w *session.Worker, c session.Session, p *accept.Passage) (*session.Kept, *Cause) {
	streams := len(p.Streams)
	p.Refused = ""
	k, ok := w.Keep(c, p)
	if ok && k != nil && k.What != nil {
		if k.Carrier == session.Requests { // upgraded or not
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

// serviceRemoved is why conversations end whose service is not in the configuration any more.
const serviceRemoved = "service removed"
