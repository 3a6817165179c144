package run

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/load"
)

// headlineServers listen on headlinePort and the ports after it, in this order.
var headlineServers = append([]string{own, otherCheckout, twin, "nginx", tunedNginx, "haproxy", tunedHAProxy, "uwebsockets", fewerRoutes, nchan, gnetServer, otherBuilds[1], otherBuilds[2]},
	variantNames()...)

const headlinePort = 21040

// An entrant is a server on a stage.
type entrant struct {
	name    string
	setup   setup
	port    int // 0 for three members, which keep the shared one
	args    []string
	leftOut string // why it cannot run

	process *process // nil unless it runs
	err     error    // of starting and ageing it

	primedFor string // the row whose requests have last filled its caches

	subscribers  *player // of a broadcast; nil for none
	subscribedTo string  // their URL
}

func (e *entrant) isKzfast() bool { return isKzfast(e.name) }

func isKzfast(server string) bool {
	return strings.HasPrefix(server, own) || slices.Contains(otherBuilds, server)
}

// program is the name of the binary that e runs.
func (e *entrant) program() string { return programOf(e.name) }

// onlyEchoes reports whether e is no proxy.
func (e *entrant) onlyEchoes() bool { return e.name == "uwebsockets" || e.name == gnetServer }

// echoBackend returns the address of the WebSocket backend of e. Ten servers that dial one address at full speed would
// use up its source ports, and pay for the kernel's search for a free one.
func (e *entrant) echoBackend() string {
	switch {
	case e.setup == fastDials:
		return conf.Backs[slices.Index(headlineServers, e.name)%len(conf.Backs)]
	case e.setup == fresh && e.isKzfast():
		return idleBackend(e.name)
	}
	return conf.BackWS
}

// withOwnAddresses returns config with the port and the WebSocket backend of e.
func (e *entrant) withOwnAddresses(config string) string {
	return atPort(e.port, strings.ReplaceAll(config, conf.BackWS, e.echoBackend()))
}

func programOf(server string) string {
	if server == gnetServer {
		return server
	}
	name, _, _ := strings.Cut(server, "-")
	return name
}

// newEntrant writes the configuration of a server, unless the server is missing.
func (b *Bench) newEntrant(ctx context.Context, name string, s setup) *entrant {
	return b.newEntrantAt(ctx, name, s, headlinePort+slices.Index(headlineServers, name))
}

func (b *Bench) newEntrantAt(ctx context.Context, name string, s setup, port int) *entrant {
	e := &entrant{name: name, setup: s, port: port}
	servers := b.servers()
	if i := slices.IndexFunc(servers, func(s Server) bool { return s.Name == e.program() }); i >= 0 {
		e.leftOut = b.missing(servers[i])
	}
	switch {
	case name == nchan:
		e.args, e.leftOut = b.nchanCommand(e)
	case e.leftOut != "":
	case s == cluster:
		e.port, e.args = 0, kzfast(own, "", map[Role]string{PublicEcho: "public"})(b, PublicEcho)
	case e.isKzfast() && s.isSite():
		e.args, e.leftOut = b.siteKzfast(ctx, e)
	case e.isKzfast():
		e.args, e.leftOut = b.mixedKzfast(ctx, e)
	case e.program() == "nginx" && s == datagrams:
		e.args, e.leftOut = b.streamCommand(e)
	case e.program() == "nginx":
		e.args = b.mixedNginx(e)
	case e.program() == "haproxy":
		e.args = b.mixedHAProxy(e)
	default:
		e.args = []string{b.bin(name), "-addr", atPort(e.port, conf.Front)}
		if s == broadcasting {
			e.args = append(e.args, "-mode", "pubsub", "-tls", atPort(e.port, conf.FrontTLS), "-cert", b.store())
		}
	}
	if e.leftOut != "" {
		b.say("%s: left out: %s", name, e.leftOut)
	}
	return e
}

