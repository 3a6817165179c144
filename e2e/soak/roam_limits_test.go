//go:build linux

package soak

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/wsproto"
)

// newRoamer returns a client on a network without faults.
func (c *roamCluster) newRoamer(name, scheme, service string) *roamer {
	return &roamer{roamKind: roamKind{service: service, scheme: scheme}, cluster: c, network: c.networkTo(c.Members[0], nil), name: name}
}

func TestResumableClientAndBackendBothWriteBeforeTheyRead(t *testing.T) {
	t.Parallel()
	const messageBytes, messages = 64 << 10, 256
	part := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, messageBytes) }
	serve := func(_ *http.Request, ws *harness.WSConn) {
		for i := range messages {
			ws.Reply(0x80|byte(wsproto.OpBinary), part(i))
		}
		for i := range messages {
			if got, _ := nextMessage(ws); !bytes.Equal(got, part(i)) {
				return
			}
		}
		ws.Reply(0x80|byte(wsproto.OpBinary), part(messages))
		_, _ = nextMessage(ws)
	}
	c := newRoamCluster(t, roamSpec{members: 1, serve: serve})
	for _, service := range []string{"proxy", "upgrade", "upgrade-handover"} {
		ctx, cancel := context.WithTimeout(c.Ctx, harness.Patience)
		defer cancel()
		conn, err := c.newRoamer("bulk", "ws", service).dial(ctx, nil)
		for i := 0; i < messages && err == nil; i++ {
			err = conn.Write(ctx, client.Message{Data: part(i)})
		}
		if err != nil {
			t.Fatalf("%s: %v", service, err)
		}
		for i := range messages + 1 {
			if m, err := conn.Read(ctx); !bytes.Equal(m.Data, part(i)) {
				t.Fatalf("%s%s: message %d is wrong: %v", integrity.MarkRead(err), service, i, err)
			}
		}
		_ = conn.Close(wsproto.CodeNormal, "")
	}
}

// The grace period is longer than the test waits.
func TestAbortOfAResumableStreamReachesTheBackend(t *testing.T) {
	t.Parallel()
	c := newRoamCluster(t, roamSpec{members: 2})
	for i := range 8 {
		c.returnsTo = []*harness.Member{c.Members[i/2%2]} // half of the aborts are relayed
		r := c.newRoamer(fmt.Sprint("abort-", i), "https", "events")
		r.http2 = i&1 != 0
		base := r.httpTransport()
		base.DisableKeepAlives = true
		ctx, cancel := context.WithCancel(c.Ctx)
		defer cancel()
		res, err := r.post(ctx, &client.Transport{Base: base}, "")
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		if r.network.begin(); i&4 != 0 {
			cancel()
		} else {
			res.Body.Close()
		}
		harness.Eventually(t, harness.Patience, func() bool { return c.hasEnded(r.name) }, "the backend did not see %s", r.name)
	}
	if all := c.failed(); len(all) > 0 {
		t.Error(all)
	}
}

func TestOnlyTheClientsOfAKilledOwnerLoseTheirSessions(t *testing.T) {
	t.Parallel()
	w := &roamCrowd{roamCluster: newRoamCluster(t, roamSpec{members: 2, profile: "fast"})}
	victim, survivor := w.Members[0], w.Members[1]
	w.returnsTo = []*harness.Member{survivor}
	var told atomic.Int64
	kinds := roamKinds()
	for _, kind := range kinds {
		w.add(kind, survivor, nil, w.wantNoError)
	}
	for _, kind := range kinds {
		w.add(kind, victim, nil, func(r *roamer, err error) {
			// An event stream with IDs starts over, as it does without the option.
			if told.Add(1); !errors.Is(err, client.ErrSessionLost) && !strings.Contains(fmt.Sprint(err), r.name+" #0 ") {
				w.failf("%s of the killed owner: %v", r.name, err)
			}
		})
	}
	w.awaitMessages(w.roamers, 1)
	w.mu.Lock()
	for _, r := range w.roamers[len(kinds):] {
		delete(w.requests, r.name)
		r.hasLostOwner = true
	}
	w.mu.Unlock()
	victim.Kill()
	w.await("each client of the owner knows", func() bool { return told.Load() == int64(len(kinds)) })
	w.roamers = w.roamers[:len(kinds)]
	w.awaitMessages(w.roamers, 5)
	w.finish()
}

func TestAbsentClientsOfFloodingBackendsStayWithinTheBudget(t *testing.T) {
	t.Parallel()
	harness.UsePlainBuild(t)
	const clients, memoryLimit = 120, 64 << 20 // their windows would take twice the budget
	const budget = memoryLimit / 4
	flood := func(_ *http.Request, ws *harness.WSConn) {
		frame := wsproto.AppendFrame(nil, wsproto.OpBinary, make([]byte, 16<<10))
		for _, err := nextMessage(ws); err == nil; {
			_, err = ws.Write(frame)
		}
	}
	c := newRoamCluster(t, roamSpec{members: 1, serve: flood, env: []string{fmt.Sprint("GOMEMLIMIT=", memoryLimit)}})
	m := c.Members[0]
	kept := func() float64 {
		bytes := sumOf("gateway_resumable_kept_bytes", "", m)
		if bytes > budget {
			t.Fatalf("%v bytes are kept, the budget is %d", bytes, budget)
		}
		return bytes
	}
	for i := range clients / 2 {
		ws, res, err := harness.Knock(harness.Plain, m.Addr(), c.url("ws", "proxy"), "Kz-Session: word")
		if err != nil || res.Status != http.StatusSwitchingProtocols {
			t.Fatalf("client %d: %+v, %v", i, res, err)
		}
		ws.Says(t, "begin")
		for range 2 { // the greeting, and the first of the flood
			if _, _, err := ws.AnyFrame(); err != nil {
				t.Fatal(err)
			}
		}
		ws.Close()
		r := c.newRoamer(fmt.Sprint(i, "&flood"), "http", "events")
		stream, err := r.post(c.Ctx, r.httpTransport(), "")
		if err != nil {
			t.Fatal(err)
		}
		_, _ = stream.Body.Read(make([]byte, 1))
		stream.Body.Close()
		if i%10 == 0 {
			kept()
		}
	}
	harness.Eventually(t, harness.Patience, func() bool {
		evicted := sumOf("gateway_resumable_dropped_total", `"memory"`, m)
		return kept() > 0 && evicted > 0 && evicted+sumOf("gateway_resumable_absent", "", m) == clients
	}, "not every client is absent or evicted")
	if resident := m.Resident(); resident > 2*memoryLimit {
		t.Errorf("%d bytes are resident, the limit is %d", resident, memoryLimit)
	}
	w := &roamCrowd{roamCluster: c}
	w.add(roamKind{service: "events", scheme: "http", run: (*roamer).readByTransport}, m, nil, w.wantNoError)
	w.awaitMessages(w.roamers, 5)
	w.finish()
}
