package front

import (
	"bytes"
	"hash/fnv"
	"net/http"
	"strconv"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/resume"
)

// A request to resume another member's session is relayed to that member's cluster port, which is reachable even if
// its accept URIs are not. That member responds with 410 if it cannot resume the session, and this member then handles
// the failure.

// SessionOwners finds the members that own resumable sessions. It is safe for any goroutine.
type SessionOwners interface {
	// Find returns the state of the member with the given instance ID.
	Find(instance uint64) OwnerState
	// Reach writes into a what is needed to proxy req to the member with the given instance ID. It reports false if
	// that member is not online.
	Reach(instance uint64, req *session.Request, a *Decision) bool
	// DisplaceListener asks the other cluster members to close the disconnected GET stream of the Model Context
	// Protocol session s. If it reports true, it calls done within a few seconds, on any goroutine, with whether a
	// stream was closed.
	DisplaceListener(s resume.MCPSession, done func(hasEnded bool)) bool
}

// An OwnerState says whether the member that holds a resumable session is alive, as far as this member knows.
type OwnerState uint8

// The states of the member that holds a session.
const (
	OwnerGone    OwnerState = iota // The session's member has died, left or restarted, or never existed.
	OwnerUnknown                   // This member has only just started, and may not have heard of the other yet.
	OwnerOnline                    // The session's member is alive, or has been silent for only a few seconds.
)

func (w *Worker) findOwner(id resume.ID) OwnerState {
	switch {
	case w.options.Owners == nil:
		return OwnerGone
	case id.Owner != 0 && id.Owner == w.resumable.Registry().Owner:
		return OwnerOnline
	}
	return w.options.Owners.Find(id.Owner)
}

// An Alias identifies a service across members. It is the hash of the service's name, or of one of its accept or
// balancer URIs. Two routes belong to the same service if they share an alias, even if the members' configurations
// differ. Members exchange aliases, so the hash function must not change.
type Alias uint64

// AliasOf hashes a service's name or URI into the ID by which cluster members recognize the same service.
func AliasOf(name string) Alias {
	h := fnv.New64a()
	_, _ = h.Write([]byte(name)) // Writing to a hash never fails.
	return Alias(h.Sum64())
}

// relayedResumeHeader is the header that tells a session's member where the resuming client has connected. It holds
// "http" or "https" and the route's aliases in hexadecimal, separated by spaces.
const relayedResumeHeader = "Kz-Return"

// admit applies the admission rules to a request that resumes a session. If the request will be relayed, forward
// authentication is left to the session's member, because a server that rotates its cookie accepts a request only
// once. If that member does not have the session, the request is checked here again, in full.
func (r *resumeAttempt) admit(isLocal bool) (then outcome, ok bool) {
	w, req := r.w, r.req
	a, id := req.admission, req.resume.ID
	isUntried := !isLocal && !r.state.ownerRefused && len(a.tried) == 0 && id.Owner != w.resumable.Registry().Owner
	if isUntried && req.route.Balancer == nil && string(req.Method) != http.MethodOptions && w.findOwner(id) == OwnerOnline {
		a.leftToOwner = req.route.ForwardAuth
	}
	then, ok = r.conn.admit(req)
	a.leftToOwner = nil
	return then, ok
}

// relay relays an admitted request to the member that holds the session which it resumes.
func (r *resumeAttempt) relay() (outcome, resume.Result) {
	w, req, id := r.w, r.req, r.req.resume.ID
	if r.state.ownerRefused {
		return answered, resume.OwnerGone
	}
	if len(req.admission.tried) > 0 || id.Owner == w.resumable.Registry().Owner {
		// The session does not exist: the member that should hold it has responded with 410, or is this member.
		return answered, resume.Unknown
	}
	a := &Decision{Method: string(req.Method), Authority: string(req.target.Authority), Path: string(req.target.RawPath)}
	switch state := w.findOwner(id); {
	case state == OwnerGone:
		return answered, resume.OwnerGone
	case state == OwnerUnknown || !w.options.Owners.Reach(id.Owner, &req.Request, a):
		return answered, resume.OwnerSilent
	}
	a.Lines = []byte(relayedResumeHeader + ": http")
	if req.port.Secure {
		a.Lines = append(a.Lines, 's')
	}
	for _, alias := range req.route.Aliases {
		a.Lines = strconv.AppendUint(append(a.Lines, ' '), uint64(alias), 16)
	}
	a.Lines = append(a.Lines, "\r\n"...)
	if o := req.route.Resumption; o != nil && req.purpose != forAck {
		o.Stats.Returns[resume.Relayed].Add(1)
	}
	req.allowAnyOrigin() // The page must be able to read the 503 if the relay fails.
	return w.newRelay().start(r.conn, req, a), resume.Relayed
}

// serveRelayed serves a request at the cluster port, where other members relay the clients that resume this
// member's sessions.
func (r *resumeAttempt) serveRelayed() outcome {
	w, req, head := r.w, r.req, r.req.Head
	req.close, req.private = true, true
	if list, ok := head.Header(DisplaceHeader); ok && head.Count(relayedResumeHeader) == 0 {
		// Only a member's own request may close streams. In a relayed request, DisplaceHeader would come from the
		// client.
		return w.mcpListeners().serveDisplace(list, &w.res)
	}
	req.upgrade = head.IsUpgrade()
	if req.upgrade {
		req.form, req.carrier, req.resume = formHandshake, session.WebSockets, resume.ParseHandshake(head)
	} else {
		req.form, req.resume = formHandler, resume.ParseRequest(head)
		req.detectEventSource()
	}
	req.purpose = resumePurpose(&req.resume)
	loop, isLocal := w.resumable.Registry().Locate(req.resume.ID)
	if !isLocal || !req.resume.Intent.IsResume() {
		return w.res.deny(http.StatusGone)
	}
	if loop != w.Index && w.MoveTo != nil {
		return r.conn.moveTo(loop, req.raw)
	}
	arrival, _ := head.Header(relayedResumeHeader)
	scheme, names, _ := bytes.Cut(arrival, []byte{' '})
	var aliases []Alias
	for name := range bytes.FieldsSeq(names) {
		if alias, err := strconv.ParseUint(string(name), 16, 64); err == nil {
			aliases = append(aliases, Alias(alias))
		}
	}
	req.port = &Port{FromMembers: true, Secure: string(scheme) == "https", Public: relayedOrigin}
	then, result := r.continueSession(aliases)
	if result == resume.Resumed {
		return then
	}
	then = w.res.deny(http.StatusGone)
	if w.resumable.IsLost(&req.resume) {
		w.res.Fields = append(w.res.Fields, resume.LostFields...)
	}
	return then
}

// relayedOrigin implements [Port].Public for the cluster port. The forwarding headers can be trusted, because the
// relaying member has replaced the client's own.
func relayedOrigin(_ session.Transport, _ *Route, r *http1.Request) (host, scheme []byte) {
	host, _ = r.Header(headers.ForwardedHost)
	scheme, _ = r.Header(headers.ForwardedProto)
	return host, scheme
}
