package balancers

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
)

// A cluster without a key signs with one that is made of its name. Once it has a key,
// such a cookie leads its client back, and is replaced by one that today's key signs.
func TestCookieFromBeforeTheClusterKey(t *testing.T) {
	const cookie = "gwha-YZo3oS_B=1.00.6b2e945e.1qoyIante07e.fNKsJuDkFbr-MZX0Sto8dw"
	made := time.Unix(1798128350, 0)
	const uri = "ws://127.0.0.1:18100/echo"
	for _, id := range []string{"4b", "00"} { // 00 is that of the name's key, too
		table := balance.New(balance.Options{})
		l, err := New(Options{Table: table, Config: &conf.Config{
			Cluster: &conf.Cluster{Name: "shop", AffinityKeys: []conf.ByteKey{{ID: id, Key: bytes.Repeat([]byte{7}, 32)}}},
			Services: []*conf.Service{{Name: "Echo balancer", Type: "balancer", Properties: conf.Properties{Balancer: &conf.BalancerProperties{AffinityTTL: 24 * time.Hour}},
				Accepts: []*conf.Accept{{URI: conf.URI{Scheme: "ws", Host: "127.0.0.1", Port: 18100, Path: "/echo"}}}}},
		}})
		if err != nil {
			t.Fatal(err)
		}
		l.Activate()
		for _, name := range []string{"member-1", "member-2", "member-3"} {
			table.Set(name, &balance.Advert{Name: name, State: balance.Up, Entries: []balance.Entry{
				{Balance: uri, Service: "echo", Type: "echo", Targets: []string{"ws://" + name + ":18100/echo"}, Weight: 1}}})
		}
		cookies, later := l.cookies["Echo balancer"], made.Add(time.Minute)
		for header := cookie; header != ""; {
			q := balance.Query{Balancer: uri, Affinity: balance.ByCookie}
			cookies.Read(&q.Cookie, []byte(header), false, later)
			target, _ := table.Pick(&q)
			if target == nil || target.Member != "member-1" || q.Cookie.Outcome(target) != balance.Hit {
				t.Fatalf("key %s: %s leads to %+v", id, header, target)
			}
			due := cookies.Due(&q.Cookie, target, later)
			if due != (header == cookie) {
				t.Errorf("key %s: %s is replaced: %v", id, header, due)
			}
			if header = ""; due {
				header, _, _ = strings.Cut(string(cookies.AppendSetCookie(nil, target, false, cookies.Admitted(later))), ";")
			}
		}
	}
}
