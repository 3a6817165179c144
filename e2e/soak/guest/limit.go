//go:build linux

package main

import (
	"crypto/tls"
	"fmt"
	"runtime/debug"
)

// keyStore has the gateway's certificate and key. The host puts it there.
const keyStore = "/keystore.pem"

// runLimit is the scenario in which three times the clients come that fit into the gateway's memory limit.
func runLimit() error {
	debug.SetGCPercent(100)
	var d dialer
	services := service("ws", "echo", "echo", "")
	if *overTLS {
		services = service("wss", "echo", "echo", "") + "<security><keystore><file>" + keyStore + "</file></keystore></security>"
		// The cheapest handshake, since each is emulated at both ends. The guest has no network but loopback.
		d.tls = &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}}
	}
	g, err := startGateway(services, *memoryLimit)
	if err != nil {
		return err
	}
	var clients []client
	fit, used := 0, 0 // at the first refusal
	for g.isAlive() && (used == 0 || d.dialed < 3*fit) {
		batch, err := d.open("echo", batchSize)
		if err != nil {
			return err
		}
		if clients = append(clients, batch...); used == 0 && len(batch) < batchSize {
			fit, used = len(clients), g.charged()
		}
		if d.dialed%1000 == 0 && (*overTLS || d.dialed%20_000 == 0) {
			fmt.Println(len(clients), "clients admitted of", d.dialed)
		}
	}
	answered, err := ask(clients, ping)
	g.settle()
	figure("fit", fit)
	figure("used", used)
	figure("dialed", d.dialed)
	figure("missed", len(clients)-answered)
	figure("killed", max(readNumber(gatewayGroup+"/memory.events", "oom_kill "), count(!g.isAlive())))
	return err
}
