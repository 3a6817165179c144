//go:build linux

package restarts

import (
	"context"
	"fmt"
	"os/exec"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

var (
	cutTransfers = measure{name: "cut transfers"}
	// failedNeighbors counts the new clients of the transfer's own port that were not served.
	failedNeighbors = measure{"failed clients of that port", 2, 0.1}
)

// markedDownStory has a load balancer that kills the sessions of a gateway as soon as its TCP checks fail. A transfer
// survives only if the port stays open, and so only at the expense of the new clients.
func markedDownStory() story {
	s := gatewayStory(behindTCPChecks, sigterm, databaseStream)
	s.name += ".shutdown-sessions"
	s.operate = stopBehindShutdownSessions
	s.controls = nil
	return s
}

// keptPortsStory is like markedDownStory, but the operator has chosen to keep the transfer.
func keptPortsStory() story {
	s := gatewayStory(behindTCPChecks, sigterm, databaseStream)
	s.name += ".kept-ports"
	s.deployment.settings = harness.Elements("kz:drain.ports", "keep")
	s.operate = stopBehindShutdownSessions
	s.goals = []goal{atMost(cutTransfers, 0)}
	return s
}

// startBalancer starts a further HAProxy for a port of the gateways, and returns its address. options are lines of its
// configuration.
func (r *run) startBalancer(port int, options ...string) string {
	ip := r.ip(99)
	lines := append([]string{"balance roundrobin"}, options...)
	for _, m := range r.rig.Members {
		lines = append(lines, fmt.Sprintf("server %s %s check inter 1s fall 2", m.Name, hostPort(m.IP, port)))
	}
	r.newHAProxy("stream-balancer", ip, listen("stream", "tcp", hostPort(ip, port), lines...)).start()
	return hostPort(ip, port)
}

// protocolCheckStory has a load balancer whose health checks speak Redis. If a stopping gateway passed them, it would
// get clients whose commands outlast it.
func protocolCheckStory() story {
	s := gatewayStory(behindTCPChecks, sigterm, databaseStream)
	s.name += ".redis-check"
	s.operate = stopBehindRedisChecks
	s.controls = nil
	s.goals = append(s.goals, atMost(failedNeighbors, 0))
	return s
}

func stopBehindRedisChecks(r *run) {
	addr := r.startBalancer(r.suite.ports.stream, "option redis-check")
	ctx, cancel := context.WithTimeout(r.ctx, harness.Patience)
	defer cancel()
	program := harness.Installed(r.t, "redis-cli", "redis-tools")
	var failures atomic.Int64
	var clients sync.WaitGroup
	for range 8 {
		clients.Go(func() {
			r.pause(drainTimeout / 2) // The checks have noticed the stop by then.
			if exec.CommandContext(ctx, program, to(addr, "blpop", "nothing", "6")...).Run() != nil {
				failures.Add(1)
			}
		})
	}
	sigterm.operate(r)
	clients.Wait()
	r.record(failedNeighbors, float64(failures.Load()))
}

// stopBehindShutdownSessions stops the first gateway during a transfer of five seconds, while new clients arrive at the
// same port.
func stopBehindShutdownSessions(r *run) {
	const neighbors, neighborInterval = 20, 200 * time.Millisecond
	addr := r.startBalancer(r.suite.ports.stream, "default-server on-marked-down shutdown-sessions")

	ctx, cancel := context.WithTimeout(r.ctx, harness.Patience)
	defer cancel()
	program := harness.Installed(r.t, "redis-cli", "redis-tools")
	redis := func(args ...string) *exec.Cmd {
		return exec.CommandContext(ctx, program, to(addr, args...)...)
	}
	var output sink
	transfer := redis("-r", "50", "-i", "0.1", "eval", "return string.rep('x', 100000)", "0")
	transfer.Stdout = &output
	must(r.t, transfer.Start()) // The first connection goes to the first gateway.
	r.await("the transfer", output.hasData.Load)

	var cuts, failures float64
	var clients sync.WaitGroup
	clients.Go(func() {
		if transfer.Wait() != nil {
			cuts++
		}
	})
	clients.Go(func() {
		for range neighbors {
			r.pause(neighborInterval)
			if reply, _ := redis("ping").Output(); string(reply) != "PONG\n" {
				failures++
			}
		}
	})
	sigterm.operate(r)
	clients.Wait()
	r.record(cutTransfers, cuts)
	r.record(failedNeighbors, failures)
}
