//go:build linux

package compatibility

import (
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// TLS 1.2 connections of clients and to backends survive an upgrade and a rollback.
func TestReleasesUpgradeTLS(t *testing.T) {
	t.Parallel()
	old, now := harness.Latest.Program(t), harness.Kzfast(t)
	r := harness.NewRig(t, 1)
	m := r.Members[0]
	store, authority := harness.MakeCertificate(t, m.IP)
	secure := fmt.Sprintf("%s:%d", m.IP, harness.FreePort())
	keystore := func(file string) string { return harness.Elements("type", "PEM", "file", file) }
	m.Install(old)
	r.Run(0, harness.Elements("security", harness.Elements("keystore", keystore(store), "truststore", keystore(authority)))+
		harness.Svc("echo", "echo", "ws", "/echo", "<accept>wss://"+secure+"/echo</accept>", "")+
		harness.Svc("proxy", "proxy", "ws", "/proxy", "<connect>ssl://"+echoOverTLS12(t, m.IP, store)+"</connect>", ""))
	connect := func(config *tls.Config) *harness.WSConn {
		config.InsecureSkipVerify = true
		c, err := harness.Open(func(string) (net.Conn, error) { return tls.Dial("tcp4", secure, config) }, secure, "wss://"+secure+"/echo")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		return c
	}
	echo := func(when string, clients map[string]*harness.WSConn) {
		t.Helper()
		for name, c := range clients {
			if err := c.Echo(when); err != nil {
				t.Fatalf("%s, %s: %v", name, when, err)
			}
		}
	}

	always := map[string]*harness.WSConn{"plain": m.Connect(t, "/echo"), "TLS 1.3": connect(new(tls.Config))}
	m.Upgrade(old, now)
	echo("after the upgrade", always)

	added := map[string]*harness.WSConn{"backend": m.Connect(t, "/proxy"), "resumed backend": m.Connect(t, "/proxy")}
	for _, suite := range []uint16{
		tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
	} {
		config := &tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{suite}, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
		added[tls.CipherSuiteName(suite)] = connect(config)
		added["resumed "+tls.CipherSuiteName(suite)] = connect(config)
	}
	echo("at first", added)
	pollers := countFiles(m, "eventpoll")
	for range 2 {
		m.ReplaceProgram()
		if report := m.ReloadReport(); report.Method != api.Exec || len(report.Closed) > 0 {
			t.Errorf("upgrade to the same release: %+v", report)
		}
		echo("after an upgrade to the same release", always)
		echo("after an upgrade to the same release", added)
	}
	if n, spools := countFiles(m, "eventpoll"), countFiles(m, "memfd:"); n != pollers || spools > 0 {
		t.Errorf("%d pollers were %d, and %d files in memory are open", n, pollers, spools)
	}

	m.Upgrade(now, old)
	maps.Copy(always, added)
	echo("after the downgrade", always)
	m.Upgrade(old, now)
	echo("after the second upgrade", always)
}

// echoOverTLS12 starts an echo server and returns its address.
func echoOverTLS12(t *testing.T, ip, store string) string {
	t.Helper()
	cert, err := tls.LoadX509KeyPair(store, store)
	if err != nil {
		t.Fatal(err)
	}
	ln, err := tls.Listen("tcp4", ip+":0", &tls.Config{Certificates: []tls.Certificate{cert}, MaxVersion: tls.VersionTLS12})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	go func() {
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			go func() {
				defer c.Close()
				_, _ = io.Copy(c, c) // until the gateway closes
			}()
		}
	}()
	return ln.Addr().String()
}

// countFiles counts the open files of m whose names contain kind.
func countFiles(m *harness.Member, kind string) (n int) {
	open, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", m.Cmd.Process.Pid))
	for _, fd := range open {
		if name, _ := os.Readlink(fd); strings.Contains(name, kind) {
			n++
		}
	}
	return n
}
