package httpproxy

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
)

// The back end is told who the client is by us alone, however the client tries.
func TestUserHeader(t *testing.T) {
	heads := make(chan string, 1)
	back := rawBackend(t, func(c net.Conn, r *bufio.Reader) {
		head := readHead(r)
		if strings.HasPrefix(head, "POST") {
			head += readHead(r) // the content and its trailer
		}
		heads <- head
		io.WriteString(c, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
	})
	who := new(user)
	h, addr := serveAs(t, back, Options{Request: &headers.Edit{User: "Remote-User", Roles: "Remote-Groups"}}, who)
	h.on(func() { h.via = "us" })
	joe := "Remote-User: joe\r\nRemote-Groups: staff,traders\r\n"
	for _, c := range []struct {
		name, sent string
		user       string
		roles      []string
		want       string
	}{
		{"told", "", "joe", []string{"staff", "traders"}, joe},
		{"claimed", "Remote-User: admin\r\nremote-groups: admin\r\n", "joe", []string{"staff", "traders"}, joe},
		{"claimed in other spellings", "Remote_User: admin\r\nREMOTE.user: admin\r\nRemote~User: admin\r\nremote_groups: admin\r\n", "joe", []string{"staff", "traders"}, joe},
		{"dropped as a hop's", "Connection: Remote-User, Remote-Groups\r\n", "joe", []string{"staff", "traders"}, joe},
		{"claimed by nobody", "Remote-User: admin\r\nRemote_Groups: admin\r\n", "", nil, ""},
		{"a role that looks like two", "", "joe", []string{"x,admin", "staff"}, "Remote-User: joe\r\nRemote-Groups: staff\r\n"},
		{"a role that looks like another", "", "joe", []string{" admin", "staff"}, "Remote-User: joe\r\nRemote-Groups: staff\r\n"},
		{"others", "Remote-Users: 1\r\n", "joe", nil, "Remote-Users: 1\r\nRemote-User: joe\r\n"},
	} {
		h.on(func() { *who = user{c.user, c.roles} })
		conn, r := dial(t, addr)
		_, err := io.WriteString(conn, "GET /a/ HTTP/1.1\r\nHost: g\r\n"+c.sent+"\r\n")
		check(t, err)
		_, head, _ := strings.Cut(next(t, heads), "\r\n")
		_, head, _ = strings.Cut(head, "\r\n")
		if want := c.want + "Via: 1.1 us\r\n\r\n"; head != want {
			t.Errorf("%s: got %q, want %q", c.name, head, want)
		}
		_, err = http.ReadResponse(r, nil)
		check(t, err)
	}

	conn, r := dial(t, addr)
	_, err := io.WriteString(conn, "POST /a/ HTTP/1.1\r\nHost: g\r\nTrailer: Remote-User, X-Sum\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\nRemote_User: admin\r\nRemote-User: admin\r\nX-Sum: 1\r\n\r\n")
	check(t, err)
	if head := next(t, heads); strings.Contains(head, "admin") || !strings.Contains(head, "X-Sum: 1") {
		t.Errorf("trailer: %q", head)
	}
	_, err = http.ReadResponse(r, nil)
	check(t, err)
}
