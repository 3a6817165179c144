//go:build linux

package availability

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
)

const (
	socketPath  = "/socket"
	streamPath  = "/stream"
	requestPath = "/request"
)

// A backend is an application that knows nothing of kzfast, and never speaks first.
type backend struct{ clients *population }

func serveBackends(n *network, clients *population) {
	b, routes := backend{clients}, http.NewServeMux()
	routes.HandleFunc(socketPath, b.echo)
	routes.HandleFunc(streamPath, b.stream)
	routes.HandleFunc(requestPath, b.respond)
	server := &http.Server{Handler: routes}
	n.T.Cleanup(func() { server.Close() })
	for _, host := range backendHosts {
		var listener net.Listener
		n.must(n.Enter(host, func() (err error) {
			listener, err = net.Listen("tcp4", ":"+appPort)
			return err
		}))
		go server.Serve(listener)
	}
}

func (b backend) echo(w http.ResponseWriter, r *http.Request) {
	conn, _, _, err := ws.UpgradeHTTP(r, w)
	if err != nil {
		return
	}
	defer conn.Close()
	var sender *user
	for err == nil {
		var message []byte
		if message, _, err = wsutil.ReadClientData(conn); err == nil {
			sender = b.clients.arrived(string(message))
			awaitBeat()
			err = wsutil.WriteServerText(conn, message)
		}
	}
	if sender != nil {
		sender.report(closedAtBackend, time.Now(), err.Error())
	}
}

func (b backend) record(r *http.Request) {
	if r.Method == http.MethodPost { // clients and gateways may repeat a GET
		b.clients.arrived(r.FormValue("id"))
	}
}

func (b backend) stream(w http.ResponseWriter, r *http.Request) {
	b.record(r)
	w.Header().Set("Content-Type", "text/event-stream")
	for n := range b.clients.callTicks(r.Context()) {
		fmt.Fprintf(w, "data: %d\n\n", n)
		w.(http.Flusher).Flush()
	}
}

func (b backend) respond(w http.ResponseWriter, r *http.Request) {
	b.record(r)
	awaitBeat()
	io.WriteString(w, r.FormValue("id"))
}
