//go:build linux

package reload

import (
	"encoding/base64"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// What has changed for clients is applied by a reload: whoever may still come stays, others are
// told that they may not, or to come back where only a new handshake can tell. Options hold from
// the next message on.
func TestReloadAppliesRules(t *testing.T) { harness.BothWays(t, testReloadAppliesRules) }

func testReloadAppliesRules(t *testing.T) {
	r := harness.NewRig(t, 1)
	r.WriteUsers()
	origins := func(list ...string) (xml string) {
		for _, o := range list {
			xml += "<cross-site-constraint><allow-origin>" + o + "</allow-origin></cross-site-constraint>"
		}
		return xml
	}
	valid := "<realm-name>demo</realm-name><authorization-constraint><require-valid-user/></authorization-constraint>"
	before := harness.Svc("gone", "echo", "ws", "/gone", "", "") +
		harness.Svc("same", "echo", "ws", "/same", "", valid+origins("http://a.example.com")) +
		harness.Svc("opened", "echo", "ws", "/opened", "", valid) +
		harness.Svc("locked", "echo", "ws", "/locked", "", "") +
		harness.Svc("pages", "echo", "ws", "/pages", "", origins("http://a.example.com", "http://b.example.com")) +
		harness.Svc("people", "echo", "ws", "/people", "", valid) +
		harness.Svc("roles", "echo", "ws", "/roles", "", valid) +
		harness.Svc("options", "echo", "ws", "/options", "", harness.Options("ws.maximum.message.size", "10k", "kz:ws.compression", "enabled", "tcp.maximum.outbound.rate", "1MB/s"))
	after := harness.Svc("same", "echo", "ws", "/same", "", valid+origins("http://a.example.com")) +
		harness.Svc("opened", "echo", "ws", "/opened", "", "") +
		harness.Svc("locked", "echo", "ws", "/locked", "", valid) +
		harness.Svc("pages", "echo", "ws", "/pages", "", origins("http://b.example.com")) +
		harness.Svc("people", "echo", "ws", "/people", "", valid) +
		harness.Svc("roles", "echo", "ws", "/roles", "", harness.Protected) +
		harness.Svc("options", "echo", "ws", "/options", "", harness.Options("ws.maximum.message.size", "1k", "ws.inactivity.timeout", "20s")) // longer than a reload on a busy machine
	m := r.Run(0, before+harness.Realm("Basic"))

	user := func(name, password string) string {
		return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(name+":"+password))
	}
	joe, ann := user("joe", "welcome"), user("ann", "secret")
	clients := []struct {
		path  string
		lines []string
		code  int // with which the client is closed; 0: it stays
		conn  *harness.WSConn
	}{
		{path: "/gone", code: 1001},
		{path: "/same", lines: []string{joe, "Origin: http://a.example.com"}},
		{path: "/opened", lines: []string{ann}},
		{path: "/locked", code: 1012},
		{path: "/pages", lines: []string{"Origin: http://a.example.com"}, code: 1008},
		{path: "/pages", lines: []string{"Origin: http://b.example.com"}},
		{path: "/pages"},
		{path: "/people", lines: []string{joe}},
		{path: "/people", lines: []string{ann}, code: 1008},
		{path: "/roles", lines: []string{joe}},
		{path: "/options"},
		{path: "/options", lines: []string{"Sec-WebSocket-Extensions: permessage-deflate"}},
	}
	for i := range clients {
		c := &clients[i]
		conn, answer, err := harness.Knock(harness.Plain, m.Addr(), "ws://"+m.Addr()+c.path, c.lines...)
		if err != nil || answer.Status != 101 {
			t.Fatalf("%s %q: %v, %v", c.path, c.lines, answer, err)
		}
		t.Cleanup(func() { conn.Close() })
		_ = conn.SetDeadline(time.Time{})
		c.conn = conn
	}

	rewrite := func(file string, pairs ...string) {
		t.Helper()
		file = filepath.Join(r.Dir, file)
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		text := strings.NewReplacer(pairs...).Replace(string(b))
		if text == string(b) {
			t.Fatalf("nothing of %q in %s", pairs, b)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	at := strings.NewReplacer("{ip}", m.IP, "{port}", harness.Itoa(r.Port))
	rewrite(m.Name+".xml", at.Replace(before), at.Replace(after))
	rewrite("jaas-config.xml", "<user><name>ann</name><password>secret</password></user>", "")
	foreseen, err := exec.Command(harness.Kzfast(t), "reload", "--dry-run", "--config", filepath.Join(r.Dir, m.Name+".xml")).CombinedOutput()
	if err != nil {
		t.Errorf("dry run: %v\n%s", err, foreseen)
	}
	for _, reason := range []string{"service removed", "origin not allowed any more", "user not admitted any more", "login needed"} {
		if !strings.Contains(string(foreseen), reason) {
			t.Errorf("a dry run does not foresee %q:\n%s", reason, foreseen)
		}
	}
	m.Reload()

	text := strings.Repeat("a text that is worth compressing ", 10)
	for _, c := range clients {
		if c.code == 0 {
			if err := c.conn.Echo(text); err != nil {
				t.Errorf("%s %q: %v", c.path, c.lines, err)
			}
			continue
		}
		_ = c.conn.SetReadDeadline(time.Now().Add(harness.Patience))
		var end *harness.Closed
		if _, err := c.conn.Next(); !errors.As(err, &end) || end.Code != c.code {
			t.Errorf("%s %q: %v, want close code %d", c.path, c.lines, err, c.code)
		}
	}

	limited := clients[len(clients)-2].conn
	_ = limited.SetReadDeadline(time.Now().Add(harness.Patience))
	if op, _, err := limited.ReadFrame(); op != harness.OpPing {
		t.Errorf("frame %d, %v; want a ping of the new inactivity timeout", op, err)
	}
	if err := limited.Send(harness.OpText, make([]byte, 2000)); err != nil {
		t.Fatal(err)
	}
	var end *harness.Closed
	if _, err := limited.Next(); !errors.As(err, &end) || end.Code != 1009 {
		t.Errorf("%v, want close code 1009 for a message above the new limit", err)
	}
}
