//go:build linux

package docs

import (
	"bufio"
	"encoding/hex"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

const protocolPage = "../docs/reference/protocol.md"

// TestProtocolPage plays the exchanges of docs/reference/protocol.md against a member with the
// configuration that the page shows.
func TestProtocolPage(t *testing.T) {
	t.Parallel()
	page := string(harness.ReadFile(t, protocolPage))
	configuration := regexp.MustCompile("(?s)```xml\n(.*?)```").FindStringSubmatch(page)
	exchanges := regexp.MustCompile("(?s)```text\n(.*?)```").FindAllStringSubmatch(page, -1)
	if configuration == nil || len(exchanges) < 8 {
		t.Fatalf("%s: %d exchanges, and a configuration: %v", protocolPage, len(exchanges), configuration != nil)
	}
	f := harness.NewFleet(t, harness.FleetSpec{Members: 2})
	here := strings.NewReplacer("127.0.0.", f.Network+".", ":8081</ws.bind>", ":"+harness.Itoa(f.Port)+"</ws.bind>", ":5942", ":"+harness.Itoa(f.Gossip))
	one := here.Replace(configuration[1])
	two := strings.NewReplacer("member1", "member2", f.Network+".1", f.Network+".2", f.Network+".2", f.Network+".1").Replace(one)
	first := startFile(t, f.Dir, "one", one)
	drained := func() {
		startFile(t, f.Dir, "two", two)
		first.WaitFor("ws://member2.example.com:8081/echo]", 0, harness.Patience)
		harness.Output(t, exec.Command(harness.Kzfast(t), "drain", "--config", filepath.Join(f.Dir, "one.xml")))
	}
	for _, e := range exchanges {
		c, err := harness.Plain(f.Network + ".1:" + harness.Itoa(f.Port))
		if err != nil {
			t.Fatal(err)
		}
		_ = c.SetDeadline(time.Now().Add(harness.Patience))
		x := exchange{t: t, c: c, in: bufio.NewReader(c), lines: strings.Split(strings.TrimSuffix(e[1], "\n"), "\n"), drain: drained}
		x.play()
		c.Close()
	}
}

// startFile starts a member with a configuration and waits until it serves.
func startFile(t *testing.T, dir, name, configuration string) *harness.Process {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name+".xml"), []byte(configuration), 0o600); err != nil {
		t.Fatal(err)
	}
	p := harness.Start(t, dir, name, nil, harness.Kzfast(t), "-config", name+".xml")
	p.WaitFor(harness.Started, 0, harness.Patience)
	return p
}

// An exchange is what client and server say on one connection, a line each.
type exchange struct {
	t     *testing.T
	c     net.Conn
	in    *bufio.Reader
	lines []string
	drain func()
}

func (x *exchange) play() {
	for len(x.lines) > 0 {
		who, what, _ := strings.Cut(x.lines[0], ": ")
		switch {
		case x.lines[0] == "(an operator runs: kzfast drain)":
			x.drain()
		case x.lines[0] == "(the connection ends)":
			if b, err := x.in.ReadByte(); err != io.EOF {
				x.t.Errorf("the connection does not end: %q, %v", b, err)
			}
		case who == "C" && strings.HasPrefix(what, "GET "):
			x.request()
			continue
		case who == "C":
			x.say(string(x.frame(what)))
		case who == "S" && strings.HasPrefix(what, "HTTP/"):
			x.answer()
			continue
		case who == "S" && strings.HasPrefix(what, "<"):
			x.hear([]byte(what))
		case who == "S":
			x.hear(x.frame(what))
		default:
			x.t.Fatalf("%s: who says %q?", protocolPage, x.lines[0])
		}
		x.lines = x.lines[1:]
	}
}

func (x *exchange) say(text string) {
	if _, err := io.WriteString(x.c, text); err != nil {
		x.t.Fatal(err)
	}
}

func (x *exchange) hear(want []byte) {
	got := make([]byte, len(want))
	if n, err := io.ReadFull(x.in, got); err != nil || string(got) != string(want) {
		x.t.Fatalf("the gateway says %q, %v; the page %q", got[:n], err, want)
	}
}

// next takes a line of the head that who says; ok is false behind its last.
func (x *exchange) next(who string) (line string, ok bool) {
	if len(x.lines) == 0 || !strings.HasPrefix(x.lines[0], who) {
		return "", false
	}
	line = strings.TrimPrefix(strings.TrimPrefix(x.lines[0], who), " ")
	x.lines = x.lines[1:]
	return line, line != ""
}

// request sends a head, in which "..." stands for what each handshake has.
func (x *exchange) request() {
	const handshake = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13"
	var b strings.Builder
	for line, ok := x.next("C:"); ok; line, ok = x.next("C:") {
		b.WriteString(strings.Replace(line, "...", handshake, 1) + "\r\n")
	}
	x.say(b.String() + "\r\n")
}

// answer reads a head and compares it with that of the page, in which "..." stands for any
// text of a line, or any lines.
func (x *exchange) answer() {
	want := "^"
	for line, ok := x.next("S:"); ok; line, ok = x.next("S:") {
		if line == "..." {
			want += `([^\r\n]+\r\n)*`
			continue
		}
		want += strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, `[^\r\n]+`) + `\r\n`
	}
	var got strings.Builder
	for !strings.HasSuffix(got.String(), "\r\n\r\n") {
		line, err := x.in.ReadString('\n')
		got.WriteString(line)
		if err != nil {
			x.t.Fatalf("%v behind %q", err, got.String())
		}
	}
	if !regexp.MustCompile(want + `\r\n$`).MatchString(got.String()) {
		x.t.Fatalf("the gateway answers\n%s\nand the page has %s", got.String(), want)
	}
}

// frame reads bytes as the page writes them: 81 05 "hello".
func (x *exchange) frame(line string) (b []byte) {
	for i, part := range strings.Split(line, `"`) {
		if i%2 == 1 {
			b = append(b, part...)
			continue
		}
		bytes, err := hex.DecodeString(strings.ReplaceAll(part, " ", ""))
		if err != nil {
			x.t.Fatalf("%s: %q: %v", protocolPage, line, err)
		}
		b = append(b, bytes...)
	}
	return b
}
