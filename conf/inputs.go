package conf

import (
	"cmp"
	"encoding/json"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"sync"

	"github.com/kzfast/kzfast/internal/util/resolver"
)

// A process that takes over clients must not depend on its host, which may have changed since the configuration was
// checked. So a Config records what the host has told it, and the new process replays that record:
//
//	rehearsal, or running gateway ── Config.Snapshot ──▶ Files ── Options.Inherit ──▶ new process

// inputsKey is the key in [Files] of the encoded [inputs]. Release 1.9.0 takes a program whose files lack it for an older one.
const inputsKey = "inputs"

// inputs are what a gateway is built from, besides its [Files]. Only the program that has encoded them decodes them.
type inputs struct {
	Name              string // the path that was given to Load
	Define            map[string]string
	FilelessVariables []string
	Hostname          string

	Stores    Files // certificates, keys and their passwords
	Addrs     map[string][]netip.Addr
	Partners  map[string][]netip.Addr // see [partnerRecorder]
	Links     []Interface
	Nonlocal  map[netip.Addr]bool // see [Resolver.OpensMissing]
	NameCache []resolver.KeptName // only in a snapshot

	Warnings []string // see [Config.SetWarnings]
}

// A recorder asks the host each question once, and repeats the answer from then on. It implements [Resolver], and is
// safe for any goroutine.
type recorder struct {
	inherited bool // the answers come from another process

	mu sync.Mutex
	inputs
}

// newRecorder returns the recorder for one run of the loader.
func newRecorder(name string, o Options) *recorder {
	if o.inherited != nil {
		return o.inherited
	}
	hostname, _ := os.Hostname() // without one, ${hostname} is empty
	return &recorder{inputs: inputs{
		Name: name, Define: o.Define, FilelessVariables: o.FilelessVariables, Hostname: cmp.Or(o.Hostname, hostname),
		Stores: make(Files), Addrs: make(map[string][]netip.Addr), Partners: make(map[string][]netip.Addr), Nonlocal: make(map[netip.Addr]bool),
	}}
}

// LookupHost implements [Resolver]. A failure is not recorded.
func (r *recorder) LookupHost(host string) ([]netip.Addr, error) {
	r.mu.Lock()
	addrs := r.Addrs[host]
	r.mu.Unlock()
	if addrs != nil {
		return addrs, nil
	}
	var system Resolver = SystemResolver{}
	if r.inherited {
		system = cachedResolver{}
	}
	addrs, err := system.LookupHost(host)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Addrs[host] = addrs
	return addrs, err
}

// A partnerRecorder is a recorder for the names of other members. That one has no address is an answer too, on which
// this member's own address may depend.
type partnerRecorder struct{ *recorder }

// LookupHost implements [Resolver].
func (r partnerRecorder) LookupHost(host string) ([]netip.Addr, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.Partners[host]; !known {
		r.Partners[host], _ = cachedResolver{}.LookupHost(host) // which has no errors
	}
	return r.Partners[host], nil
}

// Interfaces implements [Resolver].
func (r *recorder) Interfaces() (_ []Interface, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.Links == nil {
		r.Links, err = SystemResolver{}.Interfaces()
	}
	return r.Links, err
}

// OpensMissing implements [Resolver].
func (r *recorder) OpensMissing(a netip.Addr) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.Nonlocal[a]; !known {
		r.Nonlocal[a] = SystemResolver{}.OpensMissing(a)
	}
	return r.Nonlocal[a]
}

// readStore reads a certificate, a key or a password, while the configuration is loaded.
func (r *recorder) readStore(path string) ([]byte, error) {
	if data, known := r.Stores[path]; known {
		return data, nil
	}
	if r.inherited {
		return nil, fs.ErrNotExist
	}
	data, err := readFile(path)
	if err == nil {
		r.Stores[path] = data
	}
	return data, err
}

// read returns the text of one of the configuration's [Files]. An inherited one may be empty.
func (l *loader) read(path string) ([]byte, error) {
	if text, known := l.cfg.files[abs(path)]; known && l.cfg.Inherited() {
		return text, nil
	}
	return l.cfg.files.read(path)
}

// Resolver returns the resolver for the addresses that the gateway binds and advertises. Its answers never change.
func (c *Config) Resolver() Resolver {
	if c.host == nil {
		return SystemResolver{}
	}
	return c.host
}

// Inherited reports whether c comes from [Options.Inherit]. Another process has then checked it against this host, and
// clients are waiting.
func (c *Config) Inherited() bool { return c.host != nil && c.host.inherited }

// InheritedStores returns the contents of the certificate, key and password files by path, or nil unless c is
// inherited.
func (c *Config) InheritedStores() Files {
	if !c.Inherited() {
		return nil
	}
	return c.host.Stores
}

// SetWarnings records what 'kzfast check' says about c. It becomes part of a [Config.Snapshot], so that a process that
// inherits c can report it without asking the host.
func (c *Config) SetWarnings(lines []string) {
	c.host.mu.Lock()
	defer c.host.mu.Unlock()
	c.host.Warnings = lines
}

// Warnings returns the lines that [Config.SetWarnings] has recorded.
func (c *Config) Warnings() []string {
	if c.host == nil {
		return nil
	}
	c.host.mu.Lock()
	defer c.host.mu.Unlock()
	return c.host.Warnings
}

// Snapshot returns the Files of c, with all else that a process needs to build the same gateway without asking the
// host. stores are the contents of the certificate files that are in use, which may have changed since c was loaded.
func (c *Config) Snapshot(stores Files) Files {
	c.host.mu.Lock()
	defer c.host.mu.Unlock()
	in := c.host.inputs
	in.Stores, in.NameCache = maps.Clone(in.Stores), resolver.Default.Snapshot()
	maps.Copy(in.Stores, stores)
	files := maps.Clone(c.files)
	if text, err := json.Marshal(in); err == nil { // without it, the new process asks the host
		files[inputsKey] = text
	}
	return files
}

// Inherit has the next [Load] with o repeat the one that files come from. If they are a snapshot, it returns the path
// for that load, and restores the names that the other process had resolved. Otherwise it returns "".
func (o *Options) Inherit(files Files) (path string) {
	o.Files = maps.Clone(files)
	delete(o.Files, inputsKey)
	r := &recorder{inherited: true}
	if json.Unmarshal(files[inputsKey], &r.inputs) != nil {
		return ""
	}
	o.inherited, o.Define, o.FilelessVariables = r, r.Define, r.FilelessVariables
	o.Text = o.Files.Text()
	resolver.Default.Restore(r.NameCache)
	r.NameCache = nil
	return r.Name
}

// Fresh returns o for a load that reads the files and asks the host anew.
func (o Options) Fresh() Options {
	o.Files, o.inherited = make(Files), nil
	return o
}
