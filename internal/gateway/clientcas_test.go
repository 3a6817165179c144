package gateway

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

const certificateRequired = "<ssl.verify-client>required</ssl.verify-client>"

// writeCAs writes the self-signed certificates of ids to a file, and returns accept options that require one of them.
func writeCAs(t *testing.T, file string, ids ...*testkit.Identity) (options string) {
	t.Helper()
	var all []byte
	for _, id := range ids {
		all = append(all, id.PEM...)
	}
	if err := os.WriteFile(file, all, 0o600); err != nil {
		t.Fatal(err)
	}
	return certificateRequired + "<kz:client.ca-file>" + file + "</kz:client.ca-file>"
}

func requiringCAs(t *testing.T, ids ...*testkit.Identity) (options string) {
	t.Helper()
	return writeCAs(t, filepath.Join(t.TempDir(), "clients-ca.pem"), ids...)
}

// insisting is like [showing], but presents id even to a server that has not listed its CA.
func insisting(own, id *testkit.Identity) *tls.Config {
	c := trusting(own)
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &id.Cert, nil }
	return c
}

func TestJunkInTheClientCAFileIsReportedAtTheOption(t *testing.T) {
	t.Parallel()
	options := requiringCAs(t, &testkit.Identity{PEM: []byte("junk")})
	security := "<security>" + store(t, "keystore", testkit.NewIdentity("127.0.0.1")) + "</security>"
	file := writeConfig(t, security+echoAt("echo", "wss://127.0.0.1:8001/", "\n"+options))
	if faults := check.Files([]string{file}, conf.Options{}, true); !strings.Contains(fmt.Sprint(faults), "member.xml:2:") {
		t.Errorf("want an error in line 2, got %v", faults)
	}
}

func TestBackendCAAdmitsNoClient(t *testing.T) {
	t.Parallel()
	own, friend, backend := testkit.NewIdentity("127.0.0.1"), testkit.NewIdentity("friend"), testkit.NewIdentity("backend")
	at, raw, other, options := localAddr(t), localAddr(t), localAddr(t), requiringCAs(t, friend)
	start(t, "<security>"+store(t, "keystore", own)+store(t, "truststore", backend)+"</security>"+
		echoAt("echo", "wss://"+at+"/", options)+echoAt("raw", "ssl://"+raw, options)+echoAt("other", "wss://"+other+"/", certificateRequired))
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		for _, id := range []*testkit.Identity{friend, backend} {
			config := insisting(own, id)
			// All ports have the same ticket keys and, with this name, share the client's sessions.
			config.MaxVersion, config.ServerName, config.ClientSessionCache = version, "127.0.0.1", tls.NewLRUClientSessionCache(0)
			for _, addr := range []string{other, at, other, at} {
				if _, err := dialAs(t, "127.0.0.1", "wss://"+addr+"/", overTLS(config)); (err == nil) != (addr == at == (id == friend)) {
					t.Errorf("%s: friend %v at the service with its own CAs %v: %v", tls.VersionName(version), id == friend, addr == at, err)
				}
			}
			n := 0
			if stream, err := tls.Dial("tcp", raw, config); err == nil {
				io.WriteString(stream, "hello")
				n, _ = io.ReadFull(stream, make([]byte, 5))
				stream.Close()
			}
			if (n == 5) != (id == friend) {
				t.Errorf("%s: friend %v: ssl echoes %d bytes", tls.VersionName(version), id == friend, n)
			}
		}
	}
}

// The CAs of the service that gets a request count, whatever name the client has sent in its handshake.
func TestServicesOnOnePortHaveTheirOwnClientCAs(t *testing.T) {
	t.Parallel()
	back := freeport.NewServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer back.Close()
	own := testkit.NewIdentity("a.test", "b.test", "c.test")
	ann, bob, cay := testkit.NewIdentity("ann"), testkit.NewIdentity("bob"), testkit.NewIdentity("cay")
	at := localAddr(t)
	site := func(host, path, options string) string {
		return fmt.Sprintf("<service><name>%[1]s%[2]s</name><accept>https://%[1]s%[2]s</accept><connect>%[3]s%[2]s</connect><type>http.proxy</type>"+
			"<accept-options><tcp.bind>%[4]s</tcp.bind>%[5]s</accept-options></service>", host, path, back.URL, at, options)
	}
	start(t, "<security>"+store(t, "keystore", own)+store(t, "truststore", cay)+"</security>"+site("a.test", "/", requiringCAs(t, ann))+
		site("a.test", "/admin/", requiringCAs(t, bob))+site("b.test", "/", requiringCAs(t, bob))+site("c.test", "/", certificateRequired))
	admits := map[string]*testkit.Identity{"a.test/": ann, "b.test/": bob, "c.test/": cay, "a.test/admin/": bob, "a.test/ADMIN/": nil}
	for name, id := range map[string]*testkit.Identity{"ann": ann, "bob": bob, "cay": cay} {
		for _, http2 := range []bool{false, true} {
			config := insisting(own, id)
			config.ServerName = "a.test"
			tr := &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: http2}
			defer tr.CloseIdleConnections()
			for url, owner := range admits {
				host, path, _ := strings.Cut(url, "/")
				r := testkit.Must(http.NewRequest(http.MethodGet, "https://"+at+"/"+path, nil))
				r.Host = host
				want := http.StatusForbidden
				if owner == id {
					want = http.StatusOK
				}
				a := testkit.Must(tr.RoundTrip(r))
				if content(t, a); a.StatusCode != want {
					t.Errorf("%s at %s over %s: %s, want %d", name, url, a.Proto, a.Status, want)
				}
			}
		}
	}
}

