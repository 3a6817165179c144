package gateway

import (
	"crypto/tls"
	"net"
	"testing"
	"time"

	"github.com/kzfast/kzfast/cluster"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/snapshot/formats"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// A relay that is refused has its client try again. One that is served too early finds no session, which is final.
func TestUpgradeAcceptsRelayedReturnsOnlyAfterRestoringSessions(t *testing.T) {
	t.Parallel()
	clusterAddr := freeport.At(t, "127.0.0.1")
	openRelay := func() error {
		conn, err := net.Dial("tcp", clusterAddr)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(patience))
		if _, err := conn.Write([]byte{cluster.RelayByte}); err != nil {
			t.Fatal(err)
		}
		return tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).Handshake()
	}
	var beforeRestore error
	old := wire.State{Format: int(formats.State.Writes), Background: encoded(t, &wire.Background{})}
	startReloadingWith(t, "<cluster><name>relays</name><accept>tcp://"+clusterAddr+"</accept></cluster>",
		Options{Snapshot: encoded(t, &old), Commit: func() { beforeRestore = openRelay() }})
	if beforeRestore == nil {
		t.Error("a relay was accepted before the sessions were restored")
	}
	if err := openRelay(); err != nil {
		t.Errorf("after the start: %v", err)
	}
}
