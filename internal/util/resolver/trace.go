package resolver

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"

	"golang.org/x/net/dns/dnsmessage"
)

// A trace records the outcome of each query of one lookup. Go's resolver sends a query for each search domain and
// address family, but reports only one of their errors: a SERVFAIL for app.svc.example followed by an NXDOMAIN for app
// is "no such host". Its StrictErrors misses REFUSED, and fails a lookup for a search domain that never had the name.
//
// The trace stays empty if /etc/hosts or the C library answers.
type trace struct {
	mu       sync.Mutex
	outcomes map[question]outcome
}

// A question is a fully qualified name with a record type.
type question struct {
	name string
	kind dnsmessage.Type
}

// An outcome is the best response that any name server has given to a question.
type outcome uint8

const (
	notAsked outcome = iota
	failed           // no response, an error code or a malformed response
	denied           // there is no such name, or no such record
	answered
)

// resolver returns a resolver that reports its queries to t.
func (t *trace) resolver() *net.Resolver {
	dial := net.DefaultResolver.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	return &net.Resolver{PreferGo: net.DefaultResolver.PreferGo, Dial: func(ctx context.Context, network, server string) (net.Conn, error) {
		c, err := dial(ctx, network, server)
		if err != nil {
			return nil, err
		}
		if udp, ok := c.(*net.UDPConn); ok {
			return tracedUDP{udp, t}, nil
		}
		return &tracedTCP{Conn: c, trace: t}, nil
	}}
}

// record records a DNS query or response. A query counts as failed until its response arrives.
func (t *trace) record(message []byte) {
	var p dnsmessage.Parser
	header, err := p.Start(message)
	if err != nil {
		return
	}
	asked, err := p.AllQuestions()
	if err != nil || len(asked) != 1 {
		return
	}
	q := question{strings.ToLower(asked[0].Name.String()), asked[0].Type}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.outcomes == nil {
		t.outcomes = make(map[question]outcome)
	}
	t.outcomes[q] = max(t.outcomes[q], outcomeOf(header, &p, q.kind))
}

// outcomeOf classifies a DNS message. p must be positioned at its answer section.
func outcomeOf(h dnsmessage.Header, p *dnsmessage.Parser, kind dnsmessage.Type) outcome {
	answers, err := p.AllAnswers()
	switch {
	case !h.Response || err != nil:
	case h.RCode == dnsmessage.RCodeNameError:
		return denied
	case h.RCode != dnsmessage.RCodeSuccess:
	case slices.ContainsFunc(answers, func(r dnsmessage.Resource) bool { return r.Header.Type == kind }):
		return answered
	// An empty response proves that the record is absent only if it is neither truncated nor a referral to other
	// servers.
	case !h.Truncated && (h.Authoritative || h.RecursionAvailable):
		return denied
	}
	return failed
}

// correctError corrects err, the result of looking up host, so that "no such host" is reported only if the name is
// really gone. sources are the questions that gave the previous answer, and only their outcome decides that. Without
// sources, every question must have been denied.
func (t *trace) correctError(host string, err error, sources []question) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	knowsSource := slices.ContainsFunc(sources, func(q question) bool { return t.outcomes[q] != notAsked })
	for q, o := range t.outcomes {
		matters := slices.Contains(sources, q) || !knowsSource && err != nil
		if o != failed || !matters || t.hasAnswer(q.name) {
			continue
		}
		if err != nil && !isNotFound(err) {
			return err
		}
		// Fail rather than use an answer from a later search domain, which would name a different server.
		return &net.DNSError{Name: host, Err: "the name servers failed to look up " + q.name, IsTemporary: true}
	}
	if err != nil && knowsSource && !slices.ContainsFunc(sources, func(q question) bool { return t.hasAnswer(q.name) }) {
		return notFound(host)
	}
	return err
}

func (t *trace) hasAnswer(name string) bool {
	return t.outcomes[question{name, dnsmessage.TypeA}] == answered || t.outcomes[question{name, dnsmessage.TypeAAAA}] == answered
}

// sources returns the questions that were answered, and those of previous that have failed.
func (t *trace) sources(previous []question) (list []question) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for q, o := range t.outcomes {
		if o == answered || o == failed && slices.Contains(previous, q) {
			list = append(list, q)
		}
	}
	return list
}

func notFound(host string) error {
	return &net.DNSError{Name: host, Err: "no such host", IsNotFound: true}
}

func isNotFound(err error) bool {
	dns, ok := errors.AsType[*net.DNSError](err)
	return ok && dns.IsNotFound
}

// A tracedUDP records the DNS messages on a UDP socket. It must remain a [net.PacketConn], because Go's resolver
// chooses the framing by that interface.
type tracedUDP struct {
	*net.UDPConn
	trace *trace
}

func (c tracedUDP) Write(p []byte) (int, error) {
	c.trace.record(p)
	return c.UDPConn.Write(p)
}

func (c tracedUDP) Read(p []byte) (int, error) {
	n, err := c.UDPConn.Read(p)
	c.trace.record(p[:n])
	return n, err
}

// A tracedTCP records one DNS query and its response, each with a length prefix (RFC 1035 §4.2.2).
type tracedTCP struct {
	net.Conn
	trace    *trace
	response []byte
}

func (c *tracedTCP) Write(p []byte) (int, error) {
	c.trace.record(withoutLength(p))
	return c.Conn.Write(p)
}

func (c *tracedTCP) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.response = append(c.response, p[:n]...)
	c.trace.record(withoutLength(c.response))
	return n, err
}

func withoutLength(p []byte) []byte { return p[min(2, len(p)):] }
