package gateway

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/gateway/drain"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestDrainPostponesMovesUntilAllOldPodsDrain(t *testing.T) {
	testkit.Slow(t)
	t.Setenv("KZFAST_POD_TEMPLATE_HASH", "old")
	from, to, seed := localAddr(t), localAddr(t), freeport.New(t)
	uri := "ws://" + from + "/ws"
	pod := func(name, addr string, gossip int) *Gateway {
		return start(t, "<kz:gateway><kz:drain.linger>1ms</kz:drain.linger><kz:drain.mode>finish</kz:drain.mode></kz:gateway>"+
			clusterOf("127.0.0.1", gossip, "<kz:name>"+name+"</kz:name><kz:profile>wan</kz:profile>", hostPort("127.0.0.1", seed))+
			serviceXML("ws", "echo", uri, "<accept-options><tcp.bind>"+addr+"</tcp.bind></accept-options>"))
	}
	first, second := pod("gw-old-a", from, seed), pod("gw-old-b", localAddr(t), freeport.New(t))
	pod("gw-new-a", to, freeport.New(t))
	eventually(t, "the others take clients", func() bool { ready, _ := first.drain.AvailableMembers(); return ready == 2 })
	client := startMover(t, uri, false, inTurn(from, to))

	if err := first.drain.Drain(time.Hour, true); err != nil {
		t.Fatal(err)
	}
	time.Sleep(drain.KeepAliveGrace + 5*members.DrainInterval) // when it would have moved
	if client.moves.Load() > 0 {
		t.Fatal("the client has moved while an old pod accepts clients")
	}
	if err := second.drain.Drain(time.Hour, true); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the client moves", func() bool { return client.moves.Load() == 1 })
}
