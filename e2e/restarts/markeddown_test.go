//go:build linux

package restarts

import (
	"context"
	"fmt"
	"os/exec"
	"sync"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

var (
	cutTransfers = measure{name: "cut transfers"}
	// failedNeighbors counts the new clients of the transfer's own port that were not served.
	failedNeighbors = measure{"failed clients of that port", 2, 0.1}
)

// markedDownStory has a load balancer that kills the sessions of a gateway as soon as its TCP checks fail.
func markedDownStory() story {
	s := gatewayStory(behindTCPChecks, sigterm, databaseStream)
	s.name += ".shutdown-sessions"
	s.operate = func(r *run) { stopBehindShutdownSessions(r, r.suite.ports.stream) }
	s.controls = nil
	s.goals = append(s.goals, atMost(cutTransfers, 0), noWorseThan(release170, failedNeighbors))
	s.faultsOf180 = []measure{failedNeighbors}
	return s
}

// keptPortsStory is like markedDownStory, but the checks go to the port of another service, which must stay open for
// the transfer to survive.
func keptPortsStory() story {
	s := gatewayStory(behindTCPChecks, sigterm, databaseStream)
	s.name += ".kept-ports"
	s.deployment.newSettings = harness.Elements("kz:drain.ports", "keep")
	s.operate = func(r *run) { stopBehindShutdownSessions(r, r.suite.ports.sockets) }
	s.goals, s.controls, s.faultsOf180 = []goal{atMost(cutTransfers, 0)}, nil, nil
	return s
}

// stopBehindShutdownSessions stops the first gateway during a transfer of five seconds, while new clients arrive at the
// same port. The load balancer's health checks go to checkedPort.
func stopBehindShutdownSessions(r *run, checkedPort int) {
	const neighbors, neighborInterval = 20, 200 * time.Millisecond
	ip, port := r.ip(99), r.suite.ports.stream
	check := fmt.Sprintf("default-server check port %d inter 1s fall 2 on-marked-down shutdown-sessions", checkedPort)
	lines := []string{"balance roundrobin", check}
	for _, m := range r.rig.Members {
		lines = append(lines, fmt.Sprintf("server %s %s", m.Name, hostPort(m.IP, port)))
	}
	r.newHAProxy("stream-balancer", ip, listen("stream", "tcp", hostPort(ip, port), lines...)).start()

	ctx, cancel := context.WithTimeout(r.ctx, harness.Patience)
	defer cancel()
	program := harness.Installed(r.t, "redis-cli", "redis-tools")
	redis := func(args ...string) *exec.Cmd {
		return exec.CommandContext(ctx, program, to(hostPort(ip, port), args...)...)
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
