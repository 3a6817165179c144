package gateway

import (
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestWebSocketsInStrictFIPSMode(t *testing.T) {
	t.Parallel()
	testkit.WithStrictFIPS(t, func() {
		const ip = "127.0.0.1"
		id := testkit.NewIdentity(ip)
		backend, public := "ws://"+freeport.At(t, ip)+"/", "wss://"+freeport.At(t, ip)+"/"
		start(t, "<security>"+store(t, "keystore", id)+"</security>"+echoAt("echo", backend, "")+
			"<service><name>proxy</name><accept>"+public+"</accept><connect>"+backend+"</connect><type>proxy</type></service>")
		mustEcho(t, ip, public, overTLS(trusting(id)))

		port := freeport.New(t)
		start(t, clusterOf(ip, freeport.New(t), "")+balanced(ip, port, "echo"))
		mustEcho(t, ip, "ws://"+hostPort("balancer.example.com", port)+"/echo")
	})
}
