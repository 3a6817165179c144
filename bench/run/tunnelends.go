package run

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/wire"
)

// A tunnel is a way from clients to the WebSocket echo at [conf.BackWS]: an outer process that listens, and an inner one
// that connects to it. Each is encrypted once between the two, checks the outer end's identity and logs in.
type tunnel struct {
	name    string
	program string // what has to be built for it
	reloads bool   // SIGHUP makes the outer end a new program; others can only be stopped and started
	outer   func(b *Bench, at addresses) []string
	inner   func(b *Bench, at addresses, outerLog string) []string // nil: the outer end connects to the echo itself
}

// addresses are those of an outer end: for clients, and for the inner end.
type addresses struct{ front, meeting string }

// The floor of all tunnels, and the one that ratios are to.
const (
	tunnelFloor = "plain proxy"
	tunnelBase  = "kzfast"
)

// tunnels are in the order of the table.
var tunnels = []tunnel{
	{tunnelFloor, "kzfast", true, plainProxy, nil},
	{tunnelBase, "kzfast", true, kzfastOuter("ws://%s/echo", "ws://office/echo"), kzfastInner("ws://office/echo", "ws://"+conf.BackWS+"/echo")},
	{"kzfast, bytes", "kzfast", true, kzfastOuter("tcp://%s", "pipe://office"), kzfastInner("pipe://office", "tcp://"+conf.BackWS)},
	{"frp", "frp", false, frps, frpc},
	{"chisel", "chisel", false, chiselServer, chiselClient},
}

// tunnelPeers are the modules under bench/peers whose tools are the programs of others.
var tunnelPeers = []string{"frp", "chisel"}

// addressesOf gives tunnel i ports of its own, so that all can run at one time.
func addressesOf(i int) addresses {
	at := func(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(conf.TunnelPorts+port)) }
	return addresses{at(2 * i), at(2*i + 1)}
}

func (b *Bench) secretFile() string { return filepath.Join(b.Out, "tunnel.key") }
func (b *Bench) chiselKey() string  { return filepath.Join(b.Out, "chisel.key") }

// makeSecret makes what inner ends log in with.
func (b *Bench) makeSecret() error {
	var key [32]byte
	_, _ = rand.Read(key[:]) // never fails
	b.secret = base64.StdEncoding.EncodeToString(key[:])
	return os.WriteFile(b.secretFile(), []byte(b.secret+"\n"), 0o600)
}

const gatewayConf = `<gateway-config xmlns:kz="urn:kzfast:config:1">
  <service>
    <name>echo</name>
    <accept>%s</accept>
    <connect>%s</connect>
    <type>proxy</type>
    %s
  </service>
  %s
</gateway-config>
`

// gateway writes the configuration of one end, and gives its command.
func (b *Bench) gateway(end string, at addresses, accept, connect, options, security string) []string {
	_, port := split(at.front)
	file := b.write("tunnel."+port+"."+end+".xml", fmt.Sprintf(gatewayConf, accept, connect, options, security))
	return []string{b.bin("kzfast"), "-config", file}
}

func (b *Bench) meets(side string, at addresses) string {
	return fmt.Sprintf("<%[1]s-options><kz:reverse>wss://%[2]s/tunnel</kz:reverse><kz:reverse.key>%[3]s</kz:reverse.key></%[1]s-options>", side, at.meeting, b.secretFile())
}

func (b *Bench) stores(kind string) string {
	return fmt.Sprintf("<security><%[1]s><file>%[2]s</file></%[1]s></security>", kind, b.store())
}

func plainProxy(b *Bench, at addresses) []string {
	return b.gateway("outer", at, "ws://"+at.front+"/echo", "ws://"+conf.BackWS+"/echo", "", "")
}

func kzfastOuter(accept, name string) func(*Bench, addresses) []string {
	return func(b *Bench, at addresses) []string {
		return b.gateway("outer", at, fmt.Sprintf(accept, at.front), name, b.meets("connect", at), b.stores("keystore"))
	}
}

func kzfastInner(name, connect string) func(*Bench, addresses, string) []string {
	return func(b *Bench, at addresses, _ string) []string {
		return b.gateway("inner", at, name, connect, b.meets("accept", at), b.stores("truststore"))
	}
}

// frp has its defaults, which are TLS and one multiplexed connection, and the pool of its example configuration. At the
// level info it would log each client.
const (
	frpsConf = `bindAddr = %q
bindPort = %s
auth.token = %q
transport.tls.certFile = %[4]q
transport.tls.keyFile = %[4]q
log.level = "warn"
`
	frpcConf = `serverAddr = %q
serverPort = %s
auth.token = %q
transport.tls.trustedCaFile = %q
transport.poolCount = 5
log.level = "warn"

[[proxies]]
name = "echo"
type = "tcp"
localIP = %q
localPort = %s
remotePort = %s
`
)

func frps(b *Bench, at addresses) []string {
	host, port := split(at.meeting)
	return []string{b.bin("frps"), "-c", b.write("frps.toml", fmt.Sprintf(frpsConf, host, port, b.secret, b.store()))}
}

