//go:build linux

package harness

import (
	"encoding/xml"
	"os"
	"strings"
	"testing"
)

// A Config is a member's configuration file.
type Config struct {
	Cluster  *clusterElement
	Services []ServiceElement
	Store    string    // PEM file with certificate and key; empty for none
	Realm    string    // a whole element; empty for none
	Gateway  []Setting // children of kz:gateway
}

type clusterElement struct {
	Name     string
	Accept   string
	Connects []string
	Settings []Setting
}

type ServiceElement struct {
	Name, Type                  string
	Accepts, Connects, Balances []string
	Properties, AcceptOptions   []Setting
	Realm                       string // whose users may use it
	Origin                      string // whose pages may use it
}

// A Setting is one element with text.
type Setting struct{ Name, Text string }

// String is the XML of the configuration.
func (c Config) String() string {
	var w xmlWriter
	w.WriteString(xml.Header)
	w.WriteString(`<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">` + "\n")
	if c.Cluster != nil {
		w.inside("cluster", func() {
			w.element("name", c.Cluster.Name)
			w.element("accept", c.Cluster.Accept)
			w.each("connect", c.Cluster.Connects)
			w.settings(c.Cluster.Settings)
		})
	}
	for _, s := range c.Services {
		w.inside("service", func() { w.service(s) })
	}
	if c.Store != "" || c.Realm != "" {
		w.inside("security", func() {
			if c.Store != "" {
				w.inside("keystore", func() { w.settings([]Setting{{"type", "PEM"}, {"file", c.Store}}) })
			}
			w.WriteString(c.Realm)
		})
	}
	if len(c.Gateway) > 0 {
		w.inside("kz:gateway", func() { w.settings(c.Gateway) })
	}
	w.WriteString("</gateway-config>\n")
	return w.String()
}

// write puts the configuration into a file.
func (c Config) write(t *testing.T, file string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(c.String()), 0o600); err != nil {
		t.Fatal(err)
	}
}

type xmlWriter struct{ strings.Builder }

func (w *xmlWriter) service(s ServiceElement) {
	w.element("name", s.Name)
	w.each("accept", s.Accepts)
	w.each("connect", s.Connects)
	w.each("balance", s.Balances)
	w.element("type", s.Type)
	if len(s.Properties) > 0 {
		w.inside("properties", func() { w.settings(s.Properties) })
	}
	if len(s.AcceptOptions) > 0 {
		w.inside("accept-options", func() { w.settings(s.AcceptOptions) })
	}
	if s.Realm != "" {
		w.element("realm-name", s.Realm)
		w.inside("authorization-constraint", func() { w.element("require-role", "AUTHORIZED") })
	}
	if s.Origin != "" {
		w.inside("cross-site-constraint", func() { w.element("allow-origin", s.Origin) })
	}
}

func (w *xmlWriter) inside(name string, fn func()) {
	w.WriteString("<" + name + ">\n")
	fn()
	w.WriteString("</" + name + ">\n")
}

func (w *xmlWriter) element(name, text string) {
	w.WriteString("<" + name + ">")
	_ = xml.EscapeText(w, []byte(text))
	w.WriteString("</" + name + ">\n")
}

func (w *xmlWriter) each(name string, texts []string) {
	for _, s := range texts {
		w.element(name, s)
	}
}

func (w *xmlWriter) settings(list []Setting) {
	for _, s := range list {
		w.element(s.Name, s.Text)
	}
}
