package accept

import (
	"crypto/tls"
	"net"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestPeekHello(t *testing.T) {
	t.Parallel()
	client, server := net.Pipe()
	done := make(chan error)
	go func() { done <- tls.Client(client, &tls.Config{ServerName: "gw.test"}).Handshake() }()
	sent := make([]byte, maxDeferred)
	sent = sent[:testkit.Must(server.Read(sent))]
	server.Close()
	<-done
	for cut := range len(sent) {
		if hello, isPartial := peekHello(sent[:cut]); hello != nil || !isPartial {
			t.Fatalf("%d of %d bytes: %v, partial %v", cut, len(sent), hello, isPartial)
		}
	}
	if hello, _ := peekHello(sent); hello == nil || hello.ServerName != "gw.test" {
		t.Errorf("the whole message: %v", hello)
	}
	if hello, isPartial := peekHello([]byte("\x01 is no record of TLS")); hello != nil || isPartial {
		t.Errorf("other bytes: %v, partial %v", hello, isPartial)
	}
}
