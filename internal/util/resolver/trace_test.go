package resolver

import (
	"io"
	"net"
	"strings"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

// exchange has tr see a query over TCP, and a response of the named kind that arrives byte by byte.
func exchange(t *testing.T, tr *trace, q question, response string) {
	name := dnsmessage.MustNewName(q.name)
	m := dnsmessage.Message{Questions: []dnsmessage.Question{{Name: name, Type: q.kind, Class: dnsmessage.ClassINET}}}
	pack := func() []byte {
		p, err := m.Pack()
		if err != nil {
			t.Fatal(err)
		}
		return append([]byte{0, byte(len(p))}, p...)
	}
	query := pack()
	m.Response, m.RecursionAvailable, m.Truncated = true, response != "referral", response == "truncated"
	m.RCode = map[string]dnsmessage.RCode{"NXDOMAIN": dnsmessage.RCodeNameError, "SERVFAIL": dnsmessage.RCodeServerFailure, "REFUSED": dnsmessage.RCodeRefused}[response]
	if response == "address" {
		m.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: name, Class: dnsmessage.ClassINET}, Body: new(dnsmessage.AResource)}}
	}
	reply := pack()
	client, server := net.Pipe()
	go func() {
		_, _ = server.Read(make([]byte, 512))
		for i := 0; i < len(reply) && response != "silence"; i++ {
			_, _ = server.Write(reply[i : i+1])
		}
		_ = server.Close()
	}()
	c := &tracedTCP{Conn: client, trace: tr}
	_, _ = c.Write(query)
	_, _ = io.ReadAll(c)
}

func TestGoneIsToldFromFailingAtEveryStep(t *testing.T) {
	steps := []question{{"app.svc.", dnsmessage.TypeA}, {"app.svc.", dnsmessage.TypeAAAA}, {"app.", dnsmessage.TypeA}}
	results := map[string]error{"gone": notFound("app"), "failing": &net.DNSError{IsTemporary: true}, "found": nil}
	for _, c := range []struct {
		responses string // for each step; a comma separates those of two name servers
		reported  string // by Go's resolver
		known     string // the verdict if the first step gave the previous answer
		unknown   string // and without a previous answer
	}{
		{"NXDOMAIN NXDOMAIN NXDOMAIN", "gone", "gone", "gone"},
		{"empty empty NXDOMAIN", "gone", "gone", "gone"},
		{"silence,NXDOMAIN SERVFAIL,NXDOMAIN NXDOMAIN", "gone", "gone", "gone"},
		{"SERVFAIL SERVFAIL NXDOMAIN", "gone", "failing", "failing"},
		{"REFUSED REFUSED NXDOMAIN", "gone", "failing", "failing"},
		{"referral referral NXDOMAIN", "gone", "failing", "failing"},
		{"silence empty NXDOMAIN", "gone", "failing", "failing"},
		{"truncated,silence empty NXDOMAIN", "gone", "failing", "failing"},
		{"NXDOMAIN silence NXDOMAIN", "gone", "gone", "failing"},
		{"NXDOMAIN NXDOMAIN SERVFAIL", "failing", "gone", "failing"},
		{"SERVFAIL SERVFAIL address", "found", "failing", "found"},
		{"NXDOMAIN NXDOMAIN address", "found", "found", "found"},
		{"address SERVFAIL", "found", "found", "found"},
	} {
		var tr trace
		for i, responses := range strings.Fields(c.responses) {
			for response := range strings.SplitSeq(responses, ",") {
				exchange(t, &tr, steps[i], response)
			}
		}
		for sources, want := range []string{c.unknown, c.known} {
			if err := tr.correctError("app", results[c.reported], steps[:sources]); (err == nil) != (want == "found") || isNotFound(err) != (want == "gone") {
				t.Errorf("%s, with %d sources: got %v, want %s", c.responses, sources, err, want)
			}
		}
	}
}
