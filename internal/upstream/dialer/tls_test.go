package dialer

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestWaitForAHandshakeSlotIsNotTheServersDelay(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const timeout = 4 * time.Second
	identity := testkit.NewIdentity("localhost")
	responds := func(c net.Conn) {
		_, _ = io.Copy(io.Discard, tls.Server(c, &tls.Config{Certificates: []tls.Certificate{identity.Cert}}))
	}
	hangs := func(c net.Conn) { _, _ = io.Copy(io.Discard, c) }
	for _, tt := range []struct {
		name   string
		server func(net.Conn)
		wait   time.Duration
		want   error
	}{
		{"the server responds", responds, timeout + timeout/8, nil},
		{"the server hangs", hangs, timeout / 8, os.ErrDeadlineExceeded},
		{"no slot becomes free", responds, time.Hour, os.ErrDeadlineExceeded},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			e, isTaken, release := newEngine(t), make(chan struct{}, 2), make(chan struct{})
			config := &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(tls.ConnectionState) error {
				isTaken <- struct{}{}
				select {
				case <-release:
				case <-t.Context().Done():
				}
				return nil
			}}
			path := &Path{TLS: &TLS{handshaker: engine.NewHandshaker(config, engine.HandshakeOptions{Client: true, Max: 1, Timeout: timeout})}}
			first := session.DialInfo{Addr: serve(t, responds), Path: path}
			go func() { _, _ = DialContext(t.Context(), e.Loop(0), first) }()
			<-isTaken
			defer time.AfterFunc(tt.wait, func() { close(release) }).Stop()
			if _, err := DialContext(t.Context(), e.Loop(0), session.DialInfo{Addr: serve(t, tt.server), Path: path}); !errors.Is(err, tt.want) {
				t.Errorf("got %v, want %v", err, tt.want)
			}
		})
	}
}
