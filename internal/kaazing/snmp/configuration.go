package snmp

import (
	"strings"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// configuration is E.1: what the page shows of the configuration. All but the lists of
// services and certificates is made from the settings, which have no secrets.
func (a *agent) configuration() (l objects) {
	var all settings
	var certificates []api.Certificate
	if a.o.Settings != nil {
		all, certificates = a.o.Settings.Configuration().Settings, a.o.Settings.Certificates()
	}
	cluster, security := all.below("cluster/"), all.below("security/")
	accepts, connects := cluster.list("accept"), cluster.list("connect")
	l.row([]int{1, 1}, []int{0}, 1, a.o.Members.Cluster(), strings.Join(accepts, "\n"), strings.Join(connects, "\n"), "")
	l.add("", 1, 2, 1, 0)
	l.row([]int{1, 3}, []int{0}, 1,
		security.text("keystore/type"), certified(certificates, false), security.text("truststore/type"), certified(certificates, true))
	a.realms(&l, security)
	for i, s := range a.o.Services.Services() {
		serviceSettings(&l, i+1, &s, all.below("service "+s.Name+"/"))
	}
	defaults := all.below("service-defaults/")
	l.row([]int{1, 5}, []int{0}, 1, asJSON(defaults.accepting()), asJSON(defaults.mime()))
	l.row([]int{1, 6}, []int{0}, 1, "kzfast", a.o.Members.Self().Version, "")
	return l
}

func (a *agent) realms(l *objects, security settings) {
	index := 0
	for _, s := range security {
		if s.Path != "realm "+s.Value+"/name" {
			continue
		}
		index++
		r := security.below("realm " + s.Value + "/")
		login := r.below("authentication/")
		modules := make([]map[string]any, 0)
		for _, m := range login.groups("login-modules/login-module") {
			modules = append(modules, map[string]any{"type": m.text("type"), "success": m.text("success"), "options": m.options("options/")})
		}
		l.row([]int{1, 3, 5, 1}, []int{1, index}, 1,
			s.Value, r.text("description"), listed(r.list("user-principal-class")), login.text("http-challenge-scheme"),
			listed(login.list("http-header")), listed(login.list("http-query-parameter")), listed(login.list("http-cookie")),
			login.text("authorization-mode"), login.text("session-timeout"), asJSON(modules))
	}
}

func serviceSettings(l *objects, index int, s *api.Service, own settings) {
	sites := make([]map[string]string, 0)
	for _, c := range own.groups("cross-site-constraint") {
		sites = append(sites, c.options(""))
	}
	var connectOptions, mime any
	if len(s.Connects) > 0 {
		connectOptions = asJSON(own.options("connect-options/"))
	}
	if s.Type == "directory" {
		mime = asJSON(own.mime())
	}
	l.row([]int{1, 4, 1}, []int{1, index}, 1,
		s.Type, s.Name, own.text("description"), listed(s.Accepts), asJSON(own.accepting()), listed(s.Balances),
		listed(s.Connects), connectOptions, asJSON(sites), asJSON(own.options("properties/")),
		asJSON(own.list("authorization-constraint/require-role")), s.Realm, mime)
}

// certified describes the certificates of the key store or the trust store.
func certified(all []api.Certificate, trusted bool) string {
	list := make([]map[string]any, 0)
	for _, c := range all {
		if c.Trusted != trusted {
			continue
		}
		authority := -1 // the page takes any other number for that of an authority
		if trusted {
			authority = 0
		}
		list = append(list, map[string]any{
			"alias": c.Alias, "certificate-type": "X.509", "issuer": c.Issuer, "subject": c.Subject, "subjectAlternativeNames": strings.Join(c.Names, ", "),
			"notValidBefore": millis(c.From), "notValidAfter": millis(c.Until), "pathConstraint": authority,
		})
	}
	return asJSON(list)
}

// settings are values of the configuration by path, in the order of the file. What stands
// there more than once has a number or a name behind its tag.
type settings []api.Setting

// below are the settings whose paths begin with prefix, without it.
func (s settings) below(prefix string) (list settings) {
	for _, x := range s {
		if path, ok := strings.CutPrefix(x.Path, prefix); ok {
			x.Path = path
			list = append(list, x)
		}
	}
	return list
}

// list is every value of one tag.
func (s settings) list(tag string) []string {
	list := make([]string, 0)
	for _, x := range s {
		if x.Path == tag || strings.HasPrefix(x.Path, tag+" ") {
			list = append(list, x.Value)
		}
	}
	return list
}

func (s settings) text(path string) string {
	for _, x := range s {
		if x.Path == path {
			return x.Value
		}
	}
	return ""
}

// options are the values below prefix as the page shows them.
func (s settings) options(prefix string) map[string]string {
	values := make(map[string]string)
	for _, x := range s.below(prefix) {
		values[x.Path] = x.Value
	}
	return values
}

// accepting are the accept options, with the addresses that are bound under a name of their own.
func (s settings) accepting() map[string]any {
	values, binds := make(map[string]any), make(map[string]string)
	for name, value := range s.options("accept-options/") {
		if scheme, ok := strings.CutSuffix(name, ".bind"); ok {
			binds[scheme] = value
			values["binds"] = binds
		} else {
			values[name] = value
		}
	}
	return values
}

// groups are the settings of each element of one tag.
func (s settings) groups(tag string) (list []settings) {
	last := ""
	for _, x := range s {
		if !strings.HasPrefix(x.Path, tag) {
			continue
		}
		rest := x.Path[len(tag):]
		which, path, ok := strings.Cut(rest, "/")
		if !ok {
			continue
		}
		if which != last || len(list) == 0 {
			list, last = append(list, nil), which
		}
		x.Path = path
		list[len(list)-1] = append(list[len(list)-1], x)
	}
	return list
}

// mime are the types of files by extension.
func (s settings) mime() map[string]string {
	types := make(map[string]string)
	for _, m := range s.groups("mime-mapping") {
		types[m.text("extension")] = m.text("mime-type")
	}
	return types
}
