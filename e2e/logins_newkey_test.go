//go:build linux

package e2e

import (
	"context"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
)

// nodeWithToken connects kzfast.js to the URL in its argument, and prints what happens.
const nodeWithToken = `
import WebSocket from 'ws';
import { ReconnectingWebSocket } from '../../client/js/kzfast.js';
const socket = new ReconnectingWebSocket(process.argv[1], { WebSocket, maxDelay: 500 });
socket.onclose = (e) => console.log('close', e.reason, e.willReconnect);
socket.onopen = () => console.log('open');
`

// A token with a signing key that is newer than the last fetch gets 503 with Retry-After, so both
// of our clients get in by themselves once the keys have been fetched again.
func TestClientsRetryUntilNewSigningKeyIsFetched(t *testing.T) {
	t.Parallel()
	need(t, nodeModules)
	r, staff := newRig(t, 1), newIssuer(t)
	module := elements("type", "jwt", "success", "required", "options", elements("keys", staff.URL, "issuer", "id", "audience", "gateway"))
	realm := elements("name", "staff", "authentication",
		elements("http-challenge-scheme", "Bearer", "http-query-parameter", "token", "login-modules", elements("login-module", module)))
	m := r.run(0, svc("echo", "echo", "ws", "/echo", "", "<realm-name>staff</realm-name><authorization-constraint><require-valid-user/></authorization-constraint>")+
		elements("security", elements("realm", realm)))
	uri := func() string {
		return "ws://" + m.addr() + "/echo?token=" + strings.TrimPrefix(staff.token(t), "Authorization: Bearer ")
	}
	if res, err := ask(plain, m.addr(), uri()); err != nil || res.status != http.StatusSwitchingProtocols {
		t.Fatalf("the first key: %+v, %v", res, err)
	}
	staff.rotate(t)
	rotated := uri()
	if res, err := ask(plain, m.addr(), rotated); err != nil || res.status != http.StatusServiceUnavailable || res.header.Get("Retry-After") == "" {
		t.Fatalf("the new key: %+v, %v; want 503 with Retry-After", res, err)
	}

	node := start(t, r.dir, "node", nil, "env", "-C", absolute(t, "node"), "node", "--input-type=module", "-e", nodeWithToken, rotated)
	states := make(chan client.State, 1)
	c, err := client.New(rotated, client.Options{DialContext: new(net.Dialer).DialContext, Retry: client.Retry{Cap: 500 * time.Millisecond}}, client.Handlers{State: func(s client.State) {
		if s.Phase == client.Open || s.Final {
			select {
			case states <- s:
			default:
			}
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(ctx) })
	defer running.Wait()
	defer stop()
	node.waitFor("open", 0, 2*patience)
	if s := await(t, states); s.Phase != client.Open {
		t.Errorf("the Go client gives up: %v", s.Err)
	}
	if log := m.text(0); strings.Contains(log, "back end failed") {
		t.Errorf("the issuer counts as down:\n%s", log)
	}
}
