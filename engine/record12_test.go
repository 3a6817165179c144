//go:build linux

package engine

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
	"unsafe"
)

var rsaCertificate = sync.OnceValue(func() tls.Certificate {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		panic(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"localhost"}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		panic(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
})

// configOf serves as a client's and as a server's config for the given suites of TLS 1.2.
func configOf(ids ...uint16) *tls.Config {
	cert, _ := selfSignedOnce()
	return &tls.Config{
		Certificates: []tls.Certificate{cert, rsaCertificate()}, CipherSuites: ids, MaxVersion: tls.VersionTLS12,
		InsecureSkipVerify: true, ServerName: "localhost", ClientSessionCache: tls.NewLRUClientSessionCache(1),
	}
}

// rebuiltEcho is an echo that rebuilds its record layer from a snapshot before each answer.
func rebuiltEcho(t *testing.T) func(*TLS) Handler {
	return func(c *TLS) Handler {
		return &tlsFuncs{c: c, data: func(c *TLS, p []byte) {
			k, ok := c.Keep()
			if !ok {
				t.Errorf("%s cannot be kept", tls.CipherSuiteName(c.ConnectionState().CipherSuite))
				c.Abort()
				return
			}
			c.Loop().dropKeys(c)
			c.records = k.TLS.open(nil).records
			c.Write(p)
		}}
	}
}

func TestIdleTLSFitsItsSizeClass(t *testing.T) {
	if n := unsafe.Sizeof(TLS{}); n > 144 {
		t.Errorf("a TLS has %d bytes", n)
	}
}

// Each AEAD suite of TLS 1.2 can be kept, in both roles, after a full handshake and after a resumed one.
func TestTLS12CanBeKept(t *testing.T) {
	e := start(t, Options{Loops: 1})
	for i, s := range suites[firstTLS12:] {
		t.Run(tls.CipherSuiteName(s.id)+"/server", func(t *testing.T) {
			var o HandshakeOptions
			if i%2 == 0 {
				o.TicketKeys = TicketKeys(pattern(32))
			}
			ln, config := listen(t, e, NewHandshaker(configOf(s.id), o).Open(rebuiltEcho(t))), configOf(s.id)
			for round := range 2 {
				client := tls.Client(dial(t, ln.Addr()), config)
				for _, n := range recordSizes[1:] {
					roundTrip(t, client, pattern(n))
				}
				if got := client.ConnectionState().DidResume; got != (round > 0) {
					t.Errorf("connection %d: resumed %v", round, got)
				}
				if err := client.CloseWrite(); err != nil {
					t.Fatal(err)
				}
				if rest, err := io.ReadAll(client); err != nil || len(rest) > 0 {
					t.Errorf("after close_notify: %q, %v", rest, err)
				}
			}
		})
		t.Run(tls.CipherSuiteName(s.id)+"/client", func(t *testing.T) {
			ln, err := tls.Listen("tcp", "127.0.0.1:0", configOf(s.id))
			if err != nil {
				t.Fatal(err)
			}
			defer ln.Close()
			open := NewHandshaker(configOf(s.id), HandshakeOptions{Client: true}).Open(rebuiltEcho(t))
			for round := range 2 {
				onLoop(t, e.loop[0], func() { e.loop[0].Dial(netip.MustParseAddrPort(ln.Addr().String()), patience, open) })
				server, err := ln.Accept()
				if err != nil {
					t.Fatal(err)
				}
				roundTrip(t, server, pattern(40_000))
				if got := server.(*tls.Conn).ConnectionState().DidResume; got != (round > 0) {
					t.Errorf("connection %d: resumed %v", round, got)
				}
				server.Close()
			}
		})
	}
}

// A CBC cipher stays with crypto/tls: it works, and cannot be kept.
func TestCBCStaysWithTheLibrary(t *testing.T) {
	config := configOf(tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA)
	ln := listen(t, start(t, Options{Loops: 1}), NewHandshaker(config, HandshakeOptions{}).Open(func(c *TLS) Handler {
		if _, ok := c.Keep(); ok {
			t.Error("kept")
		}
		return tlsEcho(c)
	}))
	roundTrip(t, tls.Client(dial(t, ln.Addr()), config), pattern(100_000))
}

// recordsOf returns a server's records with made-up secrets.
func recordsOf(number int) records {
	r, secrets := records{suite: uint8(number)}, pattern(2*maxSecret)
	r.setSecrets([maxSecret]byte(secrets), [maxSecret]byte(secrets[maxSecret:]))
	return r
}

func TestTLS12Records(t *testing.T) {
	one := func(kind byte, p ...byte) func(*records, *key) []byte {
		return func(r *records, k *key) []byte { return r.sealOne(k, nil, kind, p) }
	}
	data, warning := one(recordData, 'x'), one(recordAlert, alertWarning, 112)
	for name, tc := range map[string]struct {
		wire func(*records, *key) []byte
		want string
	}{
		"empty data":    {one(recordData), "<nil>"},
		"warning":       {warning, "<nil>"},
		"close_notify":  {one(recordAlert, alertWarning, 0), "EOF"},
		"fatal alert":   {one(recordAlert, 2, 40), "remote error: tls: handshake failure"},
		"short alert":   {one(recordAlert, 1), alertDecodeError.Error()},
		"renegotiation": {one(recordHandshake, 1, 0, 0, 0), alertUnexpectedMessage.Error()},
		"cipher change": {one(20, 1), alertUnexpectedMessage.Error()},
		"too long":      {one(recordData, make([]byte, maxPlain+1)...), alertRecordOverflow.Error()},
		"too short":     {func(*records, *key) []byte { return []byte{recordData, 3, 3, 0, 1, 0} }, alertBadRecordMAC.Error()},
		"replayed":      {func(r *records, k *key) []byte { return bytes.Repeat(data(r, k), 2) }, alertBadRecordMAC.Error()},
		"left out":      {func(r *records, k *key) []byte { data(r, k); return data(r, k) }, alertBadRecordMAC.Error()},
		"many warnings": {func(r *records, k *key) (wire []byte) {
			for range maxUpdates + 1 {
				wire = append(wire, warning(r, k)...)
			}
			return wire
		}, alertUnexpectedMessage.Error()},
	} {
		for number := firstTLS12; number < firstTLS12+3; number++ {
			r, k := recordsOf(number), new(key)
			peer := r.mirror()
			wire := append(peer.seal(k, nil, []byte("before")), tc.wire(&peer, k)...)
			for cut := range min(len(wire), 100) {
				r := r
				if got, err := openAll(&r, wire, cut); !bytes.HasPrefix(got, []byte("before")) || fmt.Sprint(err) != tc.want {
					t.Fatalf("%s, suite %d, cut at %d: %q, %v; want %s", name, number, cut, got, err, tc.want)
				}
			}
		}
	}
}

func TestTLS12RecordRejectsEveryWrongBit(t *testing.T) {
	for number := firstTLS12; number < firstTLS12+3; number++ {
		first := recordsOf(number)
		peer := first.mirror()
		wire := peer.seal(new(key), nil, []byte("hello"))
		for i := range 8 * len(wire) {
			p, r := bytes.Clone(wire), first
			p[i/8] ^= 1 << (i % 8)
			if got, err := openAll(&r, p); err == nil || len(got) > 0 {
				t.Errorf("suite %d, bit %d: %q, %v", number, i, got, err)
			}
		}
	}
}

// startPeer runs a program until the test ends, and returns its standard input and output.
func startPeer(t *testing.T, program string, args ...string) (io.Writer, *bufio.Reader) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("%s is not installed", program)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, program, args...)
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // it has been killed
	return in, bufio.NewReader(out)
}

