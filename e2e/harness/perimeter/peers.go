//go:build linux

package perimeter

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A Peer is a proxy that lives through something under clients.
type Peer struct {
	Name   string
	Signal syscall.Signal // that reloads it
	Argv   func(d *PeerDrill) []string
	// Reloader is the command that reloads a peer without a Signal.
	Reloader func(d *PeerDrill) []string
}

// A PeerDrill is one peer in front of back ends.
type PeerDrill struct {
	T     *testing.T
	Dir   string
	Front string // its address
	Backs []string
	Pages bool // they serve HTTP requests, not WebSockets
}

// Write writes a configuration that has the text each for each back end.
func (d *PeerDrill) Write(text, each, more string) string {
	var backs strings.Builder
	for _, b := range d.Backs {
		fmt.Fprintf(&backs, each, b)
	}
	file := filepath.Join(d.Dir, "config")
	if err := os.WriteFile(file, fmt.Appendf(nil, text, d.Dir, d.Front, backs.String(), more, d.Backs[0]), 0o600); err != nil {
		d.T.Fatal(err)
	}
	return file
}

// Start starts a peer, which ends with the test, and waits until it listens.
func (d *PeerDrill) Start(p Peer) *harness.Process {
	d.T.Helper()
	master := harness.Start(d.T, d.Dir, "peer", nil, p.Argv(d)...)
	harness.Eventually(d.T, harness.Patience, func() bool {
		conn, err := harness.Plain(d.Front)
		if err == nil {
			conn.Close()
		}
		return err == nil
	}, "%s does not listen", p.Name)
	return master
}

// Reload has a running peer read its configuration again.
func (d *PeerDrill) Reload(p Peer, master *harness.Process) {
	d.T.Helper()
	if p.Reloader == nil {
		master.Signal(p.Signal)
		return
	}
	argv := p.Reloader(d)
	harness.Output(d.T, exec.Command(argv[0], argv[1:]...))
}

const nginxPeer = `daemon off;
user root;
worker_processes 1;
worker_rlimit_nofile 20000;
%[4]s
pid %[1]s/nginx.pid;
error_log %[1]s/nginx.error.log;
events { worker_connections 19000; }
http {
	access_log off;
	client_body_temp_path %[1]s/body;
	proxy_temp_path %[1]s/proxy;
	fastcgi_temp_path %[1]s/fastcgi;
	uwsgi_temp_path %[1]s/uwsgi;
	scgi_temp_path %[1]s/scgi;
	upstream back {
		least_conn;
		%[3]s
	}
	server {
		listen %[2]s backlog=4096;
		location / {
			proxy_pass http://back;
			proxy_http_version 1.1;
			proxy_set_header Host %[5]s;
			proxy_set_header Upgrade $http_upgrade;
			proxy_set_header Connection upgrade;
			proxy_read_timeout 1h;
		}
	}
}
`

const haproxyPeer = `global
	nbthread 1
	maxconn 9500
	%[4]s
defaults
	mode http
	timeout connect 5s
	timeout client 1h
	timeout server 1h
	timeout tunnel 1h
	option redispatch 1
frontend front
	bind %[2]s backlog 4096
	default_backend back
backend back
	balance leastconn
	http-request set-header Host %[5]s
	%[3]s
`

// Nginx returns the Argv of nginx, with more in its main context.
// It passes over no back end that has failed: with its default, 1, it lets nobody in for more than a minute when three
// WebSocket servers have restarted one after the other.
func Nginx(more string) func(*PeerDrill) []string {
	return func(d *PeerDrill) []string {
		return []string{harness.Installed(d.T, "nginx", "nginx"), "-e", d.Dir + "/nginx.error.log", "-p", d.Dir, "-c", d.Write(nginxPeer, "server %s max_fails=0;\n", more)}
	}
}

// HAProxy returns the Argv of HAProxy, with more in its global section.
func HAProxy(more string) func(*PeerDrill) []string {
	return func(d *PeerDrill) []string {
		return []string{harness.Installed(d.T, "haproxy", "haproxy"), "-W", "-db", "-f", d.Write(haproxyPeer, "server %[1]s %[1]s check\n", more)}
	}
}
