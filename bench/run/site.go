package run

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"text/template"

	"github.com/kzfast/kzfast/bench/conf"
)

// A route sends the requests below /Name to its backends.
type route struct {
	Name     string
	Backends []string
}

// routes lists what e proxies. It serves static files at all other paths.
func (e *entrant) routes() []route {
	pages := []string{conf.BackHTTP}
	numbered := func(n int) (list []route) {
		for i := range n {
			list = append(list, route{fmt.Sprint("route", i), pages})
		}
		return list
	}
	switch {
	case e.setup == siteOfBackends:
		return []route{{"app", replicas()}}
	case e.setup == grpcSite || e.setup == signOnSite:
		return []route{{"app", pages}}
	case e.setup == siteOfRoutes || e.name == fewerRoutes:
		return numbered(largeSite)
	case e.setup.isStarting():
		return numbered(hugeSite)
	case e.setup == siteAtRest:
		return append(numbered(hugeSite), route{"echo", []string{conf.BackWS}})
	}
	return []route{{"app", pages}, {"private", pages}, {"submit", []string{conf.BackBrief}}, {"echo", []string{conf.BackWS}}, {"events", []string{e.eventBackend()}}}
}

func (e *entrant) eventBackend() string {
	return fmt.Sprint("127.0.0.1:", conf.EventPorts+e.port-headlinePort)
}

// replicas are the backends of siteOfBackends.
func replicas() (addrs []string) {
	for i := range largeSite {
		addrs = append(addrs, fmt.Sprintf("127.0.%d.%d:%d", 1+i/250, 1+i%250, conf.ReplicaPort))
	}
	return addrs
}

const grpcService = "bench.Service"

// startSiteBackend starts the process that only the setup s needs, if there is one.
func (b *Bench) startSiteBackend(ctx context.Context, st *stage, s setup) error {
	var addr string
	var args []string
	switch s {
	case siteOfBackends: // one process listens on the addresses of all replicas
		addrs, port := replicas(), fmt.Sprint(conf.ReplicaPort)
		hosts := strings.ReplaceAll(strings.Join(addrs, ","), ":"+port, "")
		addr, args = addrs[len(addrs)-1], []string{b.bin("floor-c"), "page", hosts, port, b.page()}
	case site, freshSite:
		host, port := split(conf.BackBrief)
		addr, args = conf.BackBrief, []string{b.bin("floor-c"), "page", host, port, filepath.Join(b.pages(), briefFile)}
	case grpcSite:
		addr, args = conf.BackGRPC, []string{b.bin("grpcorigin"), conf.BackGRPC}
	case signOnSite: // after a response with a body, nginx would close the connection
		host, port := split(conf.AuthServer)
		addr, args = conf.AuthServer, []string{b.bin("floor-c"), "page", host, port, os.DevNull}
	default:
		return nil
	}
	p, err := b.start(ctx, "site-backend", b.LoadCPU, addr, args, false)
	if err == nil {
		st.backends = append(st.backends, p)
	}
	return err
}

// kzfast new has no flag for a login, so these are added to what it writes.
const (
	siteLogin = `<realm-name>users</realm-name><authorization-constraint><require-valid-user/></authorization-constraint>`
	siteRealm = `<realm><name>users</name><authentication><http-challenge-scheme>Bearer</http-challenge-scheme>
<login-modules><login-module><type>jwt</type><success>required</success><options><keys>http://` + conf.Origin + "/" + keySetFile + `</keys>
<issuer>` + tokenIssuer + `</issuer><audience>` + tokenAudience + `</audience></options></login-module></login-modules></authentication></realm>`
)

func (e *entrant) siteConfig() string { return e.name + ".site.xml" }

// siteKzfast returns the command for the configuration that kzfast new writes, or why that failed.
func (b *Bench) siteKzfast(ctx context.Context, e *entrant) (args []string, rejected string) {
	flags := []string{"new", "-", "--front", "https://" + atPort(e.port, conf.Front) + "/", "--certificate", b.store(), "--files", filepath.Join(b.pages(), siteRoot)}
	for _, r := range e.routes() {
		for _, addr := range r.Backends {
			flags = append(flags, "--behind", "/"+r.Name+"=http://"+addr)
		}
	}
	switch e.setup {
	case grpcSite:
		flags = append(flags, "--behind", "/"+grpcService+"=grpc://"+conf.BackGRPC)
	case signOnSite:
		flags = append(flags, "--forward-auth", "http://"+conf.AuthServer+"/verify")
	}
	var out, complaint strings.Builder
	cmd := exec.CommandContext(ctx, b.bin(e.program()), flags...)
	cmd.Stdout, cmd.Stderr = &out, &complaint
	if err := cmd.Run(); err != nil {
		return nil, fmt.Sprintf("`kzfast new` failed: %v: %.200q", err, complaint.String())
	}
	text := strings.Replace(out.String(), ` kz:defaults="1.4"`, "", 1) // of release 1.9.0; see currentDefaults
	if e.setup == siteOfRoutes || e.setup == siteAtRest || e.setup == startingSite {
		text = withoutPool(text)
	}
	if e.setup == site {
		const private = "/private</accept>"
		before, after, _ := strings.Cut(text, private)
		after = strings.Replace(after, "</service>", siteLogin+"</service>", 1)
		text = before + private + strings.Replace(after, "</security>", siteRealm+"</security>", 1)
	}
	return []string{b.bin(e.program()), "-config", b.write(e.siteConfig(), text)}, ""
}

