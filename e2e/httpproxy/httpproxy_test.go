//go:build linux

package httpproxy

import (
	"bufio"
	"cmp"
	"errors"
	"flag"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A passage is what one kind of client says to one kind of server, and what that answers. TestPassed
// plays it without http.proxy and through it, and compares what arrives at both ends.
//
// Lines end with CRLF on the wire. `Content-Length: *` is the length of all that follows the head, and a
// head alone needs no empty line behind it. The server answers a request when it is complete, but 1xx at once.
// An empty answer is an ordinary 200. These words are not sent:
//
//	{seen}    goes on when the other end has all that came before
//	{answer}  the client goes on when it is told to, as with Expect: 100-continue
//	{end}     sends no more: a half-closed connection
type passage struct{ name, request, answer string }

// passed are all exchanges, by the kind of client or of answer.
var passed = map[string][]passage{
	"browsers":    browserPassages,
	"command":     commandPassages,
	"apps":        appPassages,
	"storage":     storagePassages,
	"answers":     answerPassages,
	"connections": connectionPassages,
}

// oneHop are the lines that each connection has of its own (RFC 9110 §7.6.1): they are not compared. How a body is
// framed is compared by itself, with one difference: a body that ends with the connection may come in chunks.
var oneHop = []string{"connection", "keep-alive", "proxy-connection", "te", "transfer-encoding", "http2-settings"}

// added are lines that a proxy may write where the other end wrote none.
var added = map[string]string{
	"via":    "names the proxy, behind those before it (RFC 9110 §7.6.3)",
	"date":   "an answer must have it (RFC 9110 §6.6.1)",
	"server": "all answers of a gateway have it",
}

// different are passages that end in another way, as they do with nginx.
var different = map[string]string{
	"connections/an upload that is cut": "is no request, and nobody is asked to answer it (RFC 9112 §8)",
}

// nginxInstead compares what nginx makes of the exchanges. Where it changes the same, people are used to it.
var nginxInstead = flag.Bool("nginx", false, "have TestPassed look at nginx, not at http.proxy")

// TestPassed shows that http.proxy changes nothing on the way but what is oneHop and added.
func TestPassed(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	s := new(recorder)
	s.Server = harness.NewServer(t, r.Members[0].IP, s.serve)
	middle := r.Members[0].Addr()
	if *nginxInstead {
		startNginx(t, r.Dir, middle, s.Addr)
	} else {
		r.Run(0, "<service><name>site</name><accept>http://www.example.com/</accept>"+harness.Elements("connect", "http://"+s.Addr+"/", "type", "http.proxy")+
			harness.Options("http.bind", middle)+"<connect-options>"+harness.Elements("kz:connect.host", "public")+"</connect-options></service>")
	}
	for _, kind := range slices.Sorted(maps.Keys(passed)) {
		for _, e := range passed[kind] {
			t.Run(kind+"/"+e.name, func(t *testing.T) {
				direct := s.play(t, e, s.Addr, 0)
				through := s.play(t, e, middle, len(direct.server))
				for _, m := range append(direct.server, direct.client...) {
					if m.cut != "" && !strings.Contains(e.request+e.answer, "{end}") {
						t.Fatalf("the length of a body or of a chunk is wrong in this entry: %s, %.200q", m.first, m.body)
					}
				}
				all := append(differences("the server", direct.server, through.server), differences("the client", direct.client, through.client)...)
				if direct.kept != through.kept && (direct.kept == "kept" || direct.server[len(direct.server)-1].last()) {
					all = append(all, "the client's connection is "+through.kept)
				}
				switch why := different[kind+"/"+e.name]; {
				case why == "" && len(all) > 0:
					t.Error(strings.Join(all, "\n"))
				case why != "" && len(all) == 0:
					t.Errorf("there is no difference any more: %s", why)
				}
			})
		}
	}
}

func startNginx(t *testing.T, dir, addr, backEnd string) {
	text := "daemon off; pid nginx.pid; error_log stderr; events {} http { access_log off; server { listen " + addr + "; location / { proxy_pass http://" + backEnd +
		"; proxy_http_version 1.1; proxy_pass_header Server; proxy_pass_header Date; proxy_set_header Host $http_host; proxy_set_header Connection $http_connection; proxy_set_header Upgrade $http_upgrade; proxy_buffering off; proxy_request_buffering off; } } }"
	if err := os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	harness.Start(t, dir, "nginx", nil, harness.Installed(t, "nginx", "nginx"), "-p", dir, "-c", "nginx.conf")
	harness.Eventually(t, harness.Patience, func() bool { c, err := net.Dial("tcp4", addr); return err == nil && c.Close() == nil }, "nginx does not listen")
}

// A recorder is the server of one passage after another.
type recorder struct {
	*harness.Server

	mu      sync.Mutex // guards what follows, that of the passage at hand
	answers []string
	got     []message
	heard   *tape // what the server was told
	seen    *tape // what the client was told
	busy    int   // requests
}

// A tape is what came over a connection, or several.
type tape struct {
	mu   sync.Mutex
	text strings.Builder
}

func (t *tape) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.Write(b)
}

