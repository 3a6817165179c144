package gateway

import (
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/accept"
	"github.com/kzfast/kzfast/internal/gateway/tunnels"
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
	Reads     byte             // the highest version of [formats.State] that its program reads; 0 means 1
}

// isDowngrade reports whether the program of o reads only version 1 of the snapshot. It must then be given nothing that
// version 2 has added.
func (o *Outlook) isDowngrade() bool { return o.Reads < 2 }

// CheckUpgrade returns why the process could not be replaced safely by the program of next.
func (g *Gateway) CheckUpgrade(next *Outlook) error { return g.CutOff(next) }
