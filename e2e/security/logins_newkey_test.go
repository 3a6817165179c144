//go:build linux

package security

import (
	"context"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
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
	harness.Need(t, harness.NodeModules)
	r, staff := harness.NewRig(t, 1), newIssuer(t)
	module := harness.Elements("type", "jwt", "success", "required", "options", harness.Elements("keys", staff.URL, "issuer", "id", "audience", "gateway"))
	realm := harness.Elements("name", "staff", "authentication",
		harness.Elements("http-challenge-scheme", "Bearer", "http-query-parameter", "token", "login-modules", harness.Elements("login-module", module)))
	m := r.Run(0, harness.Svc("echo", "echo", "ws", "/echo", "", "<realm-name>staff</realm-name><authorization-constraint><require-valid-user/></authorization-constraint>")+
		harness.Elements("security", harness.Elements("realm", realm)))
	uri := func() string {
		return "ws://" + m.Addr() + "/echo?token=" + strings.TrimPrefix(staff.token(t), "Authorization: Bearer ")
	}
	if res, err := harness.Ask(harness.Plain, m.Addr(), uri()); err != nil || res.Status != http.StatusSwitchingProtocols {
		t.Fatalf("the first key: %+v, %v", res, err)
	}
	staff.rotate(t)
	rotated := uri()
	if res, err := harness.Ask(harness.Plain, m.Addr(), rotated); err != nil || res.Status != http.StatusServiceUnavailable || res.Header.Get("Retry-After") == "" {
		t.Fatalf("the new key: %+v, %v; want 503 with Retry-After", res, err)
	}

	node := harness.Start(t, r.Dir, "node", nil, "env", "-C", harness.Absolute(t, "node"), "node", "--input-type=module", "-e", nodeWithToken, rotated)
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
	node.WaitFor("open", 0, 2*harness.Patience)
	if s := harness.Await(t, states); s.Phase != client.Open {
		t.Errorf("the Go client gives up: %v", s.Err)
	}
	if log := m.Text(0); strings.Contains(log, "back end failed") {
		t.Errorf("the issuer counts as down:\n%s", log)
	}
}