// waits until what has come fulfils a condition.
func (t *tape) waits(cond func(text string) bool) bool {
	return harness.Holds(tooLong, func() bool {
		t.mu.Lock()
		defer t.mu.Unlock()
		return cond(t.text.String())
	})
}

const (
	tooLong = 20 * time.Second
	usual   = "HTTP/1.1 200 OK\nDate: Thu, 24 Dec 2026 08:00:00 GMT\nServer: back/1.0\nContent-Type: text/plain\nContent-Length: *\n\nhello"
	again   = "GET /again HTTP/1.1\r\nHost: www.example.com\r\n\r\n"
)

var (
	pauses    = regexp.MustCompile(`\{(seen|answer|end)\}`)
	ownLength = regexp.MustCompile(`(?i)(\ncontent-length: )\*`)
)

// spoken is what is sent of a text.
func spoken(text string) string { return pauses.ReplaceAllString(text, "") }

// wire is a text as it is sent, with its pauses.
func wire(text string) string {
	head, body, ok := strings.Cut(text, "\n\n")
	if !ok {
		head = strings.TrimRight(head, "\n")
	}
	body = strings.ReplaceAll(body, "\n", "\r\n")
	head = ownLength.ReplaceAllString(head, "${1}"+harness.Itoa(len(spoken(body))))
	return strings.ReplaceAll(head, "\n", "\r\n") + "\r\n\r\n" + body
}

// arrived is what came of a passage.
type arrived struct {
	server, client []message
	kept           string // what became of the client's connection; "" when there was no way to tell
}

// begin prepares the answers of a passage, and what notes how far it has come.
func (s *recorder) begin(e passage) (heard, seen *tape) {
	heard, seen = new(tape), new(tape)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answers, s.got, s.heard, s.seen = strings.Split(cmp.Or(e.answer, usual), "{next}\n"), nil, heard, seen
	return heard, seen
}

