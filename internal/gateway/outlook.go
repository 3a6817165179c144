package gateway

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/members"
	"github.com/kzfast/kzfast/internal/memory"
	"github.com/kzfast/kzfast/internal/reload/formats"
	"github.com/kzfast/kzfast/internal/reload/inherit"
	"github.com/kzfast/kzfast/internal/tunnels"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// An Outlook is what a gateway that has been built would do if it started. The new process of a
// process describes it to the present one, which may be of another release: fields may be added,
// and none changes its meaning.
type Outlook struct {
	Release   string
	Config    conf.Files // what was read
	Faults    string     // what 'kzfast check' says, if that is why there is no gateway
	Services  []ServiceOutlook
	Realms    map[string]*keptRealm
	Addresses []string          // where it would listen
	Invalid   map[string]string // why clients would refuse its certificate, by host
	Meetings  []tunnels.Outlook
	Blocked   []accept.Blocked // addresses that it could not open, those of the present process included
	Cluster   []accept.Blocked // likewise for the cluster port, which older releases would not recognize as their own
	Reads     byte             // the highest version of [formats.State] that its program reads; 0 means 1

	KnowsDefaults bool // its program reads kz:defaults, which 1.3.0 and earlier ignore

	migration *migration // nil in another process
}

// isDowngrade reports whether the program of o reads only version 1 of the snapshot. It must then be given nothing that
// version 2 has added.
func (o *Outlook) isDowngrade() bool { return o.Reads < 2 }

// stateFormat is the highest version of the snapshot that both programs know.
func (o *Outlook) stateFormat() byte {
	return max(formats.State.Writes, min(o.Reads, formats.State.Reads))
}

// CheckUpgrade returns why the process could not be replaced safely by the program of next.
func (g *Gateway) CheckUpgrade(next *Outlook) error {
	u := newUpgrader(g)
	if err := cmp.Or(g.CutOff(next), u.checkMemory(next)); err != nil {
		return err
	}
	release, err := u.reserveFiles(snapshotFiles + u.loops())
	if err == nil {
		release()
	}
	return err
}

// reserveFiles sets aside the descriptors that the new process needs beyond those of this one. Without them it would fail,
// and so would the return. more is for those that this process has yet to open.
func (u *upgrader) reserveFiles(more int) (release func(), err error) {
	needed := upgradeFiles + upgradeFilesPerLoop*u.loops() + more
	release, ok := inherit.Reserve(needed)
	if !ok {
		return nil, fmt.Errorf("too many open files: an upgrade needs %d more for a moment; raise the limit with prlimit, or drain the member first", needed)
	}
	return release, nil
}

// The descriptors that the new process opens while it still has those of the old one.
const (
	upgradeFiles        = 8
	upgradeFilesPerLoop = 2
)

// snapshotFiles are the descriptors that the old process opens for a snapshot, besides one for each loop.
const snapshotFiles = 8

// checkMemory fails if the kernel would kill the process during an upgrade to next.
func (u *upgrader) checkMemory(next *Outlook) error {
	stats := u.listeners.Engine.Stats()
	meter, _ := memory.NewMeter() // without control groups it reads the machine's memory
	if usage, err := meter.ReadSystem(stats.Conns); err == nil {
		return next.checkFit(usage, stats)
	}
	return nil
}

// What an upgrade takes beyond the memory in use, in bytes.
const (
	upgradeBase      = 4 << 20
	upgradePerConn   = 1 << 10
	downgradePerConn = 5 << 10 // version 1 of the snapshot is built in memory, and read without a collector
	queuedCopies     = 3       // of each byte that waits for a slow peer
)

// checkFit returns an error if an upgrade to o needs more memory than is free.
func (o *Outlook) checkFit(usage memory.Usage, stats engine.Stats) error {
	perConn := int64(upgradePerConn)
	if o.isDowngrade() {
		perConn = downgradePerConn
	}
	needed := upgradeBase + perConn*int64(stats.Conns) + queuedCopies*stats.Pending
	if usage.Limit == 0 || needed <= usage.Free() {
		return nil
	}
	return fmt.Errorf("not enough memory for an upgrade: %d connections need about %d MiB more for a moment (%v); raise the limit, or drain the member first",
		stats.Conns, (needed+1<<20-1)>>20, usage)
}

