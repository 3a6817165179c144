package gateway

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestAccessLogNamesAClientThatHasResetItsConnection(t *testing.T) {
	t.Parallel()
	at := localAddr(t)
	var book testkit.Log
	g, err := New(load(t, serviceXML("site", "http.proxy", "http://"+at+"/", namedSite(t, "begun", nil))), Options{Access: logs.NewAccessLog(&book, true)})
	if err == nil {
		err = g.Start(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	defer stopGateway(t, g)
	c, err := net.Dial("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	_, _ = fmt.Fprintf(c, "GET /slow HTTP/1.1\r\nHost: %s\r\n\r\n", at)
	if _, err := c.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	_ = c.(*net.TCPConn).SetLinger(0)
	_ = c.Close()
	eventually(t, "the request is logged", func() bool { return strings.Contains(book.String(), "/slow") })
	if want := fmt.Sprintf("%q:%q", "client", c.LocalAddr()); !strings.Contains(book.String(), want) {
		t.Errorf("no %s in %s", want, &book)
	}
}

func TestAccessLogNamesEachClientOnAProxysConnection(t *testing.T) {
	t.Parallel()
	at := localAddr(t)
	var book testkit.Log
	const trusts = "<accept-options><kz:trusted.proxies>127.0.0.1</kz:trusted.proxies></accept-options>"
	g, err := New(load(t, serviceXML("site", "http.proxy", "http://"+at+"/", namedSite(t, "page", nil)+trusts)), Options{Access: logs.NewAccessLog(&book, false)})
	if err == nil {
		err = g.Start(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	defer stopGateway(t, g)
	c, err := net.Dial("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	for _, client := range []string{"192.0.2.1", "192.0.2.2"} {
		_, _ = fmt.Fprintf(c, "GET / HTTP/1.1\r\nHost: %s\r\nX-Forwarded-For: %s\r\n\r\n", at, client)
		eventually(t, client+" is logged", func() bool { return strings.Contains(book.String(), "client="+client+":") })
	}
}
