package run

import (
	"fmt"
	"strings"
	"text/template"

	"github.com/kzfast/kzfast/bench/conf"
)

// These are the configurations of nginx and HAProxy that correspond to mixed.xml. A tuned server has buffers of 64 kB;
// nginx then buffers no bodies, caches open files and closes the connection after a redirect, and HAProxy splices.
// A variant of nginx closes that connection too; variants.go has the rest.

// peerCookie is as long as the balancer's. It is a constant, whereas kzfast dates and signs its own.
const peerCookie = `"gwha-00000000=1.00.00000000.000000000000.0000000000000000000000; Max-Age=86400; HttpOnly"`

var mixedNginx = template.Must(template.New("nginx").Parse(`	access_log {{if .Log}}{{.Log}}{{else}}off{{end}};
{{- if .Tuned}}
	proxy_buffering off;
	proxy_request_buffering off;
	proxy_buffer_size 64k;
	proxy_buffers 8 64k;
	open_file_cache max=1000;
	open_file_cache_valid 1s;
{{- end}}
{{- if .Levels}}
	gzip on;
{{- end}}
	proxy_http_version 1.1;
	proxy_set_header Connection "";` + nginxForwarded + `
	upstream page { server ` + conf.BackHTTP + `; keepalive 50; }
	upstream origin { server ` + conf.Origin + `; keepalive 50; }
{{- range $scheme, $addrs := .Fleets}}
	upstream fleet-{{$scheme}} { {{range $addrs}}server {{.}}; {{end}}keepalive 500; }
{{- end}}
	server {
		listen ` + conf.Front + ` {{template "listen" .}};
		listen ` + conf.FrontTLS + ` {{template "listen" .}}{{.TLS}};
		location /echo { proxy_pass http://` + conf.BackWS + nginxUpgrade + ` }
		location /app { proxy_pass http://` + conf.BackWS + nginxUpgrade + ` }
		location /page/ { proxy_pass http://page; }
		location /origin/ { proxy_pass http://origin; }
{{- range .Levels}}
		location /origin/{{.}}/ { proxy_pass http://origin; gzip_comp_level {{.}}; }
{{- end}}
{{- range $scheme, $_ := .Fleets}}
		location /fleet-{{$scheme}}/ { proxy_pass {{$scheme}}://fleet-{{$scheme}}; proxy_ssl_protocols TLSv1.3; }
{{- end}}
{{- if .Nchan}}
		location = /all { nchan_pubsub websocket; nchan_channel_id all; nchan_store_messages off; nchan_subscriber_first_message newest; }
{{- end}}
		location = /member { {{if .Closes}}keepalive_timeout 0; {{end}}add_header Set-Cookie ` + peerCookie + `; return 302 {{.Member}}; }
		location /file/ { root {{.Out}}; }
		location / { return 302 ` + redirectTarget + `; }
	}
{{define "listen"}}backlog=4096{{if .Deferred}} deferred{{end}}{{if gt .Loops 1}} reuseport{{end}}{{end}}`))

// With these buffers, splice-auto never splices a download. HAProxy serves no files, so it proxies those of the traffic that ages it.
var mixedHAProxy = template.Must(template.New("haproxy").Parse(`global
	nbthread {{.Loops}}
	maxconn 9500
{{- if .Tuned}}
	maxpipes 200
	tune.bufsize 65536
{{- end}}
` + haproxyDefaults + `
{{- if .Tuned}}
	option splice-request
	option splice-response
{{- end}}
{{- if .Deferred}}` + haproxySmart + `
{{- end}}
frontend front
	bind ` + conf.Front + ` backlog 4096{{if .Deferred}} defer-accept{{end}}
	bind ` + conf.FrontTLS + ` backlog 4096{{if .Deferred}} defer-accept{{end}}{{.TLS}}
{{- if .Log}}
	log stdout format raw local0
	option httplog
{{- end}}
	http-request redirect code 302 location {{.Member}} set-cookie ` + peerCookie + ` if { path /member }` + haproxyForwarded + `
	use_backend echo if { path /echo /app }
	use_backend page if { path_beg /page/ }
	default_backend origin
backend echo
	server echo ` + conf.BackWS + `
backend page
	server page ` + conf.BackHTTP + `
backend origin
	server origin ` + conf.Origin + `
listen tcp
	mode tcp
	bind ` + conf.FrontTCP + `
	server origin ` + conf.Origin + `
`))

// peerSettings fill in those templates.
type peerSettings struct {
	Tuned  bool
	Loops  int
	Log    string // file of the access log; empty for none
	Levels []int  // of gzip; empty for no compression
	TLS    string
	Out    string
	Member string // where the balancer redirects to
	Nchan  bool
	Fleets map[string][]string
	Pages  string
	Routes []route

	Deferred bool // see variant
	Closes   bool // the connection after a redirect

	GRPC, SignOn bool
	OnePool      bool // for all routes
}

func (b *Bench) peerConfig(e *entrant, mixed, ofSite *template.Template, tls string) (text string, loops int) {
	s := peerSettings{Loops: 1, TLS: fmt.Sprintf(tls, b.store()), Out: b.Out, Member: redirectTarget, Nchan: e.name == nchan}
	s.Closes, s.Deferred = e.name != e.program(), variantOf(e.name).deferred
	s.Tuned = s.Closes && variantOf(e.name) == variant{}
	switch e.setup {
	case twoLoops:
		s.Loops = 2
	case manyBackends:
		s.Loops, s.Fleets = fleetLoops, fleets()
	case handshakes:
		s.Member = secureTarget
	case accessLog:
		s.Log = b.accessLog(e)
	case compression:
		s.Levels = gzipLevels
	}
	t := mixed
	if e.setup.isSite() {
		t, s.Pages, s.Routes = ofSite, b.pages(), e.routes()
		s.OnePool, s.GRPC, s.SignOn = e.setup == startingOnePool, e.setup == grpcSite, e.setup == signOnSite
	}
	var out strings.Builder
	if err := t.Execute(&out, s); err != nil {
		panic(err) // a template of ours
	}
	return e.withOwnAddresses(out.String()), s.Loops
}

func (b *Bench) mixedNginx(e *entrant) []string {
	text, workers := b.peerConfig(e, mixedNginx, siteNginx, nginxTLS)
	args := b.nginxWith(e.name+".mixed", workers, variantOf(e.name).multiAccept, text)
	if e.setup.hasNewTLSClients() && b.HandshakeNginx != "" {
		args[0] = b.HandshakeNginx
	}
	return args
}

func (b *Bench) mixedHAProxy(e *entrant) []string {
	text, _ := b.peerConfig(e, mixedHAProxy, siteHAProxy, haproxyTLS)
	return []string{b.haproxyProgram(), "-db", "-f", b.write(e.name+".mixed.cfg", text)}
}
