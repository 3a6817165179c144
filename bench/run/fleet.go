package run

import (
	"context"
	"fmt"
	"strings"

	"github.com/kzfast/kzfast/bench/conf"
)

// The setup manyBackends has the shape of a production host, where each loop or worker needs its own idle connections to
// each backend. All loops still share one core.
const (
	fleetLoops = 16
	fleetSize  = 30
)

// fleets returns the addresses of the backends by their scheme. Proxies serve them at /fleet-SCHEME/.
func fleets() map[string][]string {
	addrs := make(map[string][]string)
	for i, scheme := range []string{"http", "https"} {
		for n := range fleetSize {
			addrs[scheme] = append(addrs[scheme], fmt.Sprint("127.0.0.1:", conf.FleetPorts+i*fleetSize+n))
		}
	}
	return addrs
}

// startFleets starts the backends of st, with the current certificate.
func (b *Bench) startFleets(ctx context.Context, st *stage) error {
	for scheme, addrs := range fleets() {
		args := []string{b.bin("origin"), strings.Join(addrs, ","), b.pages()}
		if scheme == "https" {
			args = append(args, b.store())
		}
		p, err := b.start(ctx, "fleet-"+scheme, b.LoadCPU, addrs[len(addrs)-1], args, false)
		if err != nil {
			return err
		}
		st.backends = append(st.backends, p)
	}
	return nil
}

// withFleets adds the loops and the services of manyBackends to the text of mixed.xml.
func withFleets(config string) string {
	added := fmt.Sprintf("<kz:gateway><kz:loops>%d</kz:loops></kz:gateway>\n", fleetLoops)
	for scheme, addrs := range fleets() {
		added += fmt.Sprintf("<service><name>fleet-%s</name><accept>http://%s/fleet-%[1]s/</accept>\n", scheme, conf.Front)
		for _, addr := range addrs {
			added += fmt.Sprintf("<connect>%s://%s/fleet-%[1]s/</connect>\n", scheme, addr)
		}
		added += "<type>http.proxy</type><properties><kz:connect.policy>round-robin</kz:connect.policy></properties>\n"
		added += "<connect-options><http.keepalive.timeout>60</http.keepalive.timeout></connect-options></service>\n" // as in nginx
	}
	config = strings.Replace(config, "<service>", added+"<service>", 1)
	return strings.Replace(config, "</keystore>", "</keystore><truststore><type>PEM</type><file>${store}</file></truststore>", 1)
}
