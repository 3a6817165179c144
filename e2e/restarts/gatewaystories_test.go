//go:build linux

package restarts

import (
	"slices"
	"time"
)

// downtime is how long a gateway stays stopped. It is longer than a resident's pause, so that each one notices.
const downtime = 2 * time.Second

// A gatewayOperation is something that an operator or a crash does to gateways.
type gatewayOperation struct {
	name    string
	operate func(*run)
	isStop  bool // by SIGTERM
}

var (
	sigterm = gatewayOperation{"sigterm", func(r *run) { r.restart(r.gateways[0], gateway.terminate) }, true}
	crash   = gatewayOperation{"kill", func(r *run) { r.restart(r.gateways[0], gateway.kill) }, false}
	drain   = gatewayOperation{"drain", drainFirstGateway, false}
	rolling = gatewayOperation{"rolling", restartAllGateways, true}
)

func (r *run) restart(g gateway, stop func(gateway)) {
	stop(g)
	r.pause(downtime)
	g.start()
}

func drainFirstGateway(r *run) {
	const finalFlush = time.Second // how long after the deadline /serving may still pass
	args := []string{"drain", "--wait", "--deadline", drainTimeout.String()}
	if !r.deployment.isCluster {
		args = append(args, "--force")
	}
	r.timeStop(func() { r.member(0).command(args...) })
	r.pause(finalFlush + downtime)
	r.member(0).command("undrain")
}

func restartAllGateways(r *run) {
	const rise = 3 * time.Second // for a load balancer to see that a gateway is back
	for _, g := range r.gateways {
		r.restart(g, gateway.terminate)
		r.pause(rise)
	}
}

// gatewayStories has each operation in each deployment, beside each kind of stream, and some variants of a SIGTERM.
func gatewayStories() (stories []story) {
	for _, d := range []deployment{oneGateway, behindTCPChecks, behindReady, behindDNS, behindFloating} {
		for _, o := range []gatewayOperation{sigterm, crash, drain, rolling} {
			if o.name == rolling.name && d.gateways == 1 {
				continue
			}
			for _, s := range []stream{idleStream, chattyStream, bulkStream} {
				stories = append(stories, gatewayStory(d, o, s))
			}
		}
	}
	for _, d := range []deployment{
		behindDNS.withoutBalancer(), behindFloating.withoutBalancer(), behindTCPChecks.withSharedPort(), behindDNS.withSharedPort(),
	} {
		stories = append(stories, gatewayStory(d, sigterm, chattyStream), gatewayStory(d, sigterm, bulkStream))
	}
	withBrowser := gatewayStory(behindTCPChecks, rolling, chattyStream)
	withBrowser.name += ".chromium"
	withBrowser.crowd = append(slices.Clone(ordinaryCrowd), chromiumUser)
	stories = append(stories, markedDownStory(), keptPortsStory())
	return append(stories, gatewayStory(behindTCPChecks, sigterm, databaseStream), protocolCheckStory(), lateDownloadStory(), withBrowser)
}

func gatewayStory(d deployment, o gatewayOperation, s stream) story {
	d.upstream.isSticky = true
	story := story{
		name: "gateway." + d.name + "." + o.name + "." + string(s), deployment: d, crowd: ordinaryCrowd, stream: s, operate: o.operate,
		goals: []goal{atMost(lostSessions, 0)},
	}
	if o.name != drain.name {
		story.controls = []contender{haproxy}
	}
	if o.isStop {
		story.goals = append(story.goals, atMost(droppedClients, 0))
	}
	story.inGate = slices.Contains(gatewaySample, story.name)
	return story
}

var gatewaySample = []string{
	"gateway.tcp-checks.sigterm.bulk",
	"gateway.floating.sigterm.chatty",
	"gateway.dns.kill.idle",
}
