package backenddrain

import (
	"encoding/json"
	"log/slog"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/upstream"
)

// add reloads with one more service, whose only backend has the address of replica n and is listed as uri.
func (r *rig) add(service, uri, transport string, n int) {
	b := &upstream.Backend{URI: uri, Addrs: func() []netip.AddrPort { return []netip.AddrPort{addrOf(n)} }, Probe: r.probe}
	upstream.New([]*upstream.Backend{b}, upstream.Options{}, slog.New(slog.DiscardHandler))
	noAddress := func(netip.AddrPort) string { return "" }
	r.services = append(slices.Clone(r.services), Backend{Backend: b, Service: service, ListedAs: uri, Transport: transport, AddressURI: noAddress, CloseIdle: func() {}})
	r.Configure(r.services, sameName)
}

const feed = "ws://10.1.0.1:80/feed"

func TestHostAndPortReachEveryService(t *testing.T) {
	standalone(t, func(r *rig) {
		r.add("feed", feed, "", 1)
		r.add("wiki", "http://wiki.test:80/", "10.1.0.1:80", 1)
		r.add("mail", "tcp://10.1.0.1:8080", "", 9)
		r.drainHere("10.1.0.1:80", "")
		r.want("1/1/1/1/")
		r.undrainHere(feed, "")
		r.want("1/1//1/")
		r.undrainHere("10.1.0.1:80", "shop")
		r.want("/1//1/")
		r.undrainHere("10.1.0.1:80", "")
		r.want("////")
		r.wantError(r.DrainBackEnd("10.1.0.1:80", "", 0, false), "service feed has no other working backend")
	})
}

func TestHostNameReachesItsAddresses(t *testing.T) {
	standalone(t, func(r *rig) {
		r.add("feed", feed, "", 1)
		r.add("other site", "http://other.test:80/", "", 1)
		r.drainHere("app:80", "")
		r.want("1234/1234/1/")
		r.undrainHere(feed, "")
		pass(undrainMemory + time.Hour)
		r.want("1234/1234//")
		r.undrainHere("app:80", "")
		r.want("///")
	})
}

func TestHostAndPortStayDrainedAsServicesComeAndGo(t *testing.T) {
	standalone(t, func(r *rig) {
		r.add("feed", feed, "", 1)
		r.drainHere("10.1.0.1:80", "")
		next := newRig(r.t, r.o.Tasks)
		next.Restore(r.Snapshot())
		next.want("1/1")
		next.add("feed", feed, "", 1)
		next.add("api", "http://10.1.0.1:80/api/", "", 1)
		next.want("1/1/1/1")
		if len(next.local) != 1 {
			r.t.Errorf("the new process has the orders %+v, want only the operator's", next.local)
		}
	})
}

func TestUndrainOfAHostAndPortThatHasLeftTheDNS(t *testing.T) {
	standalone(t, func(r *rig) {
		r.drainHere(replica(1), "") // as release 1.9.0 stores it
		r.resolveTo(2)
		pass(2 * time.Second)
		r.undrainHere("10.1.0.1:80", "")
		r.resolveTo(1, 2)
		r.want("/")
	})
}

// Release 1.9.0 reads only the fields local and shared of a snapshot, and applies only orders for URIs.
func TestSnapshotHasTheURIsOfAHostAndPort(t *testing.T) {
	standalone(t, func(r *rig) {
		r.add("feed", feed, "", 1)
		if err := r.DrainBackEnd("10.1.0.1:80", "", time.Hour, true); err != nil {
			r.t.Fatal(err)
		}
		var saved struct{ Local []order }
		if err := json.Unmarshal(r.Snapshot(), &saved); err != nil {
			r.t.Fatal(err)
		}
		var uris []string
		for _, o := range saved.Local {
			if o.isDrain() && time.Until(o.deadline()) == time.Hour {
				uris = append(uris, o.URI)
			}
		}
		if want := []string{replica(1), feed}; !slices.Equal(uris, want) {
			r.t.Errorf("the snapshot drains %q, want %q", uris, want)
		}
	})
}