// The suites that version 2 of the snapshot adds, by OpenSSL's names.
var extendedSuites = []string{"ECDHE-ECDSA-AES128-GCM-SHA256", "ECDHE-ECDSA-AES256-GCM-SHA384", "ECDHE-ECDSA-CHACHA20-POLY1305", "TLS_AES_256_GCM_SHA384"}

func TestKeptTLSWithOpenSSL(t *testing.T) {
	cert, _ := selfSigned(t)
	ln := listen(t, start(t, Options{Loops: 1}), NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{}).Open(rebuiltEcho(t)))
	for _, name := range extendedSuites {
		t.Run(name, func(t *testing.T) {
			args := []string{"s_client", "-connect", ln.Addr().String(), "-quiet", "-tls1_2", "-cipher", name}
			if strings.HasPrefix(name, "TLS_") {
				args = append(args[:4], "-tls1_3", "-ciphersuites", name)
			}
			in, out := startPeer(t, "openssl", args...)
			for _, n := range []int{1, 200, 20_000} {
				if _, err := in.Write(pattern(n)); err != nil {
					t.Fatal(err)
				}
				wantRead(t, out, pattern(n))
			}
		})
	}
}

// nodePeer has an echo checked on two connections of each suite, of which the second is resumed: first as their client,
// then as their server. It prints the port of each server, and a line for each echo.
const nodePeer = `
const tls = require('tls'), {once} = require('events')
const [port, file, ...suites] = process.argv.slice(1), pem = require('fs').readFileSync(file)
async function check(socket) {
	const sent = require('crypto').randomBytes(40000)
	let got = Buffer.alloc(0), reused = socket.isSessionReused()
	socket.write(sent)
	for await (const part of socket) if ((got = Buffer.concat([got, part])).length >= sent.length) break
	console.log(got.equals(sent), reused)
}
(async () => {
	for (const ciphers of suites) {
		const options = {ciphers, maxVersion: ciphers.startsWith('TLS_') ? 'TLSv1.3' : 'TLSv1.2'}
		let session
		for (let i = 0; i < 2; i++) {
			const socket = tls.connect({...options, host: '127.0.0.1', port, session, rejectUnauthorized: false})
			socket.on('session', s => session = s)
			await once(socket, 'secureConnect')
			await check(socket)
		}
		const server = tls.createServer({...options, key: pem, cert: pem}, check).listen(0, '127.0.0.1')
		await once(server, 'listening')
		console.log(server.address().port)
		await once(process.stdin, 'data')
	}
})()`

