package cluster

import (
	"log"
	"log/slog"
	"net/netip"
	"strings"
	"testing"

	"github.com/hashicorp/memberlist"

	"github.com/kzfast/kzfast/internal/testutil/memnet"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// TestTexts lets two members of the library itself say what gossipLog and explain
// look for: after an update that words it differently this fails.
func TestTexts(t *testing.T) {
	key := func(k string) func(*memberlist.Config) {
		return func(c *memberlist.Config) { c.SecretKey = []byte(k) }
	}
	none := func(*memberlist.Config) {}
	patient := func(c *memberlist.Config) { c.SuspicionMult = 1000 } // on a busy machine the dead would not be probed again
	for name, c := range map[string]struct {
		a, b   func(*memberlist.Config) // b joins a
		noUDP  bool
		log    string // of either, in our words
		text   string // in that line
		reason string // that b gives for not joining
	}{
		"label":     {none, func(c *memberlist.Config) { c.Label = "other" }, false, "gossip of another cluster refused", textLabel, "wrong cluster name or key"},
		"wrong key": {key("0123456789abcdef"), key("fedcba9876543210"), false, "do not have the same cluster key", textWrongKey, "uses a cluster key we do not have"},
		"no key":    {key("0123456789abcdef"), none, false, "do not have the same cluster key", textOnlyKey, "the member has a cluster key, we have none"},
		"only key":  {none, key("0123456789abcdef"), false, "do not have the same cluster key", textNoKey, "we have a cluster key, the member has none"},
		"udp":       {patient, patient, true, "udp blocked between members", "member=tcp://10.0.0.", ""},
	} {
		t.Run(name, func(t *testing.T) {
			net := memnet.New(1)
			net.BlockUDP(c.noUDP)
			var told logBuffer
			start := func(i int, change func(*memberlist.Config)) *memberlist.Memberlist {
				conf := Fast.config()
				conf.Name, conf.Label, conf.Transport = memName(i), "one", net.Attach(memName(i))
				addr, _ := parseName(memName(i))
				conf.AdvertiseAddr, conf.AdvertisePort = addr.Addr().String(), int(addr.Port())
				conf.Logger = log.New(&gossipLog{log: slog.New(slog.NewTextHandler(&told, nil))}, "", 0)
				change(conf)
				m, err := memberlist.Create(conf)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { m.Shutdown() })
				return m
			}
			start(1, c.a)
			_, err := start(2, c.b).Join([]string{memName(1) + "/" + memName(1)})
			if (err != nil) != (c.reason != "") {
				t.Fatalf("join: %v", err)
			}
			if err != nil {
				if got, why := explain(err); !why.refused() || !strings.Contains(got, c.reason) {
					t.Errorf("%v is explained as %q", err, got)
				}
			}
			testkit.Eventually(t, c.log, told.has(c.log))
			if !strings.Contains(told.String(), c.text) {
				t.Errorf("%q is not in the log:\n%s", c.text, told.String())
			}
		})
	}
}

// memName is the address of the i-th member, from 1.
func memName(i int) string {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), 5942).String()
}