func TestRemovedClientCAEndsItsSessions(t *testing.T) {
	for _, byReload := range []bool{true, false} {
		t.Run(fmt.Sprintf("reload %v", byReload), func(t *testing.T) {
			t.Parallel()
			own, ann, bob := testkit.NewIdentity("127.0.0.1"), testkit.NewIdentity("ann"), testkit.NewIdentity("bob")
			at, file := localAddr(t), filepath.Join(t.TempDir(), "clients-ca.pem")
			others := "<security>" + store(t, "keystore", own) + "</security>" + echoAt("other", "wss://"+at+"/other", requiringCAs(t, ann))
			g := startReloading(t, others+echoAt("echo", "wss://"+at+"/echo", writeCAs(t, file, ann, bob)))
			asAnn := insisting(own, ann)
			asAnn.ClientSessionCache = tls.NewLRUClientSessionCache(0)
			removed := mustEcho(t, "127.0.0.1", "wss://"+at+"/echo", overTLS(asAnn))
			elsewhere := mustEcho(t, "127.0.0.1", "wss://"+at+"/other", overTLS(asAnn))
			kept := mustEcho(t, "127.0.0.1", "wss://"+at+"/echo", overTLS(insisting(own, bob)))
			if byReload {
				g.reload(others + echoAt("echo", "wss://"+at+"/echo", requiringCAs(t, bob)))
			} else {
				writeCAs(t, file, bob)
			}
			if code := closed(t, removed); code != wsproto.CodePolicyViolation {
				t.Errorf("the session is closed with %d", code)
			}
			if _, err := dialAs(t, "127.0.0.1", "wss://"+at+"/echo", overTLS(asAnn)); err == nil {
				t.Error("the client connects again")
			}
			echoes(t, elsewhere, "still here")
			echoes(t, kept, "still here")
		})
	}
}

// The member that serves a relayed client applies its own CAs, although the relaying one has verified the client.
func TestClientCAsBehindARelay(t *testing.T) {
	t.Parallel()
	ips := [2]string{"127.0.62.31", "127.0.62.32"}
	freeport.NeedLoopback(t, ips[:]...)
	own, ann, bob := testkit.ServerIdentity("balancer.example.com", ips[0], ips[1]), testkit.NewIdentity("ann"), testkit.NewIdentity("bob")
	key, gossip := testkit.Must(conf.MakeKeyFile(filepath.Join(t.TempDir(), "cluster.key"))), freeport.New(t)
	p := &pair{t: t, ips: ips, port: freeport.New(t)}
	var logs [2]testkit.Log
	for i, options := range []string{requiringCAs(t, ann, bob), requiringCAs(t, ann)} {
		p.gs[i] = startWith(t, &logs[i], clusterOf(ips[i], gossip, key, hostPort(ips[0], gossip))+"<security>"+store(t, "keystore", own)+"</security>"+
			"<service-defaults><accept-options>"+options+"</accept-options></service-defaults>"+secured.Replace(spread(balanced(ips[i], p.port, "echo"))))
	}
	for i := range p.gs {
		p.eventuallyOffers(i, 0, 1)
	}
	front := "wss://" + hostPort("balancer.example.com", p.port) + "/echo"
	p.connectUntilEachServes(1, func() { mustEcho(t, ips[0], front, plainClient, overTLS(insisting(own, ann))) })
	before := p.gs[1].services.served()
	eventually(t, "the second member to refuse a relayed client", func() bool {
		dialAs(t, ips[0], front, plainClient, overTLS(insisting(own, bob)))
		return strings.Contains(logs[1].String(), "not from a CA")
	})
	if n := p.gs[1].services.served() - before; n > 0 {
		t.Errorf("the second member serves %d clients of a CA that it lacks", n)
	}
}
