package run

import (
	"context"
	"fmt"
	"strings"

	"github.com/kzfast/kzfast/bench/conf"
)

// stormClients is the number of clients that lose their member in a failover storm.
const stormClients = 3000

// startedLine is what kzfast logs once all its services are ready.
const startedLine = "Started server successfully"

// clusterStorms are rounds of a failover without a backend.
type clusterStorms struct {
	Clients []float64 // of the killed member
	Seconds []float64 // from the kill until the last of them had an echo from another member
}

// clients is rounded, because the balancer does not give each member exactly a third.
func (c clusterStorms) clients() string { return twoDigits(median(seriesOf(c.Clients).sorted())) }

const localMemberConf = `<gateway-config xmlns:kz="urn:kzfast:config:1">
  %[1]s
  <service>
    <name>balancer</name>
    <accept>ws://%[2]s/echo</accept>
    <type>balancer</type>
    <accept-options><ws.bind>%[3]s</ws.bind></accept-options>
  </service>
  <service>
    <name>echo</name>
    <accept>ws://%[4]s/echo</accept>
    <balance>ws://%[2]s/echo</balance>
    <type>echo</type>
  </service>
  <kz:gateway><kz:balance.port-mapping>allowed</kz:balance.port-mapping></kz:gateway>
</gateway-config>
`

// localMember returns the command of one of [conf.LocalMembers], which runs alone unless it joins the cluster.
func (b *Bench) localMember(i int, joins bool) []string {
	m, element := conf.LocalMembers[i], ""
	if joins {
		element = "<cluster><name>bench</name><accept>tcp://" + m.Gossip + "</accept>"
		for _, seed := range conf.LocalMembers {
			element += "<connect>tcp://" + seed.Gossip + "</connect>"
		}
		element += "</cluster>"
	}
	return []string{b.bin(own), "-config", b.write(fmt.Sprintf("member%d.xml", i+1), fmt.Sprintf(localMemberConf, element, conf.Front, m.Balancer, m.Echo))}
}

// clusterStorm starts three members, fills them with clients, kills one, and adds the result to storms.
func (b *Bench) clusterStorm(ctx context.Context, storms *clusterStorms) error {
	unpinned := *b // members would have hosts of their own
	unpinned.pin = false
	var members []*process
	var targets []string
	for i, m := range conf.LocalMembers {
		name := fmt.Sprint("member", i+1)
		args, err := b.fromCopy(name, b.localMember(i, true))
		if err != nil {
			return err
		}
		p, err := unpinned.start(ctx, name, 0, m.Echo, args, false)
		if err != nil {
			return err
		}
		defer p.killAndRelease(m.Balancer, m.Echo, m.Gossip)
		members, targets = append(members, p), append(targets, "ws://"+m.Echo+"/echo")
	}
	for _, p := range members {
		if err := p.awaitLog(ctx, "target list: ["+strings.Join(targets, ", ")+"]", 1); err != nil {
			return err
		}
	}
	clients := min(len(members)*stormClients/max(b.Scale, 1), b.files*3/4)
	moved, took, err := killUnderClients(ctx, clients, members[0], conf.LocalMembers[0].Echo)
	if err != nil {
		return err
	}
	storms.Clients, storms.Seconds = append(storms.Clients, float64(moved)), append(storms.Seconds, took.Seconds())
	return nil
}
