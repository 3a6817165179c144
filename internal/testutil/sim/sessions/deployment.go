//go:build linux

package sessions

import (
	"crypto/tls"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/sim/world"
)

const (
	subjectService = "subject"
	drainDeadline  = 10 * time.Second
	// A long pause exceeds the close timeout. A short one is within the patience of another gateway, and of a resumable client.
	shortPause, longPause = 2 * time.Second, 7 * time.Second
	// cleanupTime is how long the gateways may take to notice that a peer has left. It outlasts TCP keep-alive and a grace period.
	cleanupTime = 200 * time.Second
	// settleTime is how long two gateways get to find each other.
	settleTime = time.Second
)

// A deployment is the gateways of a plan, with their files.
type deployment struct {
	*plan
	world    *world.World
	dir      string
	routes   []route
	gateways map[string]*world.Gateway // those that run, by host
}

func (d *deployment) hosts() []string {
	if d.Is("path", "relay", "tunnel", "tiers", "hop") {
		return []string{front, back}
	}
	return []string{front}
}

func (d *deployment) keyFile() string      { return filepath.Join(d.dir, "key") }
func (d *deployment) keystoreFile() string { return filepath.Join(d.dir, "keystore.pem") }
func (d *deployment) usersFile() string    { return filepath.Join(d.dir, "users.xml") }

func (d *deployment) start() error {
	if err := d.writeFiles(); err != nil {
		return err
	}
	d.world.SetName("public.test", d.world.Host(front))
	d.gateways = map[string]*world.Gateway{}
	for _, host := range d.hosts() {
		d.gateways[host] = d.world.Host(host).StartGateway(d.config(host))
	}
	if d.Is("path", "relay", "tunnel") {
		time.Sleep(settleTime)
	}
	return nil
}

func (d *deployment) writeFiles() error {
	var errs []error
	if d.Is("path", "relay", "tunnel") {
		errs = append(errs, os.WriteFile(d.keyFile(), conf.NewKeyFile(), 0o600))
	}
	if d.Is("event", "revocation") {
		errs = append(errs, d.writeUsers(user))
	}
	if d.Is("tls", "on") {
		certFile, keyFile := certificate(d.world)
		cert, certErr := os.ReadFile(certFile)
		key, keyErr := os.ReadFile(keyFile)
		errs = append(errs, certErr, keyErr, os.WriteFile(d.keystoreFile(), append(cert, key...), 0o600))
	}
	return errors.Join(errs...)
}

func (d *deployment) writeUsers(name string) error {
	users := elements("user", elements("name", name, "password", password, "role-name", "AUTHORIZED"), "role", elements("name", "AUTHORIZED"))
	return os.WriteFile(d.usersFile(), []byte(elements("jaas-config", users)), 0o600)
}

// act carries out the plan's event. A stop returns when the process has exited.
func (d *deployment) act() error {
	host := d.Get("target")
	g := d.gateways[host]
	switch d.Get("event") {
	case "reload":
		return g.Reload(d.config(host))
	case "upgrade":
		return g.Upgrade()
	case "drain":
		return g.Admin(http.MethodPost, "/api/v1/members/self/drain", map[string]any{"deadline": drainDeadline.String(), "force": true}, nil)
	case "stop":
		delete(d.gateways, host)
		g.Terminate()
	case "kick":
		return g.Admin(http.MethodPost, "/api/v1/sessions/close", map[string]any{"filter": []string{"service^=" + subjectService}}, nil)
	case "revocation":
		return d.revoke()
	case "pause":
		g.Pause()
		time.Sleep(d.pauseTime())
		g.Resume()
	}
	return nil
}

func (d *deployment) pauseTime() time.Duration {
	if len(d.hosts()) > 1 || d.Is("client", "resumable") {
		return shortPause
	}
	return longPause
}

// revoke removes the client's user, and reloads the gateway that has logged it in.
func (d *deployment) revoke() error {
	if err := d.writeUsers("nobody"); err != nil {
		return err
	}
	host := front
	if d.Is("path", "relay") || d.Is("path", "tiers") && d.Is("client", "resumable") {
		host = back
	}
	return d.gateways[host].Reload(d.config(host))
}

// checkIdle gives the gateways time to notice that their peers have left, and checks that they keep nothing.
func (d *deployment) checkIdle() {
	for _, host := range d.hosts() {
		if g := d.gateways[host]; g != nil {
			g.AwaitIdle(cleanupTime)
		}
	}
}

// certificate returns the files of the one certificate that gateways and backends share.
func certificate(w *world.World) (certFile, keyFile string) {
	names := []string{"public.test"}
	for _, host := range []string{"backend", "echo", front, back} {
		names = append(names, w.Host(host).Addr.String())
	}
	return w.Certificate(time.Time{}, names...)
}

// tlsConfigs returns the configurations of clients and backends. They offer only the cheapest key exchange.
func tlsConfigs(w *world.World) (ofClient, ofBackend *tls.Config, err error) {
	pair, err := tls.LoadX509KeyPair(certificate(w))
	curves := []tls.CurveID{tls.X25519}
	ofClient = w.ClientTLS().Clone()
	ofClient.CurvePreferences = curves
	return ofClient, &tls.Config{Certificates: []tls.Certificate{pair}, CurvePreferences: curves}, err
}
