package setup

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/certs"
)

func TestAnswers(t *testing.T) {
	for _, test := range []struct{ behind, front, hosts, want string }{ // want is the address for clients
		{behind: "echo", want: "ws://localhost:8000/echo"},
		{behind: "mqtt", want: "ws://localhost:8000/mqtt"},
		{behind: "tcp://[::1]:7000", want: "ws://localhost:8000/"},
		{behind: "http://127.0.0.1:3000", want: "http://localhost:8000/"},
		{behind: "ws://127.0.0.1:3000/feed?a=1&b=2", want: "ws://localhost:8000/"},
		{behind: "echo", front: "gw.example.com", want: "wss://gw.example.com/"},
		{behind: "echo", front: "https://GW.example.com:443/a%C3%BC", want: "wss://gw.example.com/a%C3%BC"},
		{behind: "http://127.0.0.1:3000", front: "ws://gw.example.com", want: "http://gw.example.com/"},
		{behind: "echo", front: "wss://Bücher.example", want: "wss://xn--bcher-kva.example/"},
		{behind: "echo", front: "localhost:9000", want: "ws://localhost:9000/"},
		{behind: "echo", front: "ws://[fd00::1]", want: "ws://[fd00::1]/"},
		{behind: "echo", front: "ws://gw.example.com", hosts: "10.0.0.1, fd00::2", want: "ws://gw.example.com/"},
	} {
		p := new(Plan)
		if err := p.Behind(test.behind); err != nil {
			t.Error(err)
			continue
		}
		if test.front == "" {
			test.front = p.Usual()
		}
		if err := errors.Join(p.Front(test.front), p.Certificate(""), p.Pages(""), p.Hosts(test.hosts)); err != nil || p.Address() != test.want {
			t.Errorf("%s in front of %s: %s, %v; want %s", test.front, test.behind, p.Address(), err, test.want)
		}
	}
}

