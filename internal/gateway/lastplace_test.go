package gateway

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A connection counts from its first request on, so the member may advertise that it is full before it has answered the
// handshake of its last client. Here an earlier, refused handshake on the same connection holds that moment open.
func TestClientThatFillsTheMemberIsServed(t *testing.T) {
	t.Parallel()
	ip, port := freeport.Loopback("127.0.66.9"), freeport.New(t)
	addr, front := hostPort(ip, port), hostPort("balancer.example.com", port)
	g := startWith(t, new(testkit.Log), "<kz:gateway><kz:maximum.connections>3</kz:maximum.connections></kz:gateway>"+balanced(ip, port, "echo"))
	for range 2 {
		mustEcho(t, ip, "ws://"+addr+"/echo")
	}
	last := testkit.Must(net.Dial("tcp", addr))
	defer last.Close()
	last.SetDeadline(time.Now().Add(testkit.Patience))
	responses := bufio.NewReader(last)
	request := func(lines ...string) *http.Response {
		t.Helper()
		fmt.Fprintf(last, "GET /echo HTTP/1.1\r\n%s\r\n\r\n", strings.Join(with(lines, "Host: "+front), "\r\n"))
		r, err := http.ReadResponse(responses, nil)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	io.Copy(io.Discard, request(with(upgradeHeaders, "Origin: http://elsewhere.example.com")...).Body)
	eventually(t, "the member advertises that it is full", g.members.Own.Full.Load)

	if r := request(upgradeHeaders...); r.StatusCode != http.StatusSwitchingProtocols {
		t.Errorf("the third client of three got %s, want 101", r.Status)
	}
	if r := get(t, addr, "/echo", front, upgradeHeaders...); r.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("the fourth client of three got %s, want 503", r.Status)
	}
}
