//go:build linux

package e2e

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
			n := &newcomer{t: t, dir: testFolder(t), network: freeNetwork(t), port: itoa(freePort())}
			public := n.network + ".1"
			n.members = []string{public}
			backend := wsBackend(t, n.network+".2", echoMessages).addr + "/"
			if c.behind == "tcp" {
				backend = newServer(t, n.network+".2", func(c net.Conn) { _, _ = io.Copy(c, c) }).addr
			}
			n.flags = []string{"--behind", c.behind + "://" + backend, "--front", "http://" + public + ":" + n.port + "/app/"}
			if c.cluster {
				n.members = []string{n.network + ".11", n.network + ".12"}
				n.flags = append(n.flags, "--hosts", strings.Join(n.members, ","))
			}
			if c.firewall {
				n.flags = append(n.flags, "--firewall")
			}
			n.run("gateway.xml")

			ctx, cancel := context.WithTimeout(t.Context(), 4*patience)
			defer cancel()
			conn, err := client.Dial(ctx, "ws://"+public+":"+n.port+"/app/", client.Options{
				DialContext: new(net.Dialer).DialContext, MaxMessage: -1, Ping: -1, AnswerTimeout: patience, HandshakeTimeout: patience,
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
					t.Fatalf("got a message of %d bytes, want %d", len(m.Data), len(message))
				}
				echo = append(echo, m.Data...)
			}
			if err := <-sent; err != nil || !bytes.Equal(echo, message) {
				t.Errorf("the echo differs, or the message was not sent: %v", err)
			}
		})
	}
}

// echoMessages is a WebSocket backend that sends each message back in one frame.
func echoMessages(_ *http.Request, c *wsConn) {
	conn := struct {
		io.Reader
		io.Writer
	}{c.in, c.Conn}
	for {
		data, op, err := wsutil.ReadClientData(conn)
		if err != nil || wsutil.WriteServerMessage(conn, op, data) != nil {
			return
		}
	}
}
