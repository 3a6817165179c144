package run

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/kzfast/kzfast/bench/conf"
)

// A Role is what a server does in a workload.
type Role string

// The roles. Every server in a role answers at [conf.Front] under /echo.
const (
	Echo      Role = "echo"
	Redirect  Role = "redirect"  // 302 to conf.Member
	Broadcast Role = "broadcast" // of clients' messages and of the reads from conf.Source
	Proxy     Role = "proxy"     // to the back ends at conf.BackWS or conf.BackTCP
	Packed    Role = "packed"    // as Proxy to conf.BackWS, for clients that compress
	PackedFan Role = "packedfan" // broadcast of clients' messages to clients that compress
	Poll      Role = "poll"      // broadcast to SSE and WSE clients

	EchoTLS     Role = "echotls" // nginx and haproxy end TLS in front of the echo at conf.BackWS
	RedirectTLS Role = "redirecttls"

	Watched Role = "watched" // echo under the eyes of an operator; others echo as usual

	PublicEcho Role = "publicecho" // three members behind conf.Public
	Public     Role = "public"     // the same before the back ends conf.Backs; others spread their clients over those

	Page    Role = "page" // of the web server at conf.BackHTTP
	PageTLS Role = "pagetls"
	File    Role = "file" // out of a folder
	FileTLS Role = "filetls"
)

// secure reports whether clients speak TLS.
func (r Role) secure() bool {
	return r == EchoTLS || r == RedirectTLS || r == PageTLS || r == FileTLS
}

// location is what a redirecting server answers.
func (r Role) location() string {
	if r.secure() {
		return "https://" + conf.Member + "/echo"
	}
	return "http://" + conf.Member + "/echo"
}

// A Server is one program that can be measured.
type Server struct {
	Name  string
	Go    bool   // garbage collected by Go: takes part in the gc workload
	Proxy bool   // has an echo behind it whenever it echoes
	Plain bool   // speaks no TLS in the roles with TLS and is never watched; takes part where it is the base
	Java  bool   // compiles what it runs often: keeps its processes from round to round
	Get   string // how to install it
	At    string // three members, whom clients ask by this name; empty: one process at [conf.Front]

	Rest time.Duration // after which it has given back what opening connections took; least time before a memory reading
	// command is the argument list for a role, the program first; nil when the
	// server does not play it.
	command func(b *Bench, r Role) []string
}

// Servers lists all, in the order of the table.
func Servers() []Server {
	return []Server{
		{Name: "floor-c", command: floorC},
		{Name: "floor-go", Go: true, command: plain("floor-go", Echo)},
		{Name: "kzfast", Go: true, command: kzfast("kzfast", "", roles)},
		{Name: "kzfast-ws", Go: true, Proxy: true, Rest: 11 * time.Second, command: kzfast("kzfast", "", map[Role]string{Proxy: "proxyws", Packed: "proxyws", EchoTLS: "proxytls"})},
		{Name: "kzfast-cluster", Go: true, Proxy: true, Rest: 11 * time.Second, At: conf.Public, command: kzfast("kzfast", "", map[Role]string{PublicEcho: "public", Public: "publicproxy"})},
		{Name: "kzfast-direct", Go: true, At: conf.Direct, command: kzfast("kzfast", "", map[Role]string{PublicEcho: "public"})},
		{Name: "kzfast-copy", Go: true, At: conf.Direct, command: kzfast("kzfast", "", map[Role]string{PublicEcho: "public"})},
		{Name: "kzfast-plain", Go: true, Plain: true, command: kzfast("kzfast", "", map[Role]string{EchoTLS: "echo", Watched: "echo", PackedFan: "broadcast"})},
		{Name: gnetServer, Go: true, command: plain(gnetServer, Echo)},
		{Name: "uwebsockets", Get: "install g++, libssl-dev, zlib1g-dev and cargo", command: plain("uwebsockets", Echo, PackedFan)},
		{Name: "nginx", Proxy: true, Get: "apt-get install nginx", command: nginx},
		{Name: "haproxy", Proxy: true, Get: "apt-get install haproxy", command: haproxy},
		{Name: "caddy", Get: "apt-get install caddy", command: caddy},
		{Name: "original", Proxy: true, Java: true, Get: "apt-get install default-jre-headless maven", command: original},
	}
}

// plain is the command of the echo servers that we wrote, which all understand the same flags.
func plain(name string, can ...Role) func(*Bench, Role) []string {
	return func(b *Bench, r Role) []string {
		if !slices.Contains(can, r) {
			return nil
		}
		args := []string{b.bin(name), "-addr", conf.Front}
		if r == PackedFan {
			args = append(args, "-mode", "broadcast")
		}
		return args
	}
}

func floorC(b *Bench, r Role) []string {
	host, port := split(conf.Front)
	args := []string{b.bin("floor-c"), string(r), host, port}
	switch r {
	case Echo:
		return args
	case Redirect:
		return append(args, r.location())
	case Broadcast:
		h, p := split(conf.Source)
		return append(args, h, p)
	}
	return nil
}

// roles are the files of bench/conf by what kzfast does in them.
var roles = map[Role]string{Echo: "echo", Redirect: "redirect", Broadcast: "broadcast", PackedFan: "broadcastpacked", Proxy: "proxy", Poll: "poll",
	EchoTLS: "echotls", RedirectTLS: "redirecttls", Watched: "echo", Page: "pages", File: "pages", PageTLS: "pagestls", FileTLS: "pagestls"}

// kzfast runs a gateway with one of bench/conf of the repository at root, empty
// for the runner's. It is a build of the runner's own, so that nobody replaces it
// between two rounds.
func kzfast(binary, root string, files map[Role]string) func(*Bench, Role) []string {
	return func(b *Bench, r Role) []string {
		name, ok := files[r]
		if !ok {
			return nil
		}
		return []string{b.bin(binary), "-D", "store=" + b.store(), "-D", "pages=" + b.pages(), "-config", filepath.Join(cmp.Or(root, b.Root), "bench", "conf", name+".xml")}
	}
}

// missing says why s cannot run and what helps, empty when it can.
func (b *Bench) missing(s Server) string {
	why := b.fault(s)
	if why != "" && s.Get != "" {
		why += " (" + s.Get + ")"
	}
	return why
}

func (b *Bench) fault(s Server) string {
	if err := b.unbuilt[s.Name]; err != nil {
		return err.Error()
	}
	for _, r := range []Role{Echo, Redirect, Proxy, EchoTLS, PublicEcho, Page} {
		args := s.command(b, r)
		if args == nil {
			continue
		}
		if filepath.IsAbs(args[0]) {
			if _, err := os.Stat(args[0]); err != nil {
				return fmt.Sprintf("%s is not built", args[0])
			}
			return ""
		}
		if _, err := exec.LookPath(args[0]); err != nil {
			return fmt.Sprintf("%s is not installed", args[0])
		}
		return ""
	}
	return "it plays no role"
}

func (b *Bench) bin(name string) string { return cmp.Or(b.Binaries[name], filepath.Join(b.Out, name)) }
