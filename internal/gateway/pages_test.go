package gateway

import (
	"bufio"
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A directory with several accepts serves the same files below each path.
func TestDirectoryPaths(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.61")
	s := newStage(t)
	at := freeport.At(t, ip)
	start(t, strings.Replace(s.directory("http://"+at+"/one", "", ""), "</accept>", "</accept><accept>http://"+at+"/two/deep/</accept>", 1))
	for _, c := range []struct {
		target string
		status int
		want   string
	}{
		{"/one/page.html", 200, "page"}, {"/two/deep/page.html", 200, "page"}, {"/two/deep/sub/", 200, "index"},
		{"/one", 302, ""}, {"/two/deep/one/page.html", 404, ""}, {"/page.html", 404, ""}, {"/onepage.html", 404, ""},
	} {
		r := get(t, at, c.target, at)
		if r.StatusCode != c.status {
			t.Errorf("%s: %s, want %d", c.target, r.Status, c.status)
		} else if got := body(t, r); c.want != "" && got != c.want {
			t.Errorf("%s: %q, want %q", c.target, got, c.want)
		}
	}
}

// kz:location.query says what becomes of the query on a directory's redirect.
func TestLocationQuery(t *testing.T) {
	ip := freeport.Loopback("127.0.0.62")
	s := newStage(t)
	for options, want := range map[string]string{
		"": "/sub/?a=b", "<kz:location.query>drop</kz:location.query>": "/sub/",
	} {
		at := freeport.At(t, ip)
		start(t, s.directory("http://"+at+"/", options, ""))
		r := get(t, at, "/sub?a=b", at)
		if got := r.Header.Get("Location"); r.StatusCode != 302 || got != want {
			t.Errorf("%q: %s to %q, want 302 to %q", options, r.Status, got, want)
		}
	}
}

// tcp.maximum.outbound.rate holds for pages: they cannot come sooner.
func TestRateOfPages(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.63")
	s := newStage(t)
	text := strings.Repeat("0123456789", 6000)
	if err := os.WriteFile(filepath.Join(s.web, "long.txt"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	at := freeport.At(t, ip)
	start(t, s.directory("http://"+at+"/", "<tcp.maximum.outbound.rate>200kB/s</tcp.maximum.outbound.rate>", ""))
	began := time.Now()
	if got := body(t, get(t, at, "/long.txt", at)); got != text {
		t.Fatalf(integrity.Marker+"%d bytes, want %d", len(got), len(text))
	}
	if took := time.Since(began); took < 150*time.Millisecond {
		t.Errorf("60 kB at 200 kB/s took %v", took)
	}
}

// http.proxy trusts an https back end by the truststore and no other.
func TestSecureBackEnd(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.64")
	cert, der := certificate(t, "127.0.0.1")
	back := freeport.NewUnstartedServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Write([]byte("secret of " + r.URL.Path))
	}))
	back.TLS = &tls.Config{Certificates: []tls.Certificate{cert}}
	back.StartTLS()
	defer back.Close()
	_, other := certificate(t, "127.0.0.1")
	for _, c := range []struct {
		name    string
		store   []byte
		options string
		status  int
	}{
		{"PEM", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), "", 200},
		{"JKS", javaStoreOf(0xfeedfeed, der), "", 200},
		{"JCEKS", javaStoreOf(0xcececece, der), "", 200},
		{"another certificate", javaStoreOf(0xfeedfeed, other), "", 502},
		{"cipher suite", javaStoreOf(0xfeedfeed, der), "<ssl.ciphers>ECDHE-ECDSA-AES128-GCM-SHA256</ssl.ciphers><ssl.protocols>TLSv1.2</ssl.protocols>", 200},
		{"cipher suite of another key", javaStoreOf(0xfeedfeed, der), "<ssl.ciphers>ECDHE-RSA-AES128-GCM-SHA256</ssl.ciphers><ssl.protocols>TLSv1.2</ssl.protocols>", 502},
	} {
		t.Run(c.name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "trust.db")
			if err := os.WriteFile(file, c.store, 0o600); err != nil {
				t.Fatal(err)
			}
			at := freeport.At(t, ip)
			start(t, "<security><truststore><file>"+file+"</file></truststore></security>"+
				"<service><name>proxy</name><accept>http://"+at+"/</accept><connect>"+back.URL+"/</connect><type>http.proxy</type><connect-options>"+
				c.options+"</connect-options></service>")
			r := get(t, at, "/x", at)
			if r.StatusCode != c.status {
				t.Errorf("%s, want %d", r.Status, c.status)
			} else if got := body(t, r); c.status == 200 && got != "secret of /x" {
				t.Errorf("body %q", got)
			}
		})
	}
}

