//go:build linux

package harness

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// A Broker is a message broker of the system's packages. It may be restarted,
// and is then found at the same addresses.
type Broker struct {
	*Process
	Dir, Name string
	Env, Argv []string
	Addrs     map[string]string // by the parameter that names them in a recipe
}

// Run starts the broker and waits until it takes connections.
func (b *Broker) Run(t *testing.T) *Broker {
	t.Helper()
	b.Process = Start(t, b.Dir, b.Name, b.Env, b.Argv...)
	for _, addr := range b.Addrs {
		Eventually(t, 3*Patience, func() bool { return b.Ended() || Reachable(addr) }, "%s does not listen on %s", b.Name, addr)
	}
	if b.Ended() {
		t.Fatalf("%s has ended:\n%s", b.Name, b.Tail(20))
	}
	return b
}

// Restart ends the broker in order and starts it again.
func (b *Broker) Restart(t *testing.T) {
	t.Helper()
	b.Signal(syscall.SIGTERM)
	b.Exit(Patience)
	b.Run(t)
}

func Reachable(addr string) bool {
	c, err := net.Dial("tcp4", addr)
	if err == nil {
		c.Close()
	}
	return err == nil
}

// BrokerAddr is an address for a broker: the fleet's port on a host without a
// member.
func (f *Fleet) BrokerAddr(host int) string { return fmt.Sprintf("%s.%d:%d", f.Network, host, f.Port) }

// Mosquitto listens for MQTT and, on another address, for MQTT over WebSocket;
// its library for that knows no loopback address but 127.0.0.1.
func Mosquitto(t *testing.T, f *Fleet) *Broker {
	t.Helper()
	path, plain, ws := Installed(t, "mosquitto", "mosquitto"), f.BrokerAddr(201), fmt.Sprintf("127.0.0.1:%d", FreePort())
	listener := func(addr, protocol string) string {
		host, port, _ := net.SplitHostPort(addr)
		return "listener " + port + " " + host + "\nprotocol " + protocol + "\n"
	}
	file := filepath.Join(f.Dir, "mosquitto.conf")
	if err := os.WriteFile(file, []byte("allow_anonymous true\n"+listener(plain, "mqtt")+listener(ws, "websockets")), 0o600); err != nil {
		t.Fatal(err)
	}
	return (&Broker{
		Dir: f.Dir, Name: "mosquitto", Argv: []string{path, "-c", file}, Addrs: map[string]string{"broker": plain, "ws": ws},
	}).Run(t)
}

func RedisServer(t *testing.T, f *Fleet) *Broker {
	t.Helper()
	path, addr := Installed(t, "redis-server", "redis-server"), f.BrokerAddr(201)
	host, port, _ := net.SplitHostPort(addr)
	return (&Broker{
		Dir: f.Dir, Name: "redis", Argv: []string{path, "--bind", host, "--port", port, "--save", ""}, Addrs: map[string]string{"broker": addr},
	}).Run(t)
}