// A wrong answer is explained, and taken for none.
func TestWrongAnswers(t *testing.T) {
	dir := t.TempDir()
	other := filepath.Join(dir, "other.pem")
	store, _, err := certs.Make(time.Now().AddDate(1, 0, 0), "other.example.com")
	if err == nil {
		err = os.WriteFile(other, store, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ behind, front, certificate, pages, hosts, want string }{
		{behind: "rabbit", want: "none of these"},
		{behind: "tcp://10.0.0.9", want: "add the port"},
		{behind: "tcp://10.0.0.9:1/x", want: "a TCP backend has no path"},
		{behind: "tcp://10.0.0.9:99999", want: "from 1 to 65535"},
		{behind: "http://10.0.0.9/x", want: "end it with a /"},
		{behind: "http://10.0.0.9/?a=1", want: "omit the query: only a WebSocket backend can have a fixed one; write http://10.0.0.9/"},
		{behind: "ftp://10.0.0.9/", want: "ftp is not supported"},
		{front: "ws://", want: "is not an address"},
		{front: "ftp://gw.example.com", want: "use ws or wss for WebSockets"},
		{front: "ws://gw.example.com:99999", want: "from 1 to 65535"},
		{front: "ws://gw.example.com/a b", want: "cannot be part of this path"},
		{front: `"gw.example.com"`, want: "has quotes; write gw.example.com"},
		{front: "ws://0.0.0.0:80", want: "clients cannot connect to 0.0.0.0"},
		{front: "wss://www.example.*", want: "an asterisk can only be the first label"},
		{front: "wss://*.example.com", want: "name a certificate file"},
		{front: "unix:/run/app.sock", want: "only a backend can be on a Unix socket"},
		{front: "ws://gw.example.com", certificate: other, want: "no use for a certificate"},
		{front: "wss://gw.example.com", certificate: other, want: "gw.example.com"},
		{front: "wss://gw.example.com", certificate: filepath.Join(dir, "none.pem"), want: "no such file"},
		{front: "wss://other.example.com", certificate: other, hosts: "gw1.example.com gw2.example.com", want: "use a certificate for all hosts"},
		{front: "wss://gw.example.com:8443", want: "port 443"},
		{pages: "www.example.com", want: "is not an origin"},
		{pages: "https://www.example.com/shop", want: "no path"},
		{hosts: "10.0.0.1", want: "leave this empty for one host"},
		{hosts: "10.0.0.1 10.0.0.2", want: "which cannot reach any other host"},
		{front: "ws://gw.example.com", hosts: "10.0.0.1:80 10.0.0.2:80", want: "write 10.0.0.1 10.0.0.2"},
		{front: "ws://gw.example.com", hosts: `"10.0.0.1" "10.0.0.2"`, want: "is not a host"},
		{front: "ws://gw.example.com", hosts: "10.0.0.1 10.0.0.1", want: "twice"},
		{front: "ws://gw.example.com", hosts: "gw.example.com 10.0.0.1", want: "each host also needs its own address"},
		{front: "ws://gw.example.com", hosts: "10.0.0.1 localhost", want: "at which the other hosts reach it"},
		{front: "wss://gw.example.com", hosts: "10.0.0.1 10.0.0.2", want: "use public names"},
		{front: "wss://gw.example.com", hosts: "gw1 gw2", want: "use public names"},
	} {
		p := new(Plan)
		err := func() error {
			if test.behind == "" {
				test.behind = "echo"
			}
			if err := p.Behind(test.behind); err != nil {
				return err
			}
			if test.front == "" {
				test.front = p.Usual()
			}
			return errors.Join(p.Front(test.front), p.Certificate(test.certificate), p.Pages(test.pages), p.Hosts(test.hosts))
		}()
		if err == nil || !strings.Contains(err.Error(), test.want) || p.Origins != nil || p.Members != nil {
			t.Errorf("%+v: %v, want %q", test, err, test.want)
		}
	}
}

// An answer that is nearly right comes back as it was probably meant, and that one is taken.
func TestCorrections(t *testing.T) {
	for _, test := range []struct {
		behind, answer, want string
		take                 func(*Plan) func(string) error
	}{
		{"", "localhost:7000", "tcp://localhost:7000", func(p *Plan) func(string) error { return p.Behind }},
		{"", "10.0.0.9:8080", "http://10.0.0.9:8080", func(p *Plan) func(string) error { return p.Behind }},
		{"", "broker.local:1883", "mqtt://broker.local:1883", func(p *Plan) func(string) error { return p.Behind }},
		{"", "http://10.0.0.9/shop", "http://10.0.0.9/shop/", func(p *Plan) func(string) error { return p.Behind }},
		{"", "tcp://10.0.0.9:1/x", "tcp://10.0.0.9:1", func(p *Plan) func(string) error { return p.Behind }},
		{"ws://localhost:8000/", "ws://127.0.0.1:8000/", "ws://localhost:8001/", func(p *Plan) func(string) error { return p.Front }},
		{"echo", "0.0.0.0:8080", ":8080", func(p *Plan) func(string) error { return p.Front }},
		{"echo", "[::]", ":80", func(p *Plan) func(string) error { return p.Front }},
		{"echo", "ws://0.0.0.0:9000/", "ws://:9000/", func(p *Plan) func(string) error { return p.Front }},
		{"echo", "www.example.com", "https://www.example.com", func(p *Plan) func(string) error { return p.Pages }},
		{"echo", "https://a.example.com, https://www.example.com/shop?a=1", "https://a.example.com, https://www.example.com", func(p *Plan) func(string) error { return p.Pages }},
	} {
		p := new(Plan)
		if test.behind != "" {
			if err := p.Behind(test.behind); err != nil {
				t.Fatal(err)
			}
		}
		var c *Correction
		if err := test.take(p)(test.answer); !errors.As(err, &c) || c.Answer != test.want {
			t.Errorf("%s: %v; want %s", test.answer, err, test.want)
		} else if err := test.take(p)(c.Answer); err != nil && !errors.As(err, &c) {
			t.Errorf("%s is refused: %v", test.want, err)
		}
	}
}

// The server behind the gateway keeps its port, and people name hosts as in a sentence.
func TestUsualFrontIsFree(t *testing.T) {
	p := new(Plan)
	if err := p.Behind("ws://localhost:8000/"); err != nil || p.Usual() != "ws://localhost:8001/" {
		t.Errorf("%s, %v", p.Usual(), err)
	}
	if err := errors.Join(p.Front("ws://gw.example.com"), p.Hosts("gw1, gw2 and gw3")); err != nil || !slices.Equal(p.Members, []string{"gw1", "gw2", "gw3"}) {
		t.Errorf("%q, %v", p.Members, err)
	}
}

// Web sites stand in the configuration as browsers name them.
func TestPages(t *testing.T) {
	p := new(Plan)
	if err := p.Pages("https://Bücher.example:8443, http://[::1]:3000/"); err != nil || !slices.Equal(p.Origins, []string{"https://xn--bcher-kva.example:8443", "http://[::1]:3000"}) {
		t.Errorf("%q, %v", p.Origins, err)
	}
}
