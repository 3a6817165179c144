package gateway

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A setup is a configuration in which a test sets one option at a time.
type setup struct {
	name   string
	class  conf.ReloadClass // of the options whose change needs a new process here
	config string           // with a comment such as <!--cluster--> in each block that takes the options
}

func setups(t *testing.T) []setup {
	proxy := func(accept, connect, accepting, connecting string) string {
		return fmt.Sprintf(`<service><name>p</name><accept>%s</accept><connect>%s</connect><type>proxy</type><properties><!--proxy properties--></properties>
			<accept-options>%s</accept-options><connect-options>%s</connect-options></service>`, accept, connect, accepting, connecting)
	}
	const accepting, connecting = "<!--accept-options-->", "<!--connect-options-->"
	reverse := func() string { return "<kz:reverse>ws://" + localAddr(t) + "/tunnel</kz:reverse>" }
	outer := proxy("ws://"+localAddr(t)+"/", "ws://name/", "", reverse()+anyInnerGateway+connecting)
	return []setup{
		{"member", conf.NewProcess, proxy("ws://"+localAddr(t)+"/", "ws://127.0.0.1:9/", accepting, connecting) +
			clusterOf("127.0.0.1", freeport.New(t), "<!--cluster-->", "127.0.0.1:9") + "<kz:gateway><!--kz:gateway--></kz:gateway>"},
		{"UDP", conf.NewProcessForUDP, proxy("udp://"+localAddr(t), "udp://127.0.0.1:9", accepting, connecting)},
		{"inner gateway", conf.NewProcessForTunnels, proxy("ws://name/", "tcp://127.0.0.1:9", reverse()+accepting, "")},
		{"outer gateway", conf.NewProcessForTunnels, strings.Replace(outer, "<!--proxy properties-->", "", 1)},
	}
}

// otherValues returns texts of which one may be a valid value of the option, besides its default.
func otherValues(e conf.Entry, keyFile string) []string {
	if e.Type == conf.Enum {
		return e.Values
	}
	return map[conf.ValueType][]string{
		conf.Text: {"other"}, conf.Name: {"127.0.0.1", "other", "/other", "A: b", "http://127.0.0.1:9"}, conf.Path: {keyFile, filepath.Dir(keyFile)},
		conf.Size: {"77k"}, conf.Rate: {"77 kB/s"}, conf.Interval: {"77 s"}, conf.Integer: {"77", "3077"}, conf.PerPeriod: {"77/s"},
		conf.Switch: {"enabled", "disabled"}, conf.CSV: {"TLSv1.3", "native", "7"}, conf.Networks: {"127.0.0.1"}, conf.BindValue: {"127.0.0.1:77"},
	}[e.Type]
}

// prepare builds a generation with another value for an option, or returns nil if no value that is tried fits the rest.
func (s setup) prepare(t *testing.T, g *reloading, e conf.Entry, keyFile string) *Reload {
	for _, value := range otherValues(e, keyFile) {
		body := strings.Replace(s.config, "<!--"+e.Parent+"-->", fmt.Sprintf("<%s>%s</%[1]s>", e.Name, value), 1)
		cfg, _ := check.Load(writeConfig(t, body), conf.Options{})
		if cfg == nil || value == e.Default {
			continue
		}
		if next, err := g.Prepare(cfg, g.log, nil); err == nil {
			return next
		}
	}
	return nil
}

// The manual's list comes from the rows, so a reload must ask for a new process exactly where they say so.
func TestReloadNeedsANewProcessForTheMarkedOptionsOnly(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	keyFile := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(keyFile, conf.NewKeyFile(), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, s := range setups(t) {
		t.Run(s.name, func(t *testing.T) {
			g, obstacles := startReloading(t, s.config), 0
			for _, e := range conf.Registry() {
				if e.State != conf.Served || e.Alias != "" || !strings.Contains(s.config, "<!--"+e.Parent+"-->") {
					continue
				}
				next := s.prepare(t, g, e, keyFile)
				if next == nil {
					continue
				}
				why := next.Obstacle()
				next.Discard()
				switch {
				case why != "" && e.Reload&s.class == 0:
					t.Errorf("<%s> in %s is not marked, but %s", e.Name, e.Parent, why)
				case why == "" && e.Reload&conf.NewProcess != 0: // the other classes have a condition
					t.Errorf("<%s> in %s is marked, but its change is no obstacle", e.Name, e.Parent)
				case why != "":
					obstacles++
				}
			}
			if obstacles == 0 {
				t.Error("no marked option was tried")
			}
		})
	}
}