// mixedKzfast returns the command for mixed.xml, or why kzfast rejects that file.
func (b *Bench) mixedKzfast(ctx context.Context, e *entrant) (args []string, rejected string) {
	text, err := conf.Files.ReadFile("mixed.xml")
	if err != nil {
		panic(err) // a file of ours
	}
	if label, ok := map[setup]string{accessLog: "log", compression: "gzip", broadcasting: "broadcast", datagrams: "udp"}[e.setup]; ok {
		text = regexp.MustCompile(`(?s)<!-- `+label+`: (.*?) -->`).ReplaceAll(text, []byte("$1"))
	}
	if e.setup == manyBackends {
		text = []byte(withFleets(string(text)))
	}
	config := b.write(e.name+".mixed.xml", e.withOwnAddresses(string(text)))
	defines := []string{"-D", "store=" + b.store(), "-D", "pages=" + b.pages(), "-D", "log=" + b.accessLog(e)}
	program := b.bin(e.program())
	check := exec.CommandContext(ctx, program, slices.Concat([]string{"check", config}, defines)...)
	check.Env = append(os.Environ(), currentDefaults)
	if out, err := check.CombinedOutput(); err != nil {
		first, _, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
		first = cmp.Or(regexp.MustCompile(`.* error: .*`).FindString(string(out)), first) // notes and warnings may precede it
		first, _, _ = strings.Cut(first, ";")                                             // a list of all options may follow
		return nil, "`kzfast check` rejects the configuration: " + strings.ReplaceAll(first, b.Out+"/", "")
	}
	return slices.Concat([]string{program, "-config", config}, defines), ""
}

// enter starts e.
func (b *Bench) enter(ctx context.Context, e *entrant) (err error) {
	args, front := e.args, atPort(e.port, conf.Front)
	if e.setup == withoutRing {
		args = append([]string{"env", "KZFAST_SENDS=no-ring"}, args...)
	}
	if e.setup == twoLoops {
		args = append([]string{"env", "GOMAXPROCS=2"}, args...)
		if b.pin {
			args = append([]string{"taskset", "-c", fmt.Sprint(b.ServerCPU, ",", b.LoadCPU)}, args...)
		}
	}
	for _, log := range b.accessLogs(e) {
		_ = os.Remove(log) // lines of an earlier process would hide missing ones
	}
	awaitFree(front)
	if e.process, err = b.start(ctx, e.name+".mixed", b.ServerCPU, front, args, false); err != nil {
		return err
	}
	switch {
	case e.setup == cluster:
		err = e.process.formed(ctx)
	case e.setup.isSite():
		err = e.process.awaitPage(ctx, "https://"+front+"/"+e.routes()[0].Name)
	case e.isKzfast(): // it binds its addresses one by one
		for _, addr := range []string{conf.FrontTLS, conf.FrontTCP, conf.Balancee, conf.BalanceeTLS} {
			if err == nil {
				err = e.process.ready(ctx, atPort(e.port, addr))
			}
		}
	}
	if err != nil {
		e.kill()
	}
	return err
}

// awaitFree waits up to two seconds for the workers of a killed server to release addr, and reports whether it is free.
func awaitFree(addr string) bool {
	for range 100 {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return true
		}
		_ = conn.Close()
		time.Sleep(20 * time.Millisecond)
	}
	return false
}

// kill ends e without the seconds of a graceful shutdown.
func (e *entrant) kill() {
	if e.setup == cluster && e.process != nil {
		e.process.killMembers()
	}
	e.process.kill()
	e.process = nil
	e.unsubscribe()
}

// aimedAt completes the options of a load with what depends on the server.
func (b *Bench) aimedAt(e *entrant, o load.Options) load.Options {
	o.URL, o.Location = atPort(e.port, o.URL), atPort(e.port, o.Location)
	if o.Mode == load.Events {
		o.Publish = e.eventBackend()
	}
	if strings.HasPrefix(o.URL, "wss:") || strings.HasPrefix(o.URL, "https:") {
		o.Cert = b.store()
	}
	if o.Page != "" {
		o.Page = filepath.Join(b.pages(), o.Page)
	}
	if o.Browser != nil {
		browser := *o.Browser
		if browser.Tokens != "" {
			browser.Tokens = filepath.Join(b.pages(), browser.Tokens)
		}
		browser.Prime /= max(b.Scale, 1)
		o.Browser = &browser
	}
	if e.process != nil {
		o.PID = e.process.cmd.Process.Pid
	}
	return o
}
