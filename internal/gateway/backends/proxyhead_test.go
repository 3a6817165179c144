package backends

import (
	"bufio"
	"bytes"
	"net/netip"
	"testing"

	"github.com/pires/go-proxyproto"

	"github.com/kzfast/kzfast/engine"
)

// The head of a client who has come through a tunnel is of his own address family.
func TestHeadOfAPipe(t *testing.T) {
	for client, want := range map[string]proxyproto.AddressFamilyAndProtocol{"192.0.2.7:5": proxyproto.TCPv4, "[2001:db8::7]:5": proxyproto.TCPv6} {
		head, err := proxyproto.Read(bufio.NewReader(bytes.NewReader(headFor(netip.MustParseAddrPort(client), engine.PipeAddr("office"), ""))))
		if err != nil || head.TransportProtocol != want || head.SourceAddr.String() != client {
			t.Errorf("%s: %+v, %v", client, head, err)
		}
	}
}
