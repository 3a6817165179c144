//go:build linux

package compatibility

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/webapp"
)

// An appScenario is an application behind one configuration.
type appScenario struct {
	app   *application
	setup setup
	route webapp.Route
}

// A setup is a configuration.
type setup struct {
	name    string
	options webapp.Option
	file    *webapp.File // nil for what 'kzfast new' writes
}

// configFiles are configurations as users write them. Each is also a setup with grace, named "NAME+grace".
var configFiles = map[string]*webapp.File{
	"file":          {},
	"prefix":        {StripsPrefix: true},
	"prefix-inject": {StripsPrefix: true, OmitsFiles: true, Properties: harness.Elements("use-forwarded", "inject")},
	"proxy":         {SocketProxy: true},
	"handover":      {Properties: harness.Elements("kz:handover", "restart")},
	"ignore":        {Properties: harness.Elements("use-forwarded", "ignore")},
	"exclude":       {Properties: harness.Elements("use-forwarded", "exclude")},
	"maximum":       {Properties: harness.Elements("kz:connect.maximum", harness.Itoa(webapp.OpenSockets))},
	"all-ids":       {Properties: harness.Elements("kz:client.event.ids", "all")},
	"no-ids":        {Properties: harness.Elements("kz:client.event.ids", "none")},
	"one-login":     {Properties: harness.Elements("kz:client.credentials", "cookie:session")},
	"affinity":      {UsesDNS: true, Properties: harness.Elements("kz:connect.policy", "hash", "kz:connect.hash", "cookie:"+webapp.SessionCookie)},
}

const eachOption = "none grace compression sticky pages all"

// An application runs behind the setups that matter to it.
type application struct {
	name    string
	make    func(*testing.T) webapp.Application
	program func(*testing.T, version) webapp.LibraryProgram // in place of make, for an application on a client library
	setups  map[webapp.Route]string                         // names, separated by spaces

	isIrregular bool // its requests vary with timing, so it has no metrics to compare
}

var applications = []*application{
	{name: "http", make: webapp.HTTP, setups: map[webapp.Route]string{
		webapp.Plain: eachOption + " file file+grace all-ids+grace prefix", webapp.OwnTLS: eachOption, webapp.TLSProxy: "none all",
	}},
	{name: "forwarding", make: webapp.Forwarding, setups: map[webapp.Route]string{
		webapp.Plain:    "none grace file file+grace ignore+grace exclude+grace prefix prefix-inject proxy proxy+grace handover",
		webapp.OwnTLS:   "all file+grace",
		webapp.TLSProxy: "none all file+grace prefix prefix-inject",
	}},
	{name: "sockets", make: webapp.Sockets, setups: map[webapp.Route]string{
		webapp.Plain: "none grace file+grace maximum maximum+grace proxy proxy+grace handover", webapp.OwnTLS: "all maximum+grace",
	}},
	{name: "returns", make: webapp.Returns, setups: map[webapp.Route]string{
		webapp.Plain: "none grace all-ids+grace no-ids+grace one-login+grace", webapp.OwnTLS: "grace all", webapp.TLSProxy: "all",
	}},
	{name: "mcp", make: webapp.MCPReturns, setups: map[webapp.Route]string{webapp.Plain: "grace all-ids+grace", webapp.OwnTLS: "all"}},
	{name: "dns", make: webapp.DNSChange, isIrregular: true, setups: map[webapp.Route]string{webapp.Plain: "affinity"}},
	{name: "kzfast.js", program: jsProgram, setups: map[webapp.Route]string{webapp.Plain: "none grace", webapp.OwnTLS: "all"}},
	{name: "go-client", program: goProgram, setups: map[webapp.Route]string{
		webapp.Plain: "none grace file+grace proxy+grace maximum+grace", webapp.OwnTLS: "all",
	}},
	{name: "sdks", make: webapp.SDKs, isIrregular: true, setups: map[webapp.Route]string{webapp.Plain: eachOption}},
	{name: "browser", make: webapp.Browser, isIrregular: true, setups: map[webapp.Route]string{webapp.OwnTLS: "all"}},
}

func (app *application) scenarios() (list []appScenario) {
	for _, route := range webapp.Routes {
		for name := range strings.FieldsSeq(app.setups[route]) {
			list = append(list, appScenario{app, setupNamed(name), route})
		}
	}
	return list
}

func allScenarios() (list []appScenario) {
	for _, app := range applications {
		list = append(list, app.scenarios()...)
	}
	return list
}

func setupNamed(name string) setup {
	if i := slices.IndexFunc(webapp.Setups, func(s webapp.Setup) bool { return s.Name == name }); i >= 0 {
		return setup{name: name, options: webapp.Setups[i].Options}
	}
	file, hasGrace := strings.CutSuffix(name, "+grace")
	s := setup{name: name, file: configFiles[file]}
	if s.file == nil {
		panic("no setup is named " + name)
	}
	if hasGrace {
		s.options = webapp.Grace
	}
	return s
}

// String returns the name of the scenario, such as "sockets/grace/tls".
func (s appScenario) String() string {
	return fmt.Sprintf("%s/%s/%s", s.app.name, s.setup.name, s.route)
}
