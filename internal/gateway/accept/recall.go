package accept

import (
	"crypto/tls"
	"net"
	"net/netip"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/nethttp"
)

// CanRecall reports whether q, which net/http serves, can go on in the new process. The lock of its list is held.
func CanRecall(q *nethttp.Request) bool {
	c, _ := withoutProxy(q.Conn())
	return q.IsDownload() && engine.IsInterruptible(c)
}

// RecallDownloads has net/http give its downloads back to the loops. It does not wait for that.
func (ls Handover) RecallDownloads() {
	ls.Pages.Requests.Each(func(q *nethttp.Request) {
		if CanRecall(q) {
			q.Recall(ls.attachDownload)
		}
	})
}

func (ls Handover) attachDownload(d *front.Download) {
	c, proxied := withoutProxy(d.Conn.Conn)
	open := func(t accepted) engine.Handler {
		if t = asClient(proxied, t); t.RemoteAddr() != d.Conn.Client {
			t = forwarded{t, d.Conn.Client, nil}
		}
		return ls.Workers[t.Loop().Index()].OpenDownload(t, d)
	}
	var err error
	if _, secure := c.(interface{ ConnectionState() tls.ConnectionState }); secure {
		err = ls.Engine.AttachTLS(c, d.Pipelined(), func(t *engine.TLS) engine.Handler { return open(t) })
	} else {
		err = ls.Engine.Attach(c, d.Pipelined(), func(t *engine.Conn) engine.Handler { return open(t) })
	}
	if err != nil {
		_ = d.File.Close() // it was only read
		ls.Log.Debug("download not taken back", "err", err)
	}
}

// withoutProxy returns a lent connection as the engine has detached it, and the client that the PROXY protocol has named.
func withoutProxy(c net.Conn) (net.Conn, netip.AddrPort) {
	if p, ok := c.(*proxyClientConn); ok {
		return p.Conn, p.client
	}
	return c, netip.AddrPort{}
}

// IsLending reports whether net/http has a request, or a socket, other than those of the requests with these ids.
func (ls Handover) IsLending(except map[uint32]bool) bool {
	others := false
	ls.Pages.Requests.Each(func(q *nethttp.Request) { others = others || !except[q.ID] })
	return others || ls.Engine.Away() > ls.lentSockets()
}

// lentSockets returns the number of sockets on which net/http is serving a request.
func (ls *Listeners) lentSockets() (n int) {
	ls.Pages.Requests.Each(func(q *nethttp.Request) {
		if _, isStream := q.Conn().(*lentStream); !isStream {
			n++
		}
	})
	return n
}
