package acme

import (
	"context"
	"errors"
	"maps"
	"os"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A fleet is a set of Managers that call each other directly, and their CA. Without gossip, hours of virtual time are cheap.
type fleet struct {
	t         *testing.T
	ca        *fakeCA
	log       testkit.Log
	configure func(*Options) // may be nil

	mu      sync.Mutex // also orders the delivery of states
	members map[string]*Manager
	changed chan struct{}
}

// runFleet calls test with an empty fleet in virtual time.
func runFleet(t *testing.T, test func(*fleet)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{t: t, ca: newFakeCA(), members: make(map[string]*Manager), changed: make(chan struct{}, 1)}
		go f.gossip(t.Context())
		defer func() {
			for name := range f.running() {
				f.stop(name)
			}
			time.Sleep(time.Minute) // certmagic does not wait for the goroutine of its lock file
			if t.Failed() {
				t.Log(f.log.String())
			}
		}()
		test(f)
	})
}

func (f *fleet) running() map[string]*Manager {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.members)
}

func (f *fleet) republish() {
	select {
	case f.changed <- struct{}{}:
	default:
	}
}

// gossip tells the members each other's changed states, with a delay.
func (f *fleet) gossip(ctx context.Context) {
	told := make(map[[2]*Manager]string)
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.changed:
		}
		time.Sleep(100 * time.Millisecond)
		f.mu.Lock()
		for name, from := range f.members {
			state := from.State()
			for _, to := range f.members {
				if pair := [2]*Manager{from, to}; to != from && told[pair] != string(state) {
					told[pair] = string(state)
					to.Hear(name, state)
				}
			}
		}
		f.mu.Unlock()
	}
}

// start starts a member with a folder. previous is its Manager before a reload, or nil.
func (f *fleet) start(name, folder string, previous *Manager) *Manager {
	o := Options{
		Directory: fakeURL + "/directory", Folder: folder, Hosts: []string{sampleHost}, HTTP: true, TLS: true,
		Starting: previous == nil, Changed: f.republish, Log: f.log.Logger().With("self", name),
	}
	o.Ask = func(ctx context.Context, member string, q []byte) ([]byte, error) {
		if all := f.running(); all[member] != nil && all[name] != nil && ctx.Err() == nil {
			return all[member].Respond(q), nil
		}
		return nil, errors.New("no such member is online")
	}
	if f.configure != nil {
		f.configure(&o)
	}
	m := New(o)
	if previous != nil {
		m.Inherit(previous)
	}
	m.configure()
	m.issuer.client.Transport = boundedTransport{f.ca}
	f.mu.Lock()
	for other, peer := range f.members {
		m.Hear(other, Unheard)
		peer.Hear(name, Unheard)
	}
	f.members[name] = m
	f.mu.Unlock()
	m.wg.Go(m.run)
	f.republish()
	return m
}

// startAll starts n members with empty folders. Their names are the numbers from 0.
func (f *fleet) startAll(n int) {
	for i := range n {
		f.start(strconv.Itoa(i), f.t.TempDir(), nil)
	}
}

// stop ends a member, which tells the others nothing any more.
func (f *fleet) stop(name string) *Manager {
	f.mu.Lock()
	m := f.members[name]
	delete(f.members, name)
	for _, peer := range f.members {
		peer.Forget(name)
	}
	f.mu.Unlock()
	m.Close()
	return m
}

// hasCertificate reports whether every member has stored the CA's latest certificate for sampleHost.
func (f *fleet) hasCertificate() bool {
	synctest.Wait()
	for _, m := range f.running() {
		if b := m.storage.read(m.ctx, sampleHost); b == nil || b.leaf.SerialNumber.Int64() != int64(f.issued()) {
			return false
		}
	}
	return true
}

func (f *fleet) issued() (n int) {
	f.ca.with(func() { n = f.ca.issued })
	return n
}

// wantCertificate advances the clock, and then checks that all members have the latest of the issued certificates.
func (f *fleet) wantCertificate(after time.Duration, issued int) {
	f.t.Helper()
	time.Sleep(after)
	if has := f.hasCertificate(); !has || f.issued() != issued {
		f.t.Fatalf("after %v: all members have the latest certificate: %v; %d issued, want %d", after, has, f.issued(), issued)
	}
}

// damage replaces the contents of a file in a member's folder.
func damage(m *Manager, key string, change func([]byte) []byte) {
	old, _ := os.ReadFile(m.storage.Filename(key))
	testkit.Must(0, m.storage.Store(context.Background(), key, change(old)))
}
