//go:build linux

package clients

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

var (
	predecessor     = flag.Bool("predecessor", false, "run all of KAAZING Gateway's own test suites; make predecessor does it")
	predecessorCase = flag.String("case", "", "only those roles of KAAZING Gateway's cases that match")
	original        = flag.String("original", "", "command that starts KAAZING Gateway with a configuration file: note which roles it passes")
)

// toTheLetter has a gateway emulate WebSocket by the letter of the specification,
// as in KAAZING Gateway's tests.
const toTheLetter = "GATEWAY_OPTS=-Dcom.kaazing.gateway.server.transport.wse.SPECIFICATION=true"

// The realm that the scripts log in to.
const (
	demoRealm    = "Kaazing WebSocket Gateway Demo"
	demoSecurity = "<security><realm><name>" + demoRealm + "</name><description>" + demoRealm + "</description>" +
		"<authentication><http-challenge-scheme>Application Basic</http-challenge-scheme><login-modules><login-module>" +
		"<type>file</type><success>required</success><options><file>jaas-config.xml</file></options>" +
		"</login-module></login-modules></authentication></realm></security>\n"
	demoUsers = `<jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion">` +
		"<role><name>AUTHORIZED</name></role><user><name>joe</name><password>welcome</password><role-name>AUTHORIZED</role-name></user></jaas-config>\n"
)

// TestPredecessor plays the scripts that KAAZING Gateway was tested with, byte
// for byte, against kzfast with the configuration that KAAZING Gateway had.
// predecessor/README.md says more.
func TestPredecessor(t *testing.T) {
	if !*predecessor && *predecessorCase == "" {
		t.Skip("KAAZING Gateway's test suites run by make predecessor")
	}
	*harness.Install = true
	jars, err := harness.ScriptJars()
	if err != nil {
		t.Skip(err)
	}
	asked := readExpectations(t)
	trials := slices.DeleteFunc(allTrials(t, jars), func(r trial) bool { return !slices.ContainsFunc(r.roles, asked.wants) })
	dir := harness.TestFolder(t)
	file := configureTrials(t, dir, trials)
	if *original != "" {
		harness.Start(t, dir, "original", []string{toTheLetter}, *original, file).WaitFor(harness.Started, 0, 10*time.Minute)
		asked.learn(t, play(t, dir, jars, trials, asked))
		return
	}
	harness.Start(t, dir, "kzfast", []string{toTheLetter}, harness.Kzfast(t), "-config", file).WaitFor(harness.Started, 0, time.Minute)
	results := play(t, dir, jars, trials, asked)
	for range 2 { // scripts count seconds, and some let two requests race
		trials = slices.DeleteFunc(trials, func(r trial) bool {
			return !slices.ContainsFunc(r.roles, func(r role) bool { return asked.wants(r) && !asked.met(results[r.name]) })
		})
		for name, r := range play(t, dir, jars, trials, asked) {
			if !results[name].passed() {
				results[name] = r
			}
		}
	}
	asked.judge(t, results)
}

// configureTrials writes the configuration with the services of all trials.
func configureTrials(t *testing.T, dir string, trials []trial) (file string) {
	t.Helper()
	var c harness.Config
	for _, r := range trials {
		c.Services = append(c.Services, r.service)
	}
	text := strings.NewReplacer(` xmlns:kz="urn:kzfast:config:1"`, "", "</gateway-config>", demoSecurity+"</gateway-config>").Replace(c.String()) // as KAAZING Gateway reads it
	file = filepath.Join(dir, "gateway-config.xml")
	for name, text := range map[string]string{file: text, filepath.Join(dir, "jaas-config.xml"): demoUsers} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return file
}