// certificate makes a key with a certificate of its own for ip.
func certificate(t *testing.T, ip string) (tls.Certificate, []byte) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	from := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: ip}, IPAddresses: []net.IP{net.ParseIP(ip)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, from, from, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, der
}

// javaStoreOf writes a store that holds a private key and a trusted certificate.
func javaStoreOf(magic uint32, trusted []byte) []byte {
	text := func(b []byte, s string) []byte {
		return append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...)
	}
	sized := func(b, v []byte) []byte { return append(binary.BigEndian.AppendUint32(b, uint32(len(v))), v...) }
	b := binary.BigEndian.AppendUint32(nil, magic)
	b = append(b, 0, 0, 0, 2, 0, 0, 0, 2)
	b = append(text(append(b, 0, 0, 0, 1), "key"), make([]byte, 8)...)
	b = append(sized(b, []byte("encrypted")), 0, 0, 0, 1)
	b = sized(text(b, "X.509"), trusted)
	b = append(text(append(b, 0, 0, 0, 2), "ca"), make([]byte, 8)...)
	b = sized(text(b, "X.509"), trusted)
	return append(b, make([]byte, 20)...)
}

// An idle HTTP connection is closed by its service's http.keepalive.timeout.
func TestKeepAlive(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.66")
	s := newStage(t)
	at := freeport.At(t, ip)
	g := start(t, s.directory("http://"+at+"/", "<http.keepalive.timeout>1 h</http.keepalive.timeout>", ""))
	c, err := net.Dial("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(patience))
	io.WriteString(c, "GET /page.html HTTP/1.1\r\nHost: "+at+"\r\n\r\n")
	r := bufio.NewReader(c)
	a, err := http.ReadResponse(r, nil)
	if err != nil || body(t, a) != "page" {
		t.Fatalf("%v, %v; want the page", a, err)
	}
	pass(t, g, time.Hour)
	if _, err := r.ReadByte(); err != io.EOF {
		t.Errorf("%v; want the end", err)
	}
}

// Directories may be made later than the gateway is started.
func TestDirectoryMadeLater(t *testing.T) {
	ip := freeport.Loopback("127.0.0.51")
	s := newStage(t)
	at := freeport.At(t, ip)
	later := filepath.Join(s.web, "later")
	s.web = later
	start(t, s.directory("http://"+at+"/", "", ""))
	r := get(t, at, "/page.html", at)
	if text := body(t, r); r.StatusCode != 404 || text != "<html><head></head><body><h1>404 Not Found</h1></body></html>" || r.Header.Get("Server") == "" {
		t.Errorf("got %s %v %q", r.Status, r.Header, text)
	}
	if err := os.Mkdir(later, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(later, "page.html"), []byte("here"), 0o644); err != nil {
		t.Fatal(err)
	}
	if text := body(t, get(t, at, "/page.html", at)); text != "here" {
		t.Errorf("got %q", text)
	}
}

// HTTP/1.0 connections end with their answer, and stay what they are when a
// loop takes them back.
func TestOldHTTP(t *testing.T) {
	ip := freeport.Loopback("127.0.0.52")
	s := newStage(t)
	at := freeport.At(t, ip)
	start(t, s.directory("http://"+at+"/", "", ""))
	c, err := net.Dial("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(patience))
	fmt.Fprintf(c, "GET /page.html HTTP/1.0\r\nHost: %s\r\nConnection: keep-alive\r\n\r\n", at)
	if all, err := io.ReadAll(c); err != nil || strings.Contains(strings.ToLower(string(all)), "keep-alive") {
		t.Errorf("got %q, %v, want an answer and the end", all, err)
	}
}

// A file of any size arrives as it is, over every protocol, out of memory and from disk, by one client
// after the other on one connection.
func TestFilesOfAllSizes(t *testing.T) { // not parallel: it needs the CPUs
	testkit.Slow(t)
	ip := freeport.Loopback("127.0.0.64")
	s, id := newStage(t), testkit.NewIdentity(ip)
	files := make(map[string][]byte)
	sizes := []int{0, 1, 10_000, 64 << 10, 64<<10 + 1, 300_000, 1 << 20, 1<<20 + 1, 8 << 20}
	for _, size := range sizes {
		name, content := fmt.Sprint(size), make([]byte, size)
		rand.Read(content)
		files[name] = content
		file, before := filepath.Join(s.web, name), time.Now().Add(-time.Hour) // so that it is kept in memory at once
		if err := errors.Join(os.WriteFile(file, content, 0o600), os.Chtimes(file, before, before)); err != nil {
			t.Fatal(err)
		}
	}
	plain, sealed := freeport.At(t, ip), freeport.At(t, ip)
	g := start(t, "<security>"+store(t, "keystore", id)+"</security>"+s.directory("http://"+plain+"/</accept><accept>https://"+sealed+"/", "", ""))
	for _, c := range []struct {
		url   string
		major int
	}{{"http://" + plain, 1}, {"https://" + sealed, 1}, {"https://" + sealed, 2}} {
		tr := &http.Transport{TLSClientConfig: trusting(id), ForceAttemptHTTP2: c.major == 2, MaxConnsPerHost: 1}
		defer tr.CloseIdleConnections()
		client := http.Client{Transport: tr, Timeout: time.Minute}
		askAll := func() bool {
			for name, want := range files {
				r, err := client.Get(c.url + "/" + name)
				if err != nil {
					t.Fatal(err)
				}
				got, err := io.ReadAll(r.Body)
				r.Body.Close()
				if err != nil || r.ProtoMajor != c.major || r.ContentLength != int64(len(want)) || !bytes.Equal(got, want) {
					t.Errorf("%s%s, %s: %s, %d bytes, %v", integrity.MarkIf(err == nil && !bytes.Equal(got, want)), r.Proto, name, r.Status, len(got), err)
				}
			}
			return g.services.files.Used() > 0
		}
		eventually(t, "files are in memory", askAll) // when they have not changed for a while
		askAll()
	}
}

// TestMissingSlash: who asks for /app gets to the page /app/, with his query.
func TestMissingSlash(t *testing.T) {
	ip := freeport.Loopback("127.0.0.58")
	s := newStage(t)
	at := freeport.At(t, ip)
	start(t, s.directory("http://"+at+"/my/app/", "", "")+
		`<service><name>chat</name><accept>ws://`+at+`/my/app</accept><type>echo</type></service>`)
	for _, c := range []struct {
		method, target, location string
		status                   int
	}{
		{"GET", "/my/app", "./app/", 301},
		{"HEAD", "/my/app?a=b&c", "./app/?a=b&c", 301},
		{"POST", "/my/app", "./app/", 308},
		{"GET", "//my/%61pp", "./app/", 301},
		{"GET", "/my", "", 404},
		{"GET", "/my/ap", "", 404},
	} {
		r := ask(t, at, c.method, c.target, at)
		if got := r.Header.Get("Location"); r.StatusCode != c.status || got != c.location {
			t.Errorf("%s %s: %s to %q, want %d to %q", c.method, c.target, r.Status, got, c.status, c.location)
		}
	}
	if got := body(t, get(t, at, "/my/app/page.html", at)); got != "page" {
		t.Errorf("the page is %q", got)
	}
}

// TestPlainHealthCheck: HAProxy asks without a Host whether a server is up.
func TestPlainHealthCheck(t *testing.T) {
	ip := freeport.Loopback("127.0.0.59")
	s := newStage(t)
	sockets, pages, proxy := freeport.At(t, ip), freeport.At(t, ip), freeport.At(t, ip)
	url, seen := recorder(t, nil)
	start(t, `<service><name>chat</name><accept>ws://`+sockets+`/chat</accept><type>echo</type></service>`+s.directory("http://"+pages+"/", "", "")+httpProxy("site", "http://"+proxy+"/", url+"/", ""))
	for _, c := range []struct {
		at, request string
		status      int
	}{
		{sockets, "OPTIONS / HTTP/1.0\r\n\r\n", 204},
		{proxy, "OPTIONS / HTTP/1.0\r\n\r\n", 200},
		{pages, "GET /page.html HTTP/1.0\r\n\r\n", 200},
		{pages, "GET /page.html HTTP/1.1\r\n\r\n", 400},
		{pages, "\r\nGET /page.html HTTP/1.0\r\n\r\n", 200},
	} {
		if got := headOf(t, c.at, c.request); !strings.HasPrefix(got[len("HTTP/1.1"):], fmt.Sprintf(" %d ", c.status)) {
			t.Errorf("%q: %q, want %d", c.request, got, c.status)
		}
	}
	if got := <-seen; got != "OPTIONS /" {
		t.Errorf("the back end has seen %s", got)
	}
}