var sharedPool = regexp.MustCompile(`(?s)<kz:pool>\s*<name>(.*?)</name>\s*<connect>(.*?)</connect>\s*</kz:pool>`)

// withoutPool gives each route a pool of its own. kzfast new writes one pool for the routes that have the same backend.
func withoutPool(config string) string {
	for _, pool := range sharedPool.FindAllStringSubmatch(config, -1) {
		config = strings.NewReplacer(pool[0], "", "pool://"+pool[1]+"/", pool[2]+"/").Replace(config)
	}
	return config
}

// The peers do what that configuration does: they keep connections on both sides, tell the backend about the client, pass
// events on at once, and compress only static text. Level 3 gives the size of kzfast's gzip. A tuned nginx caches open files.
var siteNginx = template.Must(template.New("nginx").Parse(`	access_log off;
	types { text/javascript js; image/png png; }
	keepalive_requests 1000000000;
	client_body_buffer_size 128k;
	map $http_upgrade $upgrading { default upgrade; "" ""; }
	proxy_http_version 1.1;
	proxy_read_timeout 1h;
	proxy_set_header Upgrade $http_upgrade;
	proxy_set_header Connection $upgrading;` + nginxForwarded + `
{{- range $i, $_ := .Routes}}{{if and $i $.OnePool}}{{break}}{{end}}
	upstream {{.Name}} { {{range .Backends}}server {{.}}; {{end}}keepalive {{if gt (len .Backends) 1}}2000{{else}}64{{end}}; keepalive_requests 1000000000; }
{{- end}}
	upstream grpc { server ` + conf.BackGRPC + `; keepalive 256; keepalive_requests 1000000000; }
	upstream auth { server ` + conf.AuthServer + `; keepalive 64; keepalive_requests 1000000000; }
	server {
		listen ` + conf.Front + ` backlog=4096 http2{{.TLS}};
{{- if .GRPC}}
		location /` + grpcService + ` {
			grpc_pass grpc://grpc;
			grpc_set_header X-Real-IP $remote_addr;
			grpc_set_header X-Forwarded-For $remote_addr;
			grpc_set_header X-Forwarded-Proto https;
			grpc_set_header X-Forwarded-Host $http_host;
		}
{{- else if .SignOn}}
		auth_request /verify;
		location = /verify {
			internal;
			auth_request off;
			proxy_pass http://auth;
			proxy_pass_request_body off;
			proxy_set_header Connection "";
			proxy_set_header Content-Length "";
			proxy_set_header X-Forwarded-For $remote_addr;
			proxy_set_header X-Forwarded-Method $request_method;
			proxy_set_header X-Forwarded-Proto https;
			proxy_set_header X-Forwarded-Host $http_host;
			proxy_set_header X-Forwarded-Uri $request_uri;
		}
{{- end}}
{{- range .Routes}}
		location /{{.Name}} { proxy_pass http://{{if $.OnePool}}route0{{else}}{{.Name}}{{end}};{{if eq .Name "events"}} proxy_buffering off;{{end}} }
{{- end}}
		location / {
			root {{.Pages}}/` + siteRoot + `;
			try_files $uri /index.html =404;
			gzip on;
			gzip_vary on;
			gzip_comp_level 3;
			gzip_min_length 512;
			gzip_types text/javascript;
{{- if .Tuned}}
			open_file_cache max=1000;
			open_file_cache_valid 1s;
{{- end}}
		}
	}
`))

// HAProxy finds a backend by its name, which is faster than a rule for each route.
var siteHAProxy = template.Must(template.New("haproxy").Parse(`global
	nbthread 1
	maxconn 9000
` + haproxyDefaults + `
	maxconn 9000
	balance roundrobin
	http-reuse always
	default-server pool-purge-delay 60s
frontend front
	bind ` + conf.Front + ` backlog 4096{{.TLS}} alpn h2,http/1.1` + haproxyForwarded + `
{{- if .OnePool}}
{{- range .Routes}}
	acl routed path,field(2,/) -m str {{.Name}}
{{- end}}
	use_backend route0 if routed
{{- else}}
	use_backend %[path,field(2,/)]
{{- end}}
{{- range $n, $_ := .Routes}}{{if and $n $.OnePool}}{{break}}{{end}}
backend {{.Name}}
{{- if eq .Name "events"}}
	option http-no-delay
{{- else if eq .Name "private"}}
	http-request set-var(txn.now) date
	http-request deny unless { http_auth_bearer,jwt_verify(RS256,"{{$.Pages}}/` + publicKeyFile + `") -m int 1 }
	http-request deny unless { http_auth_bearer,jwt_payload_query('$.iss') -m str ` + tokenIssuer + ` }
	http-request deny unless { http_auth_bearer,jwt_payload_query('$.aud') -m str ` + tokenAudience + ` }
	http-request deny unless { http_auth_bearer,jwt_payload_query('$.exp','int'),sub(txn.now) -m int gt 0 }
{{- end}}
{{- range $i, $addr := .Backends}}
	server s{{$i}} {{$addr}}
{{- end}}
{{- end}}
`))