// play has a client say its part at an address, and waits until as many requests have reached the server as usual.
func (s *recorder) play(t *testing.T, e passage, addr string, requests int) arrived {
	t.Helper()
	heard, seen := s.begin(e)
	c, err := net.Dial("tcp4", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetReadDeadline(time.Now().Add(tooLong))
	request := wire(e.request)
	go say(c, request, heard, seen)
	a := arrived{client: hear(c, seen, spoken(request))}
	if len(a.client) == 0 {
		t.Fatalf("this is no request: %.300q", request)
	}
	if last := a.client[len(a.client)-1]; last.framing != untilClose && !strings.Contains(request, "{end}") {
		a.kept = "closed"
		_, _ = io.WriteString(c, again)
		if _, err := readHead(bufio.NewReader(c)); err == nil {
			a.kept = "kept"
		}
	}
	c.Close()
	harness.Holds(tooLong, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.busy == 0 && len(s.got) >= requests
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	a.server = s.got
	return a
}

// hear reads the answers to all requests.
func hear(c net.Conn, seen *tape, requests string) (answers []message) {
	r := bufio.NewReader(io.TeeReader(c, seen))
	for asked := bufio.NewReader(strings.NewReader(requests)); ; {
		q, err := readMessage(asked, "")
		if q.first == "" && err != nil {
			return answers
		}
		for interim := true; interim; interim = answers[len(answers)-1].interim() {
			a, err := readMessage(r, q.method())
			if answers = append(answers, a); err != nil {
				answers[len(answers)-1].cut = reason(err)
				return answers
			}
		}
	}
}

// reason is an error without addresses.
func reason(err error) string {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return "nothing more came"
	}
	return "connection closed"
}

// say writes a text with its pauses. Heard is what the other end has, seen what has come from there.
func say(c net.Conn, text string, heard, seen *tape) {
	for {
		at := pauses.FindStringIndex(text)
		if at == nil {
			_, _ = io.WriteString(c, text)
			return
		}
		part, pause := text[:at[0]], text[at[0]:at[1]]
		_, _ = io.WriteString(c, part)
		text = text[at[1]:]
		switch pause {
		case "{seen}":
			lines := strings.Split(strings.TrimSpace(part), "\r\n") // chunks may be cut in another way
			if !heard.waits(func(text string) bool { return strings.Contains(text, lines[len(lines)-1]) }) {
				_ = c.Close()
				return
			}
		case "{answer}":
			goOn := false
			seen.waits(func(text string) bool {
				goOn = strings.HasPrefix(text, "HTTP/1.1 100 ")
				return strings.Contains(text, "\r\n\r\n")
			})
			if !goOn {
				return
			}
		case "{end}":
			_ = c.(*net.TCPConn).CloseWrite()
			return
		}
	}
}

// Write notes what comes over any connection from clients or a proxy.
func (s *recorder) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.heard.Write(b)
}

// serve answers the requests of a connection.
func (s *recorder) serve(c net.Conn) {
	defer c.Close()
	r := bufio.NewReader(io.TeeReader(c, s))
	for {
		m, err := readHead(r)
		if err != nil {
			return
		}
		isProbe := m.value("User-Agent") == "kzfast" // follows a case in which the server failed
		if isProbe || strings.Contains(m.first, " /again ") {
			_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
			continue
		}
		if !s.answer(c, r, m) {
			return
		}
	}
}

// answer gives the next answer to a request and reports whether the connection goes on.
func (s *recorder) answer(c net.Conn, r *bufio.Reader, m message) bool {
	s.mu.Lock()
	s.busy++
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.busy--
	}()
	heard, seen, answer := s.heard, s.seen, "HTTP/1.1 500 Asked Too Often\nContent-Length: 0\n\n"
	if len(s.answers) > 0 {
		answer, s.answers = s.answers[0], s.answers[1:]
	}
	s.mu.Unlock()
	for strings.HasPrefix(answer, "HTTP/1.1 10") && !strings.HasPrefix(answer, "HTTP/1.1 101") {
		var interim string
		interim, answer, _ = strings.Cut(answer, "\n\n")
		_, _ = io.WriteString(c, wire(interim))
	}
	refused := m.value("Expect") != "" && strings.HasPrefix(answer, "HTTP/1.1 4")
	if !refused {
		if err := m.readBody(r, ""); err != nil {
			m.cut = reason(err)
		}
	}
	s.mu.Lock()
	s.got = append(s.got, m)
	s.mu.Unlock()
	answer = wire(answer)
	say(c, answer, seen, heard)
	a, _ := readMessage(bufio.NewReader(strings.NewReader(spoken(answer))), m.method())
	return !refused && a.framing != untilClose && !strings.Contains(answer, "{end}") && !m.last() && !a.last()
}
