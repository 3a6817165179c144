//go:build linux

package streams

import (
	"fmt"
	"strings"

	"github.com/kzfast/kzfast/e2e/harness"
)

var (
	redisPush      = program{name: "redis-push", play: playPush}
	redisPop       = program{name: "redis-pop", play: playBlockingPop}
	mqttSubscriber = program{name: "mqtt-subscriber", play: playSubscriber, isEndless: true}
	mqttReturn     = program{name: "mqtt-return", play: playReturningSubscriber}
)

// directly returns the arguments with which a client of Redis or Mosquitto bypasses the proxies, followed by args.
func (r *run) directly(args ...string) []string {
	host, port := r.serverHostPort()
	return append([]string{"-h", host, "-p", port}, args...)
}

func (r *run) startRedis() {
	host, port := r.serverHostPort()
	r.startServer("redis-server", "--bind", host, "--port", port, "--save", "")
}

func (r *run) askRedis(command ...string) string {
	return r.command("redis-cli", r.directly(command...)...)
}

// playPush appends to a list, one element at a time.
func playPush(r *run) {
	const count = "15"
	r.startRedis()
	r.startClient("redis-cli", "-h", r.host, "-p", r.port, "-r", count, "-i", fmt.Sprint(chatInterval.Seconds()), "rpush", "list", "element")
	r.await("the first element", func() bool { return r.askRedis("llen", "list") != "0" })
	r.causeEvent()
	r.client.Exit(harness.Patience)
	stored := r.askRedis("llen", "list")
	r.conclude(stored == count, "%s of %s elements stored", stored, count)
}

// playBlockingPop waits for an element that is pushed after the event.
func playBlockingPop(r *run) {
	r.startRedis()
	r.startClient("redis-cli", "-h", r.host, "-p", r.port, "blpop", "list", "0")
	r.await("a blocked client", func() bool { return strings.Contains(r.askRedis("info", "clients"), "blocked_clients:1") })
	r.causeEvent()
	if r.event != serverKilled {
		r.askRedis("rpush", "list", "element")
	}
	reply := r.client.output()
	r.conclude(reply == "list\nelement", "reply %q", reply)
}

// A Mosquitto that changed its user would outlive a killed test. The setting has no effect for other users than root.
const mosquittoConfig = `user root
allow_anonymous true
log_type all
listener %s %s
`

// subscribe starts Mosquitto and a client, and waits for its subscription.
func (r *run) subscribe(args ...string) {
	host, port := r.serverHostPort()
	server := r.startServer("mosquitto", "-c", r.writeFile("mosquitto.conf", fmt.Sprintf(mosquittoConfig, port, host)))
	r.startClient("mosquitto_sub", append([]string{"-h", r.host, "-p", r.port, "-t", "news", "-q", "1"}, args...)...)
	server.WaitFor("Sending SUBACK", 0, harness.Patience)
}

// playSubscriber receives and acknowledges messages for as long as the run lasts.
func playSubscriber(r *run) {
	r.subscribe()
	publisher := startPiped(r.t, r.rig.Dir, r.suite.paths["mosquitto_pub"], r.directly("-t", "news", "-q", "1", "-l")...)
	go newFlow(r.t.Context(), r.traffic).send(publisher.stdin)
	go r.flow.receive(r.client.stdout)
	r.causeEventInFlow()
}

// playReturningSubscriber has to notice the end of its connection, and reconnect for a message that follows the event.
func playReturningSubscriber(r *run) {
	r.subscribe("-C", "1", "-W", "25")
	r.causeEvent()
	r.command("mosquitto_pub", r.directly("-t", "news", "--retain", "-m", "back")...)
	message := r.client.output()
	r.conclude(message == "back", "message %q", message)
}
