//go:build linux

package restarts

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A stream is a long TCP connection of a real program, beside the crowd.
type stream string

const (
	noStream       stream = ""
	idleStream     stream = "idle"     // an MQTT subscriber without messages
	chattyStream   stream = "chatty"   // one that gets five short messages a second
	bulkStream     stream = "bulk"     // one that gets 100 kB/s
	databaseStream stream = "database" // redis-cli, which reads 10 kB twenty times a second
	downloadStream stream = "download" // curl, which the story's operation starts
)

// brokers are the servers of the streams of all runs. Each MQTT topic is named after its stream.
type brokers struct{ mqtt, redis, downloads string }

func (b *brokers) addrOf(s stream) string {
	switch s {
	case databaseStream:
		return b.redis
	case downloadStream:
		return b.downloads
	default:
		return b.mqtt
	}
}

// A Mosquitto that changed its user would outlive a killed test. The setting has no effect for other users than root.
const mosquittoConfig = "user root\nallow_anonymous true\nlistener %s %s\n"

func startBrokers(t *testing.T) *brokers {
	fleet := harness.NewFleet(t, harness.FleetSpec{})
	b := &brokers{mqtt: fleet.BrokerAddr(202), redis: harness.RedisServer(t, fleet).Addrs["broker"], downloads: startDownloadServer(t)}
	page := strings.Repeat("x", 10_000)
	harness.Output(t, exec.Command(harness.Installed(t, "redis-cli", "redis-tools"), to(b.redis, "set", "page", page)...))

	host, port, _ := net.SplitHostPort(b.mqtt)
	config := fleet.Dir + "/mosquitto.conf"
	must(t, os.WriteFile(config, fmt.Appendf(nil, mosquittoConfig, port, host), 0o600))
	argv := []string{harness.Installed(t, "mosquitto", "mosquitto"), "-c", config}
	(&harness.Broker{Dir: fleet.Dir, Name: "mosquitto", Argv: argv, Addrs: map[string]string{"broker": b.mqtt}}).Run(t)

	b.publish(t, fleet.Dir, idleStream, "hello", time.Hour)
	b.publish(t, fleet.Dir, chattyStream, "hello", time.Second/5)
	b.publish(t, fleet.Dir, bulkStream, page, time.Second/10)
	return b
}

// to returns the arguments with which a client of Redis or Mosquitto connects to addr, followed by args.
func to(addr string, args ...string) []string {
	host, port, _ := net.SplitHostPort(addr)
	return append([]string{"-h", host, "-p", port}, args...)
}

// publish sends a message at each interval. A new subscriber gets the latest one.
func (b *brokers) publish(t *testing.T, dir string, s stream, message string, interval time.Duration) {
	const limit = "100000" // messages, which last longer than any test
	args := to(b.mqtt, "-t", string(s), "--retain", "-m", message, "--repeat", limit, "--repeat-delay", fmt.Sprint(interval.Seconds()))
	harness.Start(t, dir, "mosquitto_pub", nil, append([]string{harness.Installed(t, "mosquitto_pub", "mosquitto-clients")}, args...)...)
}

// startStreams opens the story's stream through each gateway.
func (r *run) startStreams() {
	if r.stream == noStream || r.stream == downloadStream {
		return
	}
	program, args := harness.Installed(r.t, "mosquitto_sub", "mosquitto-clients"), []string{"-t", string(r.stream)}
	if r.stream == databaseStream {
		program, args = harness.Installed(r.t, "redis-cli", "redis-tools"), []string{"-r", "100000", "-i", "0.05", "get", "page"}
	}
	for _, m := range r.rig.Members {
		var output sink
		argv := append([]string{program}, to(hostPort(m.IP, r.suite.ports.stream), args...)...)
		harness.StartWith(r.t, r.rig.Dir, "stream", func(cmd *exec.Cmd) { cmd.Stdout = &output }, argv...)
		r.await("the stream", output.hasData.Load)
	}
}

// A sink discards what is written to it.
type sink struct{ hasData atomic.Bool }

func (s *sink) Write(p []byte) (int, error) {
	s.hasData.Store(true)
	return len(p), nil
}
