package conf

import (
	"fmt"
	"strings"
	"testing"
)

func TestCheckSides(t *testing.T) {
	dir := reverseFolder(t)
	const (
		edge, secure = "kz:reverse=ws://edge.test/t", "kz:reverse=wss://edge.test/t"
		fits         = "KZ-25 info"
	)
	out, in := outerService("ws://office/", edge), echoNamed("ws://office/", edge)
	outWith := func(options ...string) string {
		return outerService("ws://office/", append(options, secure)...) + bothStores
	}
	inWith := func(options ...string) string { return echoNamed("ws://office/", append(options, secure)...) }
	cluster := func(name string, i int) string {
		return strings.Replace(clusterOf(fmt.Sprintf("tcp://10.0.0.%d:1", i), "udp://224.1.1.1:1"), "<name>c<", "<name>"+name+"<", 1)
	}
	at := func(place string) string { return outerService("ws://office/", "kz:reverse="+place) }
	for name, c := range map[string]struct {
		files      []string
		want, text string
	}{
		"pair":        {[]string{out, in}, fits, "binds ws://office:80/ at ws://edge.test:80/t"},
		"inner first": {[]string{in, out}, fits, ""},
		"other spellings": {[]string{out, echoNamed("wsn://OFFICE:80", "http.transport=socks://edge.test", "socks.mode=reverse", "socks.transport=wsn://edge.test:80/t/")},
			fits, ""},
		"typo":                {[]string{out, echoNamed("ws://ofice/", edge)}, "KZ-25 error, KZ-25 warning", "perhaps you meant ws://office:80/"},
		"nearest name":        {[]string{out + outerService("ws://factory/", edge), echoNamed("ws://factry/", edge)}, "KZ-25 error, KZ-25 warning, KZ-25 warning", "perhaps you meant ws://factory:80/"},
		"path below a name":   {[]string{out, in + echoNamed("ws://office/chat", edge)}, fits, ""},
		"below, another key":  {[]string{out, in + echoNamed("ws://office/chat", edge, "kz:reverse.key=a")}, "KZ-25 error, " + fits, "ws://office:80/chat will be refused"},
		"only outside":        {[]string{out + outerService("pipe://mail", edge), in}, fits + ", KZ-25 warning", "clients of pipe://mail are never served"},
		"only inside":         {[]string{out, in + echoNamed("pipe://mail", edge)}, "KZ-25 error, " + fits, "pipe://mail will be refused"},
		"tenants":             {[]string{out + outerService("pipe://mail", edge), cluster("a", 1) + in, cluster("b", 2) + echoNamed("pipe://mail", edge)}, fits + ", " + fits, ""},
		"other place":         {[]string{out + outerService("pipe://mail", edge+"2"), in + echoNamed("pipe://mail", edge)}, "KZ-25 error, " + fits + ", KZ-25 warning", "but through ws://edge.test:80/t2"},
		"scheme":              {[]string{out, inWith()}, "KZ-25 error", "in scheme and port"},
		"port":                {[]string{at("ws://edge.test:81/t"), in}, "KZ-25 error", "in port,"},
		"path":                {[]string{at("ws://edge.test/tunnel"), in}, "KZ-25 error", "in path,"},
		"host":                {[]string{at("ws://other.test/t"), in}, "KZ-25 warning", "a different host"},
		"any host":            {[]string{at("ws://0.0.0.0/t"), in}, fits, ""},
		"host of tcp":         {[]string{at("tcp://10.0.0.1:7"), echoNamed("ws://office/", "kz:reverse=tcp://edge.test:7")}, fits, ""},
		"strangers":           {[]string{out, echoNamed("pipe://mail", "kz:reverse=ws://other.test/t")}, "KZ-25 warning, KZ-25 warning", "none of the outer gateways listens"},
		"not reversed":        {[]string{out, echoNamed("ws://office/")}, "KZ-25 warning", "add <kz:reverse>ws://edge.test:80/t</kz:reverse> to the <accept-options>"},
		"common key":          {[]string{outWith("kz:reverse.key=ab"), inWith("kz:reverse.key=b")}, fits, "with a shared key"},
		"other keys":          {[]string{outWith("kz:reverse.key=a"), inWith("kz:reverse.key=b")}, "KZ-25 error", "no key in common"},
		"key outside":         {[]string{outWith("kz:reverse.key=a"), inWith()}, "KZ-25 error", "this gateway has none"},
		"key inside":          {[]string{outWith(), inWith("kz:reverse.key=a")}, "KZ-25 error", "the outer gateway has none"},
		"key not named":       {[]string{outWith("kz:reverse.key=ab", "kz:reverse.from=key:61"), inWith("kz:reverse.key=b")}, "KZ-25 error", "add key:62"},
		"key or certificate":  {[]string{outWith("kz:reverse.key=a", "kz:reverse.from=key:61,north.test"), inWith() + bothStores}, fits, "if its certificate"},
		"key and certificate": {[]string{outWith("kz:reverse.key=a", "kz:reverse.from=north.test"), inWith() + bothStores}, "KZ-25 error", "requires a key"},
		"certificate":         {[]string{outWith("ssl.verify-client=required"), inWith() + bothStores}, fits, "if its certificate"},
		"no key store":        {[]string{outWith("ssl.verify-client=required"), inWith()}, "KZ-25 error", "no key store"},
		"none by name":        {[]string{outWith("kz:reverse.from=north.test"), inWith()}, "KZ-25 error", "no key store"},
		"none by socket": {[]string{outWith() + echoNamed("wss://edge.test/e", "ssl.verify-client=required"), inWith()},
			"KZ-25 error", "no key store"},

		"two and two":          {[]string{cluster("dmz", 1) + out, cluster("dmz", 2) + out, in, in}, strings.Repeat(fits+", ", 3) + fits, ""},
		"two and two clusters": {[]string{cluster("dmz", 1) + out, cluster("home", 3) + in, cluster("dmz", 2) + out, cluster("home", 4) + in}, strings.Repeat(fits+", ", 3) + fits, ""},
		"no clusters":          {[]string{out, out, in}, fits + ", " + fits, ""},
		"roaming":              {[]string{cluster("dmz", 1) + out, cluster("dmz", 2) + at("ws://edge2.test/t"), in}, fits + ", " + fits, "edge2.test"},
		"outer names differ":   {[]string{cluster("dmz", 1) + out, cluster("dnz", 2) + out, in}, "M-2 error, " + fits + ", " + fits, "never join"},
		"inner names differ":   {[]string{out, cluster("home", 1) + in, cluster("hone", 2) + in}, "M-2 error, " + fits + ", " + fits, "never join"},
		"outer has no cluster": {[]string{cluster("dmz", 1) + out, out}, "M-2 error", "no cluster element"},
		"outer addresses":      {[]string{cluster("dmz", 1) + out, cluster("dmz", 1) + out, in}, "M-12 error, " + fits + ", " + fits, ""},
		"a member only serves": {[]string{cluster("dmz", 1) + out, cluster("dmz", 2) + echoNamed("ws://localhost/"), in}, fits, ""},
	} {
		var cfgs []*Config
		for i, body := range c.files {
			cfg, ds := parseIn(dir, fmt.Sprint(i, ".xml"), body, "")
			if cfg == nil {
				t.Fatalf("%s:\n%s", name, ds)
			}
			cfgs = append(cfgs, cfg)
		}
		if ds := CheckMembers(cfgs, nil); ruleList(ds) != c.want || !strings.Contains(ds.String(), c.text) {
			t.Errorf("%s: want %q with %q, got:\n%s", name, c.want, c.text, ds)
		}
	}
}
