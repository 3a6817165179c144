//go:build linux

package scenario

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A renewal is a member whose certificate is replaced while clients stay and others come.
type renewal struct {
	m      *harness.Member
	store  string         // its key store
	next   [][]byte       // what the store will hold, one after the other
	number map[string]int // place in next, by the certificate
	trust  *tls.Config    // of the clients
	newest atomic.Int32   // number of the newest certificate that a client got
	door   chan struct{}  // holds one for each resident that enters: their handshakes have a time limit
	over   chan struct{}

	mu      sync.Mutex
	Lost    []error        // residents that missed an echo
	Refused []error        // newcomers that did not get in, or got a certificate that had been replaced
	Entered int            // newcomers that got in
	Delays  harness.Spread // from each change to the first client with the new certificate
}

// Renew lets residents stay and talk while so many newcomers a second enter, and replaces
// the certificate that many times, with a pause before each.
func Renew(t *testing.T, residents, perSecond, times int, pause time.Duration) *renewal {
	t.Helper()
	rig := harness.NewRig(t, 1)
	r := &renewal{
		m: rig.Members[0], store: filepath.Join(rig.Dir, "store.pem"), number: make(map[string]int),
		trust: &tls.Config{RootCAs: x509.NewCertPool()}, door: make(chan struct{}, 20), over: make(chan struct{}),
	}
	for i := range times + 1 {
		store, authority := harness.MakeCertificate(t, r.m.IP)
		pair, err := tls.LoadX509KeyPair(store, store)
		if err != nil {
			t.Fatal(err)
		}
		r.number[string(pair.Certificate[0])] = i
		r.next = append(r.next, harness.ReadFile(t, store))
		r.trust.RootCAs.AppendCertsFromPEM(harness.ReadFile(t, authority))
	}
	r.replace(t, 0)
	rig.Run(0, harness.Svc("echo", "echo", "wss", "/echo", "", "")+`<security><keystore><file>`+r.store+`</file></keystore></security>`)

	var clients, inside sync.WaitGroup
	inside.Add(residents)
	for range residents {
		clients.Go(func() { r.reside(inside.Done) })
	}
	inside.Wait()
	clients.Go(func() { r.receive(perSecond) })
	for i := 1; i <= times; i++ {
		time.Sleep(pause)
		r.replace(t, i)
		changed := time.Now()
		harness.Eventually(t, harness.Patience, func() bool { return int(r.newest.Load()) == i }, "no client gets certificate %d", i)
		r.Delays = append(r.Delays, time.Since(changed))
	}
	close(r.over)
	clients.Wait()
	return r
}

// replace writes the store: in place and by another file in turns, as tools do.
func (r *renewal) replace(t *testing.T, i int) {
	t.Helper()
	file := r.store
	if i%2 == 1 {
		file += ".new"
	}
	err := os.WriteFile(file, r.next[i], 0o600)
	if err == nil && file != r.store {
		err = os.Rename(file, r.store)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// enter opens a WebSocket with an echo, and holds which certificate it got.
func (r *renewal) enter() (*harness.WSConn, error) {
	before := r.newest.Load()
	got := -1
	c, err := harness.Open(func(addr string) (net.Conn, error) {
		c, err := tls.DialWithDialer(&net.Dialer{Timeout: harness.DialTime}, "tcp4", addr, r.trust)
		if err != nil {
			return nil, err
		}
		got = r.number[string(c.ConnectionState().PeerCertificates[0].Raw)]
		return c, nil
	}, r.m.Addr(), r.m.URI())
	if err != nil {
		return nil, err
	}
	if got < int(before) {
		c.Close()
		return nil, fmt.Errorf("got certificate %d after another client had got %d", got, before)
	}
	for n := r.newest.Load(); int(n) < got && !r.newest.CompareAndSwap(n, int32(got)); n = r.newest.Load() {
	}
	if err := c.Echo("here I am"); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// reside is the goroutine of a client that stays until the end and talks to the last.
func (r *renewal) reside(inside func()) {
	r.door <- struct{}{}
	c, err := r.enter()
	<-r.door
	inside()
	for n, last := 0, false; err == nil && !last; n++ {
		select {
		case <-r.over:
			last = true
		case <-time.After(rand.N(2 * time.Second)):
		}
		err = c.Echo(fmt.Sprintf("message %d", n))
	}
	if c != nil {
		c.Close()
	}
	r.note(&r.Lost, err)
}

// receive lets newcomers in at a steady rate, however long each takes.
func (r *renewal) receive(perSecond int) {
	var newcomers sync.WaitGroup
	defer newcomers.Wait()
	tick := time.NewTicker(time.Second / time.Duration(perSecond))
	defer tick.Stop()
	for {
		select {
		case <-r.over:
			return
		case <-tick.C:
			newcomers.Go(func() {
				c, err := r.enter()
				if err == nil {
					c.Close()
				}
				r.note(&r.Refused, err)
			})
		}
	}
}

// note keeps err, and counts newcomers without one.
func (r *renewal) note(list *[]error, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case err != nil:
		*list = append(*list, err)
	case list == &r.Refused:
		r.Entered++
	}
}