func frpc(b *Bench, at addresses, _ string) []string {
	host, port := split(at.meeting)
	backHost, backPort := split(conf.BackWS)
	_, front := split(at.front)
	return []string{b.bin("frpc"), "-c", b.write("frpc.toml", fmt.Sprintf(frpcConf, host, port, b.secret, b.store(), backHost, backPort, front))}
}

// chisel encrypts by SSH, so it gets no TLS below that.
func chiselServer(b *Bench, at addresses) []string {
	host, port := split(at.meeting)
	return []string{b.bin("chisel"), "server", "--host", host, "--port", port, "--reverse", "--keyfile", b.chiselKey(), "--auth", "bench:" + b.secret}
}

var fingerprint = regexp.MustCompile(`Fingerprint (\S+)`)

// chiselClient checks the fingerprint that the server has printed. Without one the server is refused, and the log says so.
func chiselClient(b *Bench, at addresses, outerLog string) []string {
	printed := "none"
	if m := fingerprint.FindStringSubmatch(file(outerLog)); m != nil {
		printed = m[1]
	}
	return []string{b.bin("chisel"), "client", "--fingerprint", printed, "--auth", "bench:" + b.secret, "http://" + at.meeting, "R:" + at.front + ":" + conf.BackWS}
}

// ends are the processes of a tunnel.
type ends struct {
	tunnel
	at              addresses
	outerArgs       []string
	outside, inside *process // inside is nil for the floor
}

// direct keeps a program from taking a proxy that the environment names.
func direct(args []string) []string {
	return append([]string{"env", "-u", "http_proxy", "-u", "https_proxy", "-u", "HTTP_PROXY", "-u", "HTTPS_PROXY"}, args...)
}

// connect starts the ends of tunnel i, and waits until a message comes back through them.
func (b *Bench) connect(ctx context.Context, i int) (*ends, error) {
	e := &ends{tunnel: tunnels[i], at: addressesOf(i)}
	var err error
	if e.outerArgs, err = b.fromCopy(e.logName("outer"), e.outer(b, e.at)); err != nil {
		return nil, err
	}
	if err := b.startOuter(ctx, e, "outer"); err != nil {
		return nil, err
	}
	if e.inner != nil {
		err = b.startInner(e)
	}
	if err == nil {
		err = e.carries(ctx)
	}
	if err != nil {
		e.kill()
		return nil, err
	}
	return e, nil
}

func (b *Bench) startOuter(ctx context.Context, e *ends, log string) error {
	listens := e.at.meeting
	if e.inner == nil {
		listens = e.at.front
	}
	p, err := b.start(ctx, e.logName(log), b.ServerCPU, listens, direct(e.outerArgs), false)
	if err == nil {
		e.outside = p
	}
	return err
}

func (b *Bench) startInner(e *ends) error {
	args, err := b.fromCopy(e.logName("inner"), e.inner(b, e.at, e.outside.log))
	if err == nil {
		e.inside, err = b.launch(e.logName("inner"), b.ServerCPU, direct(args), false)
	}
	return err
}

var noWord = regexp.MustCompile(`\W+`)

func (e *ends) logName(end string) string {
	return "tunnel." + noWord.ReplaceAllString(e.name, "-") + "." + end
}

// kill ends both at once: a gateway that ends in order waits for its clients.
func (e *ends) kill() {
	e.inside.kill()
	e.outside.kill()
}

// kill ends the process, if there is one that runs, and waits for that.
func (p *process) kill() {
	if p == nil {
		return
	}
	select {
	case <-p.ended:
	default:
		p.signal(syscall.SIGKILL)
		<-p.ended
	}
}

// carries waits until a new client gets its message back.
func (e *ends) carries(ctx context.Context) error {
	for end := time.Now().Add(20 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		err := echoOnce(e.at.front)
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil || time.Now().After(end):
			return fmt.Errorf("no echo through it (%s.log): %w", e.logName("*"), errors.Join(ctx.Err(), err))
		}
	}
}

// echoOnce is a client that sends one message of one byte.
func echoOnce(addr string) error {
	c, err := net.DialTimeout("tcp", addr, time.Second)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return err
	}
	if _, err := c.Write(wire.AppendRequest(nil, addr, "/echo", base64.StdEncoding.EncodeToString(make([]byte, 16)))); err != nil {
		return err
	}
	in := bufio.NewReader(c)
	answer, err := http.ReadResponse(in, nil)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusSwitchingProtocols {
		return fmt.Errorf("answer %s", answer.Status)
	}
	if _, err := io.WriteString(c, "\x82\x81\x00\x00\x00\x00!"); err != nil { // binary, with a mask of zeros
		return err
	}
	var back [3]byte
	if _, err := io.ReadFull(in, back[:]); err != nil {
		return err
	}
	if string(back[:]) != "\x82\x01!" {
		return fmt.Errorf("frame % x in place of the echo", back)
	}
	return nil
}
