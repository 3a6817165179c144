//go:build linux

package webapp

import (
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
)

// document is large enough to be compressed.
var document = `[` + strings.Repeat(`{"name":"Zoë","role":"reader"},`, 1000) + `null]`

// backend returns one replica. It serves the static files too, which a gateway does in its place.
func (d *deployment) backend(app Application, replica int) http.Handler {
	if app.handler != nil {
		return app.handler
	}
	api := http.NewServeMux()
	addREST(api)
	d.addStreams(api)
	api.HandleFunc("/api/socket", d.echoSocket)
	api.HandleFunc("/api/rooms/{name}", d.serveRoomSocket)
	api.HandleFunc("/api/feeds/{name}", d.serveRoomStream)
	api.HandleFunc("/api/redirect", redirect)
	api.HandleFunc("/api/replica", reportReplica(replica))
	if app.node != nil {
		api.Handle("/api/mcp", d.proxyTo(app.node[replica]))
		api.Handle("/api/socket.io/", d.proxyTo(app.node[replica]))
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Date", "Thu, 01 Jan 2026 00:00:00 GMT")
		if d.stripsPrefix {
			r.URL.Path, r.URL.RawPath = "/api"+r.URL.Path, ""
		}
		switch {
		case strings.HasPrefix(r.URL.Path, "/api/"):
			d.record(r)
			if preflight := d.allowCORS(w, r); !preflight {
				api.ServeHTTP(w, r)
			}
		case path.Ext(r.URL.Path) == "":
			http.ServeFile(w, r, filepath.Join(app.dist, "index.html"))
		default:
			http.FileServer(http.Dir(app.dist)).ServeHTTP(w, r)
		}
	})
}

// record adds a request to the transcript.
func (d *deployment) record(r *http.Request) {
	// Timing decides how often a client polls. The server of Socket.IO reports the events instead.
	if query := r.URL.Query(); query.Has("sid") || query.Has("poll") {
		return
	}
	if r.UserAgent() == "kzfast" { // a health check, which may come at any time
		return
	}
	step, body := stepOf(r), bufferBody(r)
	if r.URL.Path == "/api/mcp" { // one URI for all calls
		step += " " + body
	}
	header := r.Header.Clone()
	header.Del("Sec-WebSocket-Key") // random
	header.Set("Host", r.Host)
	d.seen.addHeader("backend", step, header)
	d.seen.add("backend", step, "body", body)
}

// OwnParameters are those that kzfast.js adds for the gateway. Some have random values.
var OwnParameters = regexp.MustCompile(`[?&]\.k\w+=[^&"]*`)

func stepOf(r *http.Request) string {
	if isPreflight(r) {
		return "preflight " + r.RequestURI
	}
	return r.Method + " " + OwnParameters.ReplaceAllString(r.RequestURI, "")
}

func isPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && r.Header.Get("Access-Control-Request-Method") != ""
}

// allowCORS is the usual middleware, which lets the application's pages call apiHost.
func (d *deployment) allowCORS(w http.ResponseWriter, r *http.Request) (preflight bool) {
	if !strings.HasPrefix(r.Host, apiHost) || r.Header.Get("Origin") != d.origin(appHost) {
		return false
	}
	h := w.Header()
	h.Set("Access-Control-Allow-Origin", d.origin(appHost))
	h.Set("Access-Control-Allow-Credentials", "true")
	h.Set("Access-Control-Expose-Headers", "X-Revision")
	h.Set("Vary", "Origin")
	if !isPreflight(r) {
		return false
	}
	h.Set("Access-Control-Allow-Methods", r.Header.Get("Access-Control-Request-Method"))
	h.Set("Access-Control-Allow-Headers", r.Header.Get("Access-Control-Request-Headers"))
	w.WriteHeader(http.StatusNoContent)
	return true
}

func addREST(mux *http.ServeMux) {
	var revision atomic.Int64 // of this replica, so a client notices if it changes replicas
	mux.HandleFunc("/api/items/", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("X-Revision", fmt.Sprint(revision.Add(1)))
		fmt.Fprintf(w, `{"method":%q,"body":%q}`, r.Method, bufferBody(r))
	})
	mux.HandleFunc("/api/once", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "close")
	})
	mux.HandleFunc("/api/documents/{name}", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", strings.Replace(r.PathValue("name"), ".", "/", 1))
		w.Header().Set("ETag", `"v1"`)
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(document))
	})
	mux.HandleFunc("/api/gzipped", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Content-Encoding", "gzip")
		z := gzip.NewWriter(w)
		io.WriteString(z, document)
		z.Close()
	})
	mux.HandleFunc("/api/status/{code}", func(w http.ResponseWriter, r *http.Request) {
		code, _ := strconv.Atoi(r.PathValue("code"))
		w.Header().Set("Retry-After", "7")
		w.WriteHeader(code)
		io.WriteString(w, "from the application")
	})
	mux.HandleFunc("POST /api/login", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Add("Set-Cookie", "session=abc; Path=/; SameSite=Lax")
		w.Header().Add("Set-Cookie", "theme=dark; Path=/")
		http.Redirect(w, r, "/api/items/me?from=%2Flogin", http.StatusSeeOther)
	})
}

// echoSocket echoes messages, and closes with a code of its own when it gets "bye".
func (d *deployment) echoSocket(w http.ResponseWriter, r *http.Request) {
	upgrader := ws.HTTPUpgrader{Protocol: func(name string) bool { return name == "chat" }, Header: http.Header{"X-Room": {"lobby"}}}
	conn, _, _, err := upgrader.Upgrade(r, w)
	if err != nil {
		return
	}
	defer conn.Close()
	for i := 0; ; i++ {
		data, op, err := wsutil.ReadClientData(conn)
		if err != nil {
			return
		}
		d.seen.add("backend", stepOf(r), fmt.Sprint("message ", i), fmt.Sprintf("%d %s", op, data))
		if string(data) == "bye" {
			wsutil.WriteServerMessage(conn, ws.OpClose, ws.NewCloseFrameBody(4001, "see you"))
			wsutil.ReadClientMessage(conn, nil)
			return
		}
		wsutil.WriteServerMessage(conn, op, data)
	}
}
