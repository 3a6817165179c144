//go:build linux

package httpproxy

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net/textproto"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestPassedOverHTTP2 plays what TestPassed does, as far as HTTP/2 can say it, and compares what arrives
// with that of the same exchange over HTTP/1.1 without a proxy.
func TestPassedOverHTTP2(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	s := new(recorder)
	s.Server = harness.NewServer(t, r.Members[0].IP, s.serve)
	store, _ := harness.MakeCertificate(t, "www.example.com")
	r.Run(0, "<service><name>site</name><accept>https://www.example.com/</accept>"+harness.Elements("connect", "http://"+s.Addr+"/", "type", "http.proxy")+
		harness.Options("https.bind", r.Members[0].Addr())+"<connect-options>"+harness.Elements("kz:connect.host", "public")+"</connect-options></service>"+
		"<security><keystore><file>"+store+"</file></keystore></security>")
	played := 0
	for _, kind := range slices.Sorted(maps.Keys(passed)) {
		for _, e := range passed[kind] {
			request, ok := inHTTP2(e)
			if !ok || different[kind+"/"+e.name] != "" {
				continue
			}
			played++
			t.Run(kind+"/"+e.name, func(t *testing.T) {
				direct := s.play(t, e, s.Addr, 0)
				through := s.playHTTP2(t, e, request, r.Members[0].Addr())
				all := append(differences("the server", simply(direct.server), simply(through.server)), differences("the client", simply(direct.client), simply(through.client))...)
				if len(all) > 0 {
					t.Error(strings.Join(all, "\n"))
				}
			})
		}
	}
	if played < 150 {
		t.Errorf("only %d exchanges can be said in HTTP/2", played)
	}
}

// inHTTP2 returns the request of an exchange, if it is one that HTTP/2 has words for.
func inHTTP2(e passage) (message, bool) {
	if pauses.MatchString(e.request) || strings.Contains(e.answer, "{next}") {
		return message{}, false
	}
	r := bufio.NewReader(strings.NewReader(wire(e.request)))
	m, err := readMessage(r, "")
	_, more := r.ReadByte()
	method, rest, _ := strings.Cut(m.first, " ")
	target, version, _ := strings.Cut(rest, " ")
	fits := err == nil && more == io.EOF && version == "HTTP/1.1" && method != "CONNECT" && strings.HasPrefix(target, "/") &&
		m.value("Upgrade") == "" && len(m.body) < 1<<16 && m.value("Host") == "www.example.com" && !strings.HasPrefix(wire(e.request), "\r\n")
	return m, fits
}

// simply leaves out what HTTP/2 does not have: capitals in names, reasons, chunks, an order of header lines of
// different names, several lines with cookies. No content is content of no length.
func simply(list []message) []message {
	list = slices.Clone(list)
	for i := range list {
		m := &list[i]
		if status, ok := m.status(); ok {
			m.first = fmt.Sprint("HTTP/1.1 ", status)
		}
		if m.cut != "" {
			m.cut = "the rest is missing"
		}
		m.framing, m.lines, m.trailers = "", inSmall(m.lines), inSmall(m.trailers)
		if cookies := m.value("cookie"); cookies != "" {
			m.lines = slices.DeleteFunc(m.lines, func(l string) bool {
				again := nameOf(l) == "cookie" && !strings.HasSuffix(l, cookies)
				if again {
					cookies += ";" + strings.TrimPrefix(l, "cookie:")
				}
				return again || nameOf(l) == "cookie"
			})
			m.lines = append(m.lines, "cookie: "+cookies)
		}
		if m.body == "" {
			m.lines = slices.DeleteFunc(m.lines, func(l string) bool { return l == "content-length: 0" })
		}
		slices.SortStableFunc(m.lines, func(a, b string) int { return strings.Compare(nameOf(a), nameOf(b)) })
	}
	return list
}

func inSmall(lines []string) (small []string) {
	for _, l := range lines {
		_, value, _ := strings.Cut(l, ":")
		small = append(small, nameOf(l)+":"+value)
	}
	return small
}

// playHTTP2 is play for a client over HTTP/2.
func (s *recorder) playHTTP2(t *testing.T, e passage, request message, addr string) (a arrived) {
	t.Helper()
	_, seen := s.begin(e)
	c, err := tls.Dial("tcp4", addr, &tls.Config{InsecureSkipVerify: true, ServerName: "www.example.com", NextProtos: []string{"h2"}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(tooLong))
	_, _ = io.WriteString(c, http2.ClientPreface)
	f := http2.NewFramer(c, c)
	f.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	_ = f.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 30})
	_ = f.WriteWindowUpdate(0, 1<<30)
	method, target, _ := strings.Cut(strings.TrimSuffix(request.first, " HTTP/1.1"), " ")
	fields := []string{":method: " + method, ":scheme: https", ":path: " + target, ":authority: www.example.com"}
	for _, l := range request.lines {
		if name := nameOf(l); name != "host" && name != "te" && !slices.Contains(oneHop, name) {
			fields = append(fields, l)
		}
	}
	bare := request.body == "" && request.trailers == nil
	writeFields(f, fields, bare)
	if !bare {
		for body := request.body; body != ""; {
			n := min(len(body), 10_000)
			_ = f.WriteData(1, len(body) == n && request.trailers == nil, []byte(body[:n]))
			body = body[n:]
		}
		if request.trailers != nil {
			writeFields(f, request.trailers, true)
		}
	}
	a.client = hearHTTP2(f, seen)
	harness.Holds(time.Second, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.busy == 0 && len(s.got) > 0
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	a.server = s.got
	return a
}

// writeFields writes header lines, whose names may begin with a colon.
func writeFields(f *http2.Framer, lines []string, end bool) {
	var block strings.Builder
	e := hpack.NewEncoder(&block)
	for _, l := range lines {
		at := strings.Index(l[1:], ":") + 1
		_ = e.WriteField(hpack.HeaderField{Name: strings.ToLower(l[:at]), Value: strings.TrimSpace(l[at+1:])})
	}
	_ = f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: []byte(block.String()), EndStream: end, EndHeaders: true})
}

// hearHTTP2 reads the answer in stream 1, and what comes before it. It notes what has come in seen, as HTTP/1.1 writes it.
func hearHTTP2(f *http2.Framer, seen *tape) (answers []message) {
	last := func() *message {
		if len(answers) == 0 {
			answers = append(answers, message{})
		}
		return &answers[len(answers)-1]
	}
	for {
		frame, err := f.ReadFrame()
		if err != nil {
			last().cut = reason(err)
			return answers
		}
		end := false
		switch frame := frame.(type) {
		case *http2.MetaHeadersFrame:
			var lines []string
			for _, h := range frame.RegularFields() {
				lines = append(lines, h.Name+": "+h.Value)
				_, _ = fmt.Fprintf(seen, "%s: %s\r\n", textproto.CanonicalMIMEHeaderKey(h.Name), h.Value)
			}
			if status := frame.PseudoValue("status"); status != "" {
				answers = append(answers, message{first: "HTTP/1.1 " + status, lines: lines})
			} else {
				last().trailers = lines
			}
			end = frame.StreamEnded()
		case *http2.DataFrame:
			last().body += string(frame.Data())
			_, _ = seen.Write(frame.Data())
			end = frame.StreamEnded()
		case *http2.RSTStreamFrame:
			last().cut = frame.ErrCode.String()
			return answers
		}
		if end {
			return answers
		}
	}
}
