package gateway

import (
	"io"
	"net"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/wsproto"
)

// Subscribers get the lines of a backend one by one, wherever its writes end.
func TestBroadcastOfLines(t *testing.T) {
	t.Parallel()
	at := freeport.At(t, freeport.Loopback("127.0.0.158"))
	l, err := net.Listen("tcp", freeport.At(t, freeport.Loopback("127.0.0.158")))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	start(t, "<service><name>feed</name><accept>ws://"+at+"/feed</accept><connect>tcp://"+l.Addr().String()+"</connect><type>broadcast</type>"+
		`<properties><kz:message.end>\n</kz:message.end></properties></service>`)
	feed, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer feed.Close()
	c, err := client.Dial(t.Context(), "ws://"+at+"/feed", client.Options{AnswerTimeout: patience, HandshakeTimeout: patience})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(wsproto.CodeNormal, "")
	for _, text := range []string{"1\n2\n3", ",5\n4"} {
		if _, err := io.WriteString(feed, text); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []string{"1\n", "2\n", "3,5\n"} {
		if m, err := c.Read(t.Context()); err != nil || string(m.Data) != want {
			t.Errorf("%sa client hears %q, %v; want %q", integrity.MarkRead(err), m.Data, err, want)
		}
	}
}
