// Goclients is an illness.Library for package client. The drill also builds it with the package of every release,
// so it uses only what the first release has, and stays in one file.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/client"
)

type plan struct {
	URI       string
	Entrances []netip.Addr
	Sources   []net.IP
	Firewall  struct{ Address, File string }
}

func main() {
	var p plan
	if err := json.Unmarshal([]byte(os.Args[1]), &p); err != nil {
		log.Fatal(err)
	}
	var running sync.WaitGroup
	for i := range p.Sources {
		running.Go(func() { p.run(i) })
	}
	running.Wait()
}

func (p *plan) run(i int) {
	ctx := context.Background()
	report := func(event string) { fmt.Println(i, time.Now().UnixMilli(), event) }
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: p.Sources[i]}, Control: p.checkFirewall}
	var c *client.Client
	c, err := client.New(p.URI, client.Options{LookupNetIP: p.lookup, DialContext: dialer.DialContext}, client.Handlers{
		Message: func(m client.Message) { report(string(m.Data)) },
		State: func(s client.State) {
			switch s.Phase {
			case client.Connecting:
				report("attempt")
			case client.Open:
				_ = c.Send(ctx, client.Message{Text: true, Data: []byte("hello")}) // a failure shows as the next attempt
			}
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	log.Print(c.Run(ctx))
}

func (p *plan) lookup(_ context.Context, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip}, nil
	}
	return slices.Clone(p.Entrances), nil
}

// checkFirewall refuses a connection to the blocked address.
func (p *plan) checkFirewall(_, address string, _ syscall.RawConn) error {
	if _, err := os.Stat(p.Firewall.File); err == nil && address == p.Firewall.Address {
		return syscall.ECONNREFUSED
	}
	return nil
}
