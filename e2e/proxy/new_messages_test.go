//go:build linux

package proxy

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/wsproto"
)

// Every proxy that 'kzfast new' writes passes a message of more than 16 MiB, to the backend and back.
func TestNewProxyPassesLargeMessages(t *testing.T) {
	t.Parallel()
	message := make([]byte, 17<<20)
	rand.Read(message)
	for name, c := range map[string]struct {
		behind            string
		firewall, cluster bool
	}{
		"ws":                    {behind: "ws"},
		"tcp":                   {behind: "tcp"},
		"ws in a cluster":       {behind: "ws", cluster: true},
		"ws behind a firewall":  {behind: "ws", firewall: true},
		"tcp behind a firewall": {behind: "tcp", firewall: true},
		"http with a WebSocket": {behind: "http"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := &perimeter.Newcomer{T: t, Dir: harness.TestFolder(t), Network: harness.FreeNetwork(t), Port: harness.Itoa(harness.FreePort())}
			public := n.Network + ".1"
			n.Members = []string{public}
			backend := harness.WSBackend(t, n.Network+".2", echoMessages).Addr + "/"
			if c.behind == "tcp" {
				backend = harness.NewServer(t, n.Network+".2", func(c net.Conn) { _, _ = io.Copy(c, c) }).Addr
			}
			n.Flags = []string{"--behind", c.behind + "://" + backend, "--front", "http://" + public + ":" + n.Port + "/app/"}
			if c.cluster {
				n.Members = []string{n.Network + ".11", n.Network + ".12"}
				n.Flags = append(n.Flags, "--hosts", strings.Join(n.Members, ","))
			}
			if c.firewall {
				n.Flags = append(n.Flags, "--firewall")
			}
			n.Run("gateway.xml")

			ctx, cancel := context.WithTimeout(t.Context(), 4*harness.Patience)
			defer cancel()
			conn, err := client.Dial(ctx, "ws://"+public+":"+n.Port+"/app/", client.Options{
				DialContext: new(net.Dialer).DialContext, MaxMessage: -1, Ping: -1, AnswerTimeout: harness.Patience, HandshakeTimeout: harness.Patience,
			})
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close(wsproto.CodeNormal, "")
			sent := make(chan error, 1)
			go func() { sent <- conn.Write(ctx, client.Message{Data: message}) }()
			var echo []byte
			for len(echo) < len(message) {
				m, err := conn.Read(ctx)
				if err != nil {
					t.Fatalf("after %d bytes: %v", len(echo), err)
				}
				if c.behind != "tcp" && len(m.Data) != len(message) {
					t.Fatalf(integrity.Marker+"got a message of %d bytes, want %d", len(m.Data), len(message))
				}
				echo = append(echo, m.Data...)
			}
			if err := <-sent; err != nil || !bytes.Equal(echo, message) {
				t.Errorf("%sthe echo differs, or the message was not sent: %v", integrity.MarkRead(err), err)
			}
		})
	}
}

// echoMessages is a WebSocket backend that sends each message back in one frame.
func echoMessages(_ *http.Request, c *harness.WSConn) {
	conn := struct {
		io.Reader
		io.Writer
	}{c.In, c.Conn}
	for {
		data, op, err := wsutil.ReadClientData(conn)
		if err != nil || wsutil.WriteServerMessage(conn, op, data) != nil {
			return
		}
	}
}
