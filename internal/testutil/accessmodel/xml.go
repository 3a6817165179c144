package accessmodel

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"
)

// The gateway sets these headers.
const (
	userHeader   = "Remote-User"
	rolesHeader  = "Remote-Groups"
	acceptHeader = "X-Test-Accept" // names the accept that has forwarded a request, or served a file
)

func (l *Lab) configXML(c *Config) string {
	parts := []string{
		element("kz:gateway", element("kz:loops", "1"), element("kz:admin.socket", filepath.Join(l.dir, "admin.sock")),
			element("kz:drain.linger", "1 ms"), element("kz:host.fallback", map[bool]string{true: "on", false: "off"}[c.HostFallback])),
		element("security", l.realmXML()),
		element("service-defaults", element("accept-options",
			element("tcp.bind", l.address), element("kz:trusted.proxies", when(c.BehindProxy, loopback)),
			element("kz:http2.cleartext", "enabled"), element("kz:kaazing.conventions", when(c.ConventionsOff, "off")))),
	}
	for _, a := range c.Accepts {
		parts = append(parts, l.serviceXML(c, a), balancerXML(c, a))
	}
	return "<gateway-config" + when(c.IsKaazingFile, ` xmlns="http://xmlns.kaazing.org/2016/06/gateway"`) + ` xmlns:kz="urn:kzfast:config:1"` +
		when(c.IsPortable && !c.IsKaazingFile, ` kz:defaults="1.5"`) + ">\n" + strings.Join(parts, "\n") + "</gateway-config>\n"
}

// realmXML has no limit on failed logins, since all clients come from a few addresses.
func (l *Lab) realmXML() string {
	module := element("login-module", element("type", "file"), element("success", "required"),
		element("options", element("file", filepath.Join(l.dir, usersFile))))
	return element("realm", element("name", "site"), element("description", "Site"), element("authentication",
		element("http-challenge-scheme", "Basic"), element("login-modules", module), element("kz:failures.user", "0"), element("kz:failures.client", "0")))
}

func (l *Lab) serviceXML(c *Config, a *Accept) string {
	return element("service", element("name", a.Name), element("accept", c.uri(a, a.Host)),
		when(a.Balancer != "", element("balance", c.uri(a, a.Balancer))),
		when(a.HasWildcardBalancer, element("balance", fmt.Sprintf("ws://%s:%d/%s", wildcardHost, c.Port, a.Name))), l.typeXML(a),
		element("accept-options",
			when(c.IsPortable || a.ConventionsOff != c.lacksConventions(a), element("kz:kaazing.conventions", cmp.Or(when(a.ConventionsOff, "off"), "on"))),
			element("kz:client.allow", a.Allow), element("kz:client.deny", a.Deny),
			when(a.MaxBody > 0, element("kz:request.body.max", fmt.Sprint(a.MaxBody))),
			when(a.LoginRole != "", element("kz:forward.auth", l.login.url+"/"+a.LoginRole)+element("kz:forward.auth.headers", userHeader+","+rolesHeader))),
		when(a.Role != "", element("realm-name", "site")+element("authorization-constraint", element("require-role", a.Role))),
		constraintXML(a))
}

// typeXML returns the elements that depend on the kind of a.
func (l *Lab) typeXML(a *Accept) string {
	forwarding := element("kz:request.header.set", acceptHeader+": "+a.Name) +
		when(a.HasUserHeader, element("kz:user.header", userHeader)+element("kz:roles.header", rolesHeader))
	publicHost := element("kz:connect.host", "public")
	backend := cmp.Or(when(a.HasSecondAddress, l.second.listener.Addr().String()), l.Backend)
	switch a.Kind {
	case Forbidden:
		return element("type", "http.response") + element("properties", element("status-code", "403"))
	case Directory:
		return element("type", "directory") + element("properties", element("directory", "file:"+filepath.Join(l.dir, filesDir, a.Path)),
			element("kz:response.header.set", acceptHeader+": "+a.Name))
	case WebSocketProxy, EventProxy:
		return element("connect", "ws://"+backend+a.Path) + element("type", "proxy") + element("properties", forwarding) +
			element("connect-options", publicHost, element("kz:connect.request", "client"))
	}
	return element("connect", "http://"+backend+a.Path) + element("type", "http.proxy") +
		element("properties", forwarding, element("use-forwarded", a.UseForwarded), when(a.Kind == GraceProxy, element("kz:client.grace", "30 s"))) +
		element("connect-options", publicHost)
}

// balancerXML leaves the login to the service, as the manual advises.
func balancerXML(c *Config, a *Accept) string {
	if a.Balancer == "" {
		return ""
	}
	return element("service", element("name", a.Name+"-balancer"), element("accept", c.uri(a, a.Balancer)), element("type", "balancer"),
		element("accept-options", element("kz:kaazing.conventions", when(a.ConventionsOff && !c.ConventionsOff, "off"))), constraintXML(a))
}

func constraintXML(a *Accept) string {
	return element("cross-site-constraint", element("allow-origin", a.AllowOrigin), element("allow-methods", a.AllowMethods))
}

func (c *Config) uri(a *Accept, host string) string {
	scheme := "http"
	switch a.Kind {
	case WebSocketProxy:
		scheme = "ws"
	case EventProxy:
		scheme = "sse"
	}
	return fmt.Sprintf("%s://%s:%d%s", scheme, host, c.Port, a.Path)
}

// element returns an XML element, or nothing if it would be empty.
func element(name string, content ...string) string {
	text := strings.Join(content, "")
	return when(text != "", "<"+name+">"+text+"</"+name+">")
}
