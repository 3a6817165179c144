package members

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
)

func TestBroadcastYieldsOnlyWhileAnotherMemberHasTheFeed(t *testing.T) {
	uri, _ := conf.ParseURI("ws://gw.example.com/feed")
	var f Feed
	for i, step := range []struct{ lost, otherLost, changed, yields bool }{
		{},
		{lost: true, changed: true},
		{lost: true, otherLost: true},
		{lost: true},
		{lost: true},
		{lost: true},
		{lost: true, changed: true, yields: true},
		{lost: true, yields: true},
		{lost: true, otherLost: true, changed: true},
		{changed: true},
	} {
		sent := balance.Advert{State: balance.Up, Entries: []balance.Entry{{Balance: uri.String(), Targets: []string{"ws://gw2:80/feed"}, HasFeed: !step.otherLost}}}
		advert, err := balance.DecodeAdvert(sent.Append(nil))
		if err != nil {
			t.Fatal(err)
		}
		s := State{others: map[string]*other{"gw2": {advert: advert}, "gone": {}}}
		if changed := f.Sample(step.lost, s.OthersHaveFeed([]conf.URI{uri}), time.Second); changed != step.changed || f.Yields() != step.yields {
			t.Errorf("step %d: changed %v, yields %v; want %+v", i, changed, f.Yields(), step)
		}
	}
}