func TestKeptTLSWithNode(t *testing.T) {
	cert, _ := selfSigned(t)
	der, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "server.pem")
	text := append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]})...)
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	e := start(t, Options{Loops: 1})
	ln := listen(t, e, NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{}).Open(rebuiltEcho(t)))
	in, out := startPeer(t, "node", append([]string{"-e", nodePeer, strconv.Itoa(int(ln.Addr().Port())), file}, extendedSuites...)...)
	for _, name := range extendedSuites {
		t.Log(name)
		wantRead(t, out, []byte("true false\ntrue true\n"))
		var port uint16
		if _, err := fmt.Fscanln(out, &port); err != nil {
			t.Fatal(err)
		}
		config := &tls.Config{InsecureSkipVerify: true, ServerName: "localhost", ClientSessionCache: tls.NewLRUClientSessionCache(1)}
		open := NewHandshaker(config, HandshakeOptions{Client: true}).Open(rebuiltEcho(t))
		wants := []string{"true false\n", "true true\n"}
		if strings.HasPrefix(name, "TLS_") {
			wants = wants[:1] // a ticket of TLS 1.3 counts only if it comes before all data
		}
		for _, want := range wants {
			onLoop(t, e.loop[0], func() { e.loop[0].Dial(netip.AddrPortFrom(ln.Addr().Addr(), port), patience, open) })
			wantRead(t, out, []byte(want))
		}
		if _, err := io.WriteString(in, "\n"); err != nil {
			t.Fatal(err)
		}
	}
}
