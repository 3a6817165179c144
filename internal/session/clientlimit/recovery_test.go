package clientlimit_test

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/testutil/recovery"
)

// All clients share an address, as behind a NAT. If refused attempts counted, their retries would keep it locked out.
func TestRecoveryOfTheHandshakeRate(t *testing.T) {
	scenario := recovery.Scenario{Capacity: 50, Timeout: time.Second, Only: recovery.Surge}
	recovery.Run(t, scenario, func(*testing.T, *recovery.Server) recovery.Attempt {
		limits := clientlimit.NewTables().Limits(clientlimit.Rules{Handshakes: clientlimit.Rate{PerSecond: 50, Burst: 50}})
		return func(context.Context) bool {
			now := time.Now().AddDate(100, 0, 0) // a bubble's clock is behind the start of the process
			return limits.Handshake(netip.MustParseAddr("192.0.2.1"), now) == 0
		}
	})
}
