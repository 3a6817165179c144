//go:build linux

package reverse

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// tellRequest answers with what it was asked: on a page that leads elsewhere, or in the first message of an echo.
func tellRequest(w http.ResponseWriter, r *http.Request) {
	var asked strings.Builder
	content, _ := io.ReadAll(r.Body)
	fmt.Fprintln(&asked, r.Method, r.Host, r.RequestURI, string(content))
	_ = r.Header.WriteSubset(&asked, map[string]bool{"Sec-Websocket-Key": true})
	w.Header().Set("Set-Cookie", "session=1")
	if r.Header.Get("Upgrade") == "" {
		w.Header().Set("Location", fmt.Sprintf("http://%s/inside/next", r.Context().Value(http.LocalAddrContextKey)))
		w.WriteHeader(http.StatusSeeOther)
		_, _ = io.WriteString(w, asked.String())
		return
	}
	c, _, _, err := ws.HTTPUpgrader{Header: w.Header(), Protocol: func(p string) bool { return p == "two" }}.Upgrade(r, w)
	if err != nil {
		return
	}
	defer c.Close()
	for text, op := []byte(asked.String()), ws.OpText; err == nil && wsutil.WriteServerMessage(c, op, text) == nil; {
		text, op, err = wsutil.ReadClientData(c)
	}
}

// Behind a firewall a server is asked, and its clients are answered, exactly as with the one gateway that 'kzfast new'
// writes without it.
func TestNewBehindFirewall(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		behind, front   string
		own, twoMembers bool // a certificate that is named; a cluster
	}{
		{behind: "echo", front: "ws"},
		{behind: "tcp", front: "wss"},
		{behind: "ws", front: "ws"},
		{behind: "ws", front: "wss", own: true},
		{behind: "http", front: "https"},
		{behind: "ws", front: "wss", twoMembers: true},
		{behind: "http", front: "http", twoMembers: true},
	} {
		t.Run(fmt.Sprintf("%s behind %s, own certificate %v, cluster %v", test.behind, test.front, test.own, test.twoMembers), func(t *testing.T) {
			t.Parallel()
			n := &perimeter.Newcomer{T: t, Dir: harness.TestFolder(t), Network: harness.FreeNetwork(t), Port: harness.Itoa(harness.FreePort())}
			public := n.Network + ".1"
			n.Members = []string{public}
			if test.twoMembers { // on one machine, where they share the port of the public address
				n.Members = []string{n.Network + ".11", n.Network + ".12"}
				n.Flags = []string{"--hosts", strings.Join(n.Members, ",")}
			}
			if test.own {
				n.Command("certs", "--make", public)
				n.Flags = append(n.Flags, "--certificate", public+".pem")
			}
			behind := test.behind
			switch test.behind {
			case "tcp":
				behind = "tcp://" + harness.NewServer(t, n.Network+".2", func(c net.Conn) { _, _ = io.Copy(c, c) }).Addr
			case "ws", "http":
				server := httptest.NewServer(http.HandlerFunc(tellRequest))
				defer server.Close()
				behind += "://" + server.Listener.Addr().String() + "/inside/"
			}
			site := strings.Replace(test.front, "ws", "http", 1) + "://" + public + ":" + n.Port
			n.Flags = append(n.Flags, "--behind", behind, "--front", site+"/app/", "--pages", "https://www.example.com")
			uri := site + "/app/"
			if test.behind == "http" || test.behind == "ws" && !test.twoMembers { // a balancer has no paths below it
				uri += "room/7"
			}
			uri += "?a=1&b=%20"
			visit := func() (all string) {
				if strings.HasPrefix(site, "https") {
					n.Trusts(public)
				}
				note := func(seen string, err error) {
					if err != nil {
						t.Fatalf("%v after %q", err, all+seen)
					}
					all += seen
				}
				greeted := test.behind == "ws" || test.behind == "http"
				harness.Eventually(t, harness.Patience, func() bool { // a balancer learns of a tunnel a moment later
					seen, _ := n.Talk(public, uri, site, greeted)
					return strings.HasPrefix(seen, "101 ")
				}, "no client gets in")
				for _, origin := range []string{site, "https://www.example.com", "https://strange.example.com"} {
					note(n.Talk(public, uri, origin, greeted))
				}
				if test.behind == "http" {
					note(n.Fetch(public, uri))
				}
				return all
			}
			n.Run("member.xml")
			want := visit()
			n.Run("outer.xml", "--firewall")
			if got := visit(); got != want {
				t.Errorf("behind the firewall:\n%s\nwithout it:\n%s", got, want)
			}
		})
	}
}
