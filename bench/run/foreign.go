package run

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/bench/conf"
)

// nginx, haproxy and caddy play the redirecting balancer, the proxy and the web server, with one worker
// or thread and the limits a fair comparison needs; everything else is as people write it. Their
// configurations are written to the output directory.

// nginxFrame takes the output directory, the number of workers, the rest of the http block and further event settings.
const nginxFrame = `daemon off;
worker_processes %[2]d;
worker_rlimit_nofile 20000;
pid %[1]s/nginx.pid;
error_log %[1]s/nginx.error.log;
events { worker_connections 19000;%[4]s }
http {
	client_body_temp_path %[1]s/nginx.body;
	proxy_temp_path %[1]s/nginx.proxy;
	fastcgi_temp_path %[1]s/nginx.fastcgi;
	uwsgi_temp_path %[1]s/nginx.uwsgi;
	scgi_temp_path %[1]s/nginx.scgi;
	sendfile on;
	tcp_nopush on;
	types { text/html html; }
%[3]s}
`

const nginxConf = `	access_log off;
%[4]s
	server {
		listen %[1]s backlog=4096%[3]s;
		location / {
%[2]s
		}
	}
`

// nginxTLS ends TLS as the other servers do: version 1.3, the suite they share.
const nginxTLS = ` ssl;
		ssl_protocols TLSv1.3;
		ssl_conf_command Ciphersuites TLS_AES_128_GCM_SHA256;
		ssl_certificate %[1]s;
		ssl_certificate_key %[1]s`

// nginxForwarded tells the backend about the client, as kzfast does by default.
const nginxForwarded = `
			proxy_set_header Host $http_host;
			proxy_set_header X-Real-IP $remote_addr;
			proxy_set_header X-Forwarded-For $remote_addr;
			proxy_set_header X-Forwarded-Proto $scheme;
			proxy_set_header X-Forwarded-Host $http_host;`

// nginxUpgrade passes a WebSocket on to the server or the group before it.
const nginxUpgrade = `;
			proxy_http_version 1.1;
			proxy_set_header Upgrade $http_upgrade;
			proxy_set_header Connection upgrade;
			proxy_read_timeout 1h;` + nginxForwarded

func nginx(b *Bench, r Role) []string {
	var does, secure, group string
	if r.secure() {
		secure = fmt.Sprintf(nginxTLS, b.store())
	}
	if r == PageTLS || r == FileTLS {
		secure = " http2" + secure
	}
	switch r {
	case Redirect, RedirectTLS:
		does = "return 302 " + r.location() + ";"
	case Proxy, Packed, EchoTLS:
		does = `proxy_pass http://` + conf.BackWS + nginxUpgrade
	case Public:
		group = "	upstream back { server " + strings.Join(conf.Backs, "; server ") + "; }"
		does = `proxy_pass http://back` + nginxUpgrade
	case Page, PageTLS:
		group = "	upstream back { server " + conf.BackHTTP + "; keepalive 50; }"
		does = `proxy_pass http://back;
			proxy_http_version 1.1;
			proxy_set_header Connection "";` + nginxForwarded
	case File, FileTLS:
		does = "root " + b.Out + ";"
	default:
		return nil
	}
	return b.nginxWith("nginx."+string(r), 1, false, fmt.Sprintf(nginxConf, conf.Front, does, secure, group))
}

// nginxWith writes a configuration around the directives of its http block, and returns the command.
func (b *Bench) nginxWith(name string, workers int, multiAccept bool, http string) []string {
	var events string
	if multiAccept {
		events = " multi_accept on;"
	}
	file := b.write(name+".conf", fmt.Sprintf(nginxFrame, b.Out, workers, http, events))
	args := []string{b.nginxProgram(), "-e", filepath.Join(b.Out, "nginx.error.log"), "-p", b.Out, "-c", file}
	if os.Geteuid() == 0 {
		args = append(args, "-g", "user nobody "+groupOfNobody()+";")
	}
	return args
}

// withModule makes the nginx that args start load a dynamic module.
func withModule(args []string, module string) []string {
	if !slices.Contains(args, "-g") {
		args = append(args, "-g", "")
	}
	args[slices.Index(args, "-g")+1] += "load_module " + module + ";"
	return args
}

// haproxyForwarded continues a frontend with the headers of [nginxForwarded]. HAProxy keeps the client's Host anyway.
const haproxyForwarded = `
	http-request set-header X-Real-IP %[src]
	http-request set-header X-Forwarded-For %[src]
	http-request set-header X-Forwarded-Proto %[ssl_fc,iif(https,http)]
	http-request set-header X-Forwarded-Host %[req.hdr(host)]`

const haproxyDefaults = `defaults
	mode http
	maxconn 9500
	timeout connect 5s
	timeout client 1h
	timeout server 1h
	timeout tunnel 1h`

// haproxySmart continues the defaults, and saves an ACK on each side of a new connection.
const haproxySmart = `
	option tcp-smart-accept
	option tcp-smart-connect`

const haproxyConf = `global
	nbthread 1
	maxconn %d
` + haproxyDefaults + `
frontend front
	bind %s backlog 4096%s
	%s
backend back
%s`

const haproxyTLS = " ssl crt %s ssl-min-ver TLSv1.3 ciphersuites TLS_AES_128_GCM_SHA256"

func haproxy(b *Bench, r Role) []string {
	does, secure, servers := "default_backend back"+haproxyForwarded, "", ""
	if r.secure() {
		secure = fmt.Sprintf(haproxyTLS, b.store())
	}
	switch r {
	case Redirect, RedirectTLS:
		does = "http-request redirect code 302 location " + r.location()
	case Proxy, Packed, EchoTLS:
		servers = "	server echo " + conf.BackWS + "\n"
	case Public:
		servers = "	balance roundrobin\n"
		for i, addr := range conf.Backs {
			servers += fmt.Sprintf("	server echo%d %s check\n", i+1, addr)
		}
	case Page, PageTLS:
		servers = "	server page " + conf.BackHTTP + "\n"
	default:
		return nil
	}
	maxconn := 9500
	if b.files > 0 { // HAProxy does not start without two descriptors for each
		maxconn = min(maxconn, b.files/2-50)
	}
	file := b.write("haproxy."+string(r)+".cfg", fmt.Sprintf(haproxyConf, maxconn, conf.Front, secure, does, servers))
	return []string{b.haproxyProgram(), "-db", "-f", file}
}

const caddyConf = `{
	admin off
	auto_https off
}
%s://%s {
	%s
	handle /page/* {
		reverse_proxy %s
	}
	handle /file/* {
		root * %s
		file_server
	}
}
`

func caddy(b *Bench, r Role) []string {
	scheme, secure := "http", ""
	switch r {
	case Page, File:
	case PageTLS, FileTLS:
		scheme, secure = "https", "tls "+b.store()+" "+b.store()
	default:
		return nil
	}
	file := b.write("caddy."+scheme+".Caddyfile", fmt.Sprintf(caddyConf, scheme, conf.Front, secure, conf.BackHTTP, b.Out))
	return []string{"caddy", "run", "--adapter", "caddyfile", "--config", file}
}

// write puts a generated file into the output directory; a fault shows when the
// server does not start.
func (b *Bench) write(name, text string) string {
	path := filepath.Join(b.Out, name)
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		b.say("%v", err)
	}
	return path
}

func split(addr string) (host, port string) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		panic(err) // a constant of ours
	}
	return host, port
}
