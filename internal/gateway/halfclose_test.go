package gateway

import (
	"crypto/tls"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A client over tcp may end its request by the end of its direction, as whois, finger and "nc -N"
// do. The back end sees that, and its answer arrives.
func TestAnswerAfterTheClientHasSaidAll(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.150")
	at, secure, back := freeport.At(t, ip), freeport.At(t, ip), freeport.At(t, ip)
	l, err := net.Listen("tcp", back)
	if err != nil {
		t.Fatal(err)
	}
	handle(t, l, func(c net.Conn) {
		request, _ := io.ReadAll(c)
		time.Sleep(50 * time.Millisecond)
		io.WriteString(c, strings.Repeat(string(request), 1000))
	})
	own, friend := testkit.NewIdentity(ip), testkit.NewIdentity("friend")
	start(t, "<security>"+store(t, "keystore", own)+store(t, "truststore", friend)+machines+"</security>"+
		"<service><name>tcp</name><accept>tcp://"+at+"</accept><connect>tcp://"+back+"</connect><type>proxy</type></service>"+
		"<service><name>login</name><accept>ssl://"+secure+"</accept><connect>tcp://"+back+"</connect><type>proxy</type>"+
		"<accept-options><ssl.verify-client>required</ssl.verify-client></accept-options>"+ofThem+"</service>")
	for name, dial := range map[string]func() (net.Conn, error){
		"tcp":                 func() (net.Conn, error) { return net.Dial("tcp", at) },
		"ssl, with its login": func() (net.Conn, error) { return tls.Dial("tcp", secure, showing(own, friend)) },
	} {
		for _, request := range []string{"kzfast.example\r\n", ""} {
			c, err := dial()
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			c.SetDeadline(time.Now().Add(patience))
			io.WriteString(c, request)
			c.(interface{ CloseWrite() error }).CloseWrite()
			answer, err := io.ReadAll(c)
			if want := strings.Repeat(request, 1000); err != nil || string(answer) != want {
				t.Errorf("%s: %q is answered by %d bytes, %v; want %d", name, request, len(answer), err, len(want))
			}
		}
	}
}