// Rehearse returns the outlook that another process needs to upgrade to the gateway of cfg in this program. It takes the steps
// of a start that change nothing, and tests the others.
func Rehearse(cfg *conf.Config, version string) (*Outlook, error) {
	if err := logs.CheckAccess(cfg.Gateway.AccessLog); err != nil {
		return nil, err
	}
	g, err := New(cfg, Options{Version: version, Resolver: resolver.Default})
	if err != nil {
		return nil, err
	}
	for _, b := range operatorBinds(g.cfg) {
		if _, err := b.Resolve(g.cfg.Resolver()); err != nil {
			return nil, fmt.Errorf("<%s>: %w", b.Option, err)
		}
	}
	o := g.Outlook()
	o.Blocked, o.Cluster, o.KnowsDefaults = g.BlockedAddresses(), blockedClusterPorts(g), true
	o.Config = g.cfg.Snapshot(g.stores.Contents())
	return o, nil
}

// blockedClusterPorts is [Gateway.BlockedAddresses] for the cluster port.
func blockedClusterPorts(g *Gateway) (list []accept.Blocked) {
	for _, addr := range (members.Port{Members: g.members}).Binds() {
		if err := engine.TryBind(addr, engine.ListenOptions{}); err != nil {
			fault := fmt.Sprintf("%s: cannot open the cluster port %s: %v%s", g.cfg.Cluster.Pos, addr, err, accept.Remedy("tcp", addr, err, true))
			list = append(list, accept.Blocked{Port: addr.Port(), Fault: fault})
		}
	}
	return list
}

// Warnings returns what an upgrade to o would survive, but the next start of its program would not.
func (o *Outlook) Warnings() []string {
	i := slices.IndexFunc(o.Blocked, accept.Blocked.IsDenied)
	if i < 0 {
		return nil
	}
	program, _ := Program() // the rehearsal has needed it too
	return []string{fmt.Sprintf("the new binary inherits port %d, but could not open it at its next start; %s", o.Blocked[i].Port, capabilityRemedy(program))}
}

// BlockedAddresses returns the addresses for clients, operators and probes that g, which has not been started, could not
// open now.
func (g *Gateway) BlockedAddresses() []accept.Blocked {
	list := newUpgrader(g).sockets.Blocked()
	for _, b := range operatorBinds(g.cfg) {
		addrs, _ := b.Resolve(g.cfg.Resolver()) // Rehearse reports a name that is not found
		for _, addr := range addrs {
			if err := engine.TryBind(addr, engine.ListenOptions{}); err != nil {
				fault := fmt.Sprintf("<%s>: cannot open %s: %v%s", b.Option, addr, err, accept.Remedy("tcp", addr, err, true))
				list = append(list, accept.Blocked{Port: addr.Port(), Fault: fault})
			}
			if b.Host == "" && b.Iface == "" { // see management.listen
				break
			}
		}
	}
	return list
}

// CheckAddresses fails if the gateway of next needs a new port that it cannot open. The ports of g are no obstacle: it
// hands them over.
func (g *Gateway) CheckAddresses(next *Outlook) error {
	for _, b := range next.Blocked {
		forOperators := !b.UDP && slices.ContainsFunc(operatorBinds(g.cfg), func(own conf.Bind) bool { return int(own.Port) == int(b.Port) })
		if !forOperators && !newUpgrader(g).sockets.Uses(b) {
			return errors.New(b.Fault)
		}
	}
	for _, b := range next.Cluster {
		if !slices.ContainsFunc(members.Port{Members: g.members}.Binds(), func(own netip.AddrPort) bool { return own.Port() == b.Port }) {
			return errors.New(b.Fault)
		}
	}
	return nil
}

// operatorBinds returns the addresses that are configured for operators and probes.
func operatorBinds(cfg *conf.Config) []conf.Bind {
	o := &cfg.Gateway.Operators
	return slices.DeleteFunc([]conf.Bind{o.Listen, o.Probe}, func(b conf.Bind) bool { return b.Port == 0 })
}
