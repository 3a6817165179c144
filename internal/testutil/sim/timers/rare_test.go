//go:build linux

package timers

import (
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/sim/backends"
	"github.com/kzfast/kzfast/internal/testutil/sim/fleets"
	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
	"github.com/kzfast/kzfast/internal/testutil/sim/sessions"
)

// TestRareScenarios plays generated scenarios that have shown a fault, and that the gate's sample is unlikely to contain.
func TestRareScenarios(t *testing.T) {
	kernel.Need(t)
	for name, text := range map[string]string{
		"a shutdown does not wait for a vanished emulated client that was sent nothing": "sessions 163986527 client=emulated path=handover " +
			"option=gradual event=stop up=many replies=on client-pace=crawls closer=backend other=fails failure=vanishes attempt=retry",
		"a close after an upgrade waits for the backlog of a paused backend": "sessions 12467088 backend=tcp tls=on option=small-buffers " +
			"event=upgrade up=many down=large replies=on client-pace=pauses backend-pace=crawls other=mute frames=slow-fragments " +
			"compression=gateway payload=random heartbeats=on",
		"a loop goes on while a flood waits for its reset": "sessions 310338494 client=tcp backend=tcp tls=on path=tiers option=two-loops " +
			"event=drain up=many down=steady replies=on client-pace=slow backend-pace=pauses attempt=retry begins=at-once",
		"a kick behind a tunnel confirms nothing after the backend's FIN": "sessions 283242283 backend=tcp path=tunnel option=two-loops event=kick " +
			"target=back up=large down=many replies=on other=fails failure=half-closes attempt=retry",
		"a kick at a relay resets a TCP backend that has half-closed": "sessions 137951828 backend=tcp path=relay event=kick up=ticker down=many " +
			"client-pace=slow closer=backend",
		"a shutdown does not answer a TCP client's FIN for its backend": "sessions 633956475 client=tcp event=stop up=few down=many replies=on " +
			"client-pace=pauses backend-pace=pauses other=mute",
		"a shutdown does not wait for a vanished event stream without events": "sessions 363159110 client=events backend=tcp option=gradual event=stop replies=on " +
			"client-pace=slow closer=backend closes=later other=fails failure=vanished",
		"clients that give up on a silent backend count against an http.proxy": "fleets 493322993 members=5 illness=backend-silent who=newcomer " +
			"client=follower mode=redirect affinity=cookie-ip rebalance=redirected traffic=steady visits=short entry=first service=http.proxy " +
			"backend=shared file=kzfast",
		"patient clients of a silent backend count against an http.proxy before the connect timeout": "fleets 353942996 " +
			"illness=backend-silent who=restarted client=library policy=round-robin mode=redirect traffic=steady entry=first " +
			"service=http.proxy file=kaazing",
		"clients that give up during pacing count against an http.proxy": "fleets 381568220 illness=backend-silent client=follower " +
			"policy=random mode=redirect rebalance=redirected traffic=steady visits=short entry=first service=http.proxy file=kaazing",
		"a resumable session that a drain closes notices that its paused client has left": "backends 575353273 client=forwarded-websocket " +
			"behavior=some-stall traffic=surge replicas=least-connections workers=parallel latency=random listen-queue=long illness=restarts " +
			"limit=maximum resend=default option=probe session=grace event=drain",
		"a shutdown does not wait for a vanished client to acknowledge a close_notify": "sessions 185258373 client=tcp tls=on event=stop " +
			"closer=backend other=fails failure=vanished",
		"load does not prefer a member that drops its clients": "fleets 1 members=5 illness=drops-soon client=follower " +
			"policy=least-connections traffic=steady",
		"a client that cannot reach its member has failed, although its library does not say so": "fleets 557900643 members=2 " +
			"illness=firewall course=long client=in-band users=returning addresses=shared policy=round-robin affinity=auto traffic=rare " +
			"entry=first file=kaazing",
		"round robin gives one of two members its trial": "fleets 1 members=2 incident=error-page-9 client=shopper policy=round-robin " +
			"mode=redirect visits=short entry=first service=http.proxy",
		"a followed redirect waits its turn at a busy TLS backend": "backends 350461866 client=mixed behavior=some-stall traffic=surge " +
			"replicas=hash workers=serial latency=bimodal listen-queue=long illness=redirects resend=redirects option=tls session=grace",
		"an upgrade keeps a client that still reads after its backend has confirmed its close": "sessions 890852029 client=tcp tls=on " +
			"path=tiers option=gradual event=upgrade up=none down=many client-pace=crawls backend-pace=pauses other=other-code",
		"a kick reaches a TCP client that finishes its upload": "sessions 82152760 client=tcp backend=websocket path=tunnel option=local-pings " +
			"event=kick up=steady down=many backend-pace=slow closer=backend other=fails failure=vanishes attempt=retry begins=lost-syn " +
			"frames=fragments",
		"a relay confirms no message that it has dropped behind its Close frame": "sessions 135363228 path=relay option=local-pings event=stop " +
			"up=pings down=few replies=on client-pace=crawls backend-pace=slow closer=backend other=fails failure=vanished attempt=retry " +
			"frames=slow-frame",
		"the answer to a kick confirms nothing at a second gateway": "sessions 225364352 path=tunnel option=two-loops event=kick up=pings " +
			"down=steady replies=on client-pace=crawls backend-pace=slow closer=backend other=fails failure=error-code attempt=retry " +
			"begins=at-once compression=both heartbeats=on",
		"a sign of life counts although it precedes the Close frame": "sessions 428613292 path=tunnel option=gradual event=reload up=pings " +
			"down=ticker replies=on client-pace=stalls backend-pace=slow closer=backend closes=later other=fails failure=resets attempt=retry " +
			"begins=at-once frames=fragments compression=gateway payload=random heartbeats=on",
		"a tunnel passes a reset on as a failure": "sessions 36002356 backend=tcp tls=on path=tunnel option=local-pings up=steady down=many " +
			"replies=on backend-pace=slow closes=later other=fails failure=resets begins=slow-handshake frames=slow-frame compression=gateway payload=random",
		"a tunnel that closes still delivers what has crossed it": "sessions 848309845 client=request backend=http tls=on path=tunnel " +
			"option=small-buffers event=stop up=steady client-pace=pauses backend-pace=busy attempt=retry begins=lost-syn response=ends-early",
		"a shutdown does not wait for the answer to a mere FIN on a hop": "sessions 825110153 client=tcp backend=tcp path=hop " +
			"option=local-pings event=stop down=few replies=on backend-pace=pauses other=mute attempt=retry begins=at-once",
		"nor does a shutdown of the inner gateway of that hop": "sessions 825110153 client=tcp backend=tcp path=hop " +
			"option=local-pings event=stop down=few replies=on backend-pace=pauses other=mute attempt=retry begins=at-once " +
			"target=back",
		"an upgrade keeps a handover that waits for the end of a frame": "sessions 943991376 tls=on path=handover event=upgrade " +
			"up=large replies=on client-pace=pauses closer=backend other=mute begins=lost-syn frames=slow-frame heartbeats=on",
		"a busy backend that has nothing to confirm first works off its backlog": "sessions 365934865 up=many client-pace=slow " +
			"backend-pace=busy closer=backend other=fails failure=only-writes",
		"KAAZING's library gives up a close that waits behind its upload": "sessions 782089736 client=emulated tls=on path=handover " +
			"up=many backend-pace=busy",
		"a TCP client that only writes learns that its backend has left": "sessions 887276527 client=tcp path=tiers down=few " +
			"closer=backend other=fails failure=writes-on",
		"a kick resets the backend of a stream that has carried nothing yet": "sessions 935111569 backend=tcp path=tunnel option=gradual " +
			"event=kick target=back up=many replies=on client-pace=crawls backend-pace=busy closer=backend begins=lost-syn " +
			"frames=slow-fragments compression=gateway payload=random reason=longest",
		"a kick resets a TCP backend although the client does not answer": "sessions 221181994 backend=tcp tls=on option=small-buffers " +
			"event=kick up=few down=many replies=on client-pace=pauses backend-pace=pauses closes=later other=mute attempt=retry " +
			"compression=gateway",
		"a kick does not answer the close of a resumable client": "sessions 135933232 client=resumable tls=on path=http.proxy " +
			"option=gradual event=kick up=few down=pings replies=on client-pace=crawls other=mute begins=slow-handshake " +
			"frames=slow-fragments compression=gateway payload=random reason=short window=small",
		"a shutdown does not complete an upload that has yet to arrive": "sessions 964518456 backend=tcp path=tunnel event=stop " +
			"target=back up=large replies=on client-pace=pauses backend-pace=busy closer=backend closes=later other=mute attempt=retry " +
			"begins=slow-handshake frames=slow-frame compression=gateway payload=mixed heartbeats=on",
		"a drain resets the TCP backend of an event stream": "sessions 1 client=events backend=tcp event=drain down=steady " +
			"client-pace=pauses backend-pace=stalls closer=backend",
		"a resumable client closes right behind an acknowledgement of its backlog": "sessions 652313961 client=resumable backend=tcp " +
			"up=ticker down=many client-pace=busy backend-pace=stalls closes=later other=mute begins=slow-handshake reason=short window=small",
		"a redirect to its own name leads to no drained replica": "backends 294441507 client=get traffic=steady replicas=hash pool=one-name " +
			"workers=pooled illness=redirects resend=redirects event=drain",
	} {
		t.Run(name, func(t *testing.T) {
			f, s, err := scenario.Parse([]scenario.Family{sessions.Family, backends.Family, fleets.Family}, text)
			if err != nil {
				t.Fatal(err)
			}
			for _, finding := range f.Run(s).Findings {
				t.Errorf("%+v", finding)
			}
		})
	}
}
