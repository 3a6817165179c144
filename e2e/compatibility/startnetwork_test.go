//go:build linux

package compatibility

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The faults of startSteps that concern names, addresses and ports.

// echoAt renders an echo service that is named after its accept.
func echoAt(uri, options string) string {
	return "<service>" + harness.Elements("name", uri, "accept", uri, "type", "echo") + options + "</service>"
}

func (k *takeover) clusterAt(addr, settings string) string {
	return "<cluster>" + harness.Elements("name", k.F.Cluster, "accept", "tcp://"+addr) + settings + "</cluster>"
}

// take returns a fault that occupies an address.
func (k *takeover) take(network, addr string) fault {
	var holder io.Closer
	listen := func() (err error) {
		if network == "udp" {
			holder, err = net.ListenPacket(network, addr)
		} else {
			holder, err = net.Listen(network, addr)
		}
		return err
	}
	return fault{
		spoil: func() {
			if k.lab != nil {
				k.must(k.lab.Enter(0, listen))
			} else {
				k.must(listen())
			}
			k.t.Cleanup(func() { _ = holder.Close() })
		},
		repair: func() { k.must(holder.Close()) },
	}
}

func takenProfilePort(k *takeover) fault {
	addr := k.freeAddr()
	k.addFlags("--pprof " + addr)
	f := k.take("tcp", addr)
	f.afterwards = func() bool { return responds("http://"+addr+"/debug/pprof/goroutine", http.StatusOK) }
	return f
}

func takenTCPPort(k *takeover) fault {
	addr := k.freeAddr()
	k.nextServices += echoAt("ws://"+addr+"/", "")
	f := k.take("tcp", addr)
	f.afterwards = func() bool {
		r, err := harness.Ask(k.dial, addr, "ws://"+addr+"/")
		return err == nil && r.Status == http.StatusSwitchingProtocols
	}
	return f
}

func takenUDPPort(k *takeover) fault {
	addr := k.freeAddr()
	k.nextServices = echoAt("udp://"+addr, "")
	f := k.take("udp", addr)
	f.afterwards = func() bool {
		c, err := net.Dial("udp", addr)
		k.must(err)
		defer func() { _ = c.Close() }()
		k.must(c.SetDeadline(time.Now().Add(time.Second)))
		_, _ = c.Write([]byte("hello"))
		n, _ := c.Read(make([]byte, 10))
		return n == len("hello")
	}
	return f
}

func takenProbePort(k *takeover) fault {
	addr := k.freeAddr()
	k.nextSettings = harness.Elements("kz:probe.listen", addr)
	return k.take("tcp", addr)
}

func takenClusterPort(k *takeover) fault {
	addr := k.freeAddr()
	k.nextServices = k.clusterAt(addr, "")
	return k.take("tcp", addr)
}

// brokenDNS concerns the names of an accept, the cluster, the probes and a backend.
func brokenDNS(mode harness.DNSMode) func(*takeover) fault {
	return func(k *takeover) fault {
		zone := k.F.UseDNS("timeout:30 attempts:5")
		zone.Set("gw.test", k.IP)
		zone.Set("backend.test", k.IP)
		accept, probes := harness.FreePort(), harness.FreePort()
		k.settings = harness.Elements("kz:probe.listen", fmt.Sprint("gw.test:", probes))
		k.services = k.clusterAt(fmt.Sprint("gw.test:", k.F.Gossip), "") + echoAt(fmt.Sprintf("ws://gw.test:%d/", accept), "") +
			harness.Svc("proxy", "proxy", "ws", "/proxy", harness.Elements("connect", fmt.Sprintf("ws://backend.test:%d/", accept)), "")
		return fault{
			spoil: func() { zone.SetModes(mode, mode) },
			meanwhile: func() bool {
				return accepts("tcp", fmt.Sprint(k.IP, ":", accept)) && responds(fmt.Sprintf("http://%s:%d/health", k.IP, probes), http.StatusOK)
			},
		}
	}
}

// loseAddress returns a fault that takes labAddress away.
func loseAddress(lab *harness.Lab) fault {
	return fault{
		spoil:  func() { lab.IP(0, "addr", "flush", "dev", "eth0") },
		repair: func() { lab.IP(0, "addr", "add", labAddress+"/24", "dev", "eth0") },
	}
}

// The accepts name the address and its interface, and the next configuration has more loops, each with its own sockets.
func lostAddress(k *takeover) fault {
	f := loseAddress(k.inLab(""))
	k.services = k.clusterAt(labAddress+":5941", "") + echoAt("ws://"+labAddress+":8001/", "") +
		echoAt("ws://gw.example.com:8002/", harness.Options("ws.bind", "@eth0:8002"))
	k.nextSettings = harness.Elements("kz:loops", "3")
	f.afterwards = func() bool {
		for addr, uri := range map[string]string{labAddress + ":8001": "ws://" + labAddress + ":8001/", labAddress + ":8002": "ws://gw.example.com:8002/"} {
			if r, err := harness.Ask(k.dial, addr, uri); err != nil || r.Status != http.StatusSwitchingProtocols {
				return false
			}
		}
		return true
	}
	return f
}

func lostAdvertisedAddress(k *takeover) fault {
	f := loseAddress(k.inLab(""))
	k.services = k.wildcardCluster()
	f.meanwhile = func() bool {
		out, _ := k.command(harness.Kzfast(k.t), "members").Output()
		return strings.Contains(string(out), fmt.Sprint(labAddress, ":", k.F.Gossip))
	}
	return f
}

func lostMulticastInterface(k *takeover) fault {
	lab := k.inLab("")
	create := func() {
		lab.IP(0, "link", "add", "feed0", "type", "veth", "peer", "name", "feed1")
		lab.IP(0, "link", "set", "feed0", "up")
	}
	create()
	k.nextServices = echoAt("udp://239.1.2.3:8001", harness.Options("udp.interface", "feed0"))
	return fault{spoil: func() { lab.IP(0, "link", "delete", "feed0") }, repair: create}
}
