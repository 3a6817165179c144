package trust

import (
	"crypto/tls"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// Config holds what the ssl options of a service say about versions, cipher suites and groups.
func (st *Stores) Config(c *conf.Service, o conf.TLSOptions) *tls.Config {
	t := &tls.Config{MinVersion: tls.VersionTLS12, CipherSuites: st.suites(c, o.Ciphers), CurvePreferences: o.Groups}
	if len(o.Protocols) > 0 {
		t.MinVersion, t.MaxVersion = versions(o.Protocols)
	}
	return t
}

var tlsVersions = map[string]uint16{
	"TLSv1": tls.VersionTLS10, "TLSv1.1": tls.VersionTLS11, "TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13,
}

// versions gives the range that holds all of protocols.
func versions(protocols []string) (lowest, highest uint16) {
	var list []uint16
	for _, p := range protocols {
		list = append(list, tlsVersions[p])
	}
	return slices.Min(list), slices.Max(list)
}

// cipherGroups stand for the platform's choice (config.md §10.3).
var cipherGroups = []string{"DEFAULT", "DEFAULTS", "ALL", "HIGH", "MEDIUM"}

// suites gives the cipher suites that a list names, nil for the platform's, which also take the
// place of a list of nothing but suites that nobody should speak any more. TLS 1.3 has none to choose.
// It warns only for the first service that has a list.
func (st *Stores) suites(c *conf.Service, list []string) []uint16 {
	if len(list) == 0 || slices.ContainsFunc(list, func(s string) bool { return slices.Contains(cipherGroups, s) }) {
		return nil
	}
	known := make(map[string]uint16)
	for _, s := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		known[s.Name] = s.ID
		known[openSSLName(s.Name)] = s.ID
	}
	_, isRepeated := st.cipherLists.LoadOrStore(strings.Join(list, ","), true)
	var ids []uint16
	for _, name := range list {
		if id, ok := known[name]; ok {
			ids = append(ids, id)
		} else if !isRepeated && !strings.ContainsAny(name[:1], "!-+@") {
			st.log.Warn("cipher suite unknown", "service", c.Name, "suite", name)
		}
	}
	if ids == nil && !isRepeated {
		st.log.Warn("none of ssl.ciphers is known, the safe suites are used; name some of them or remove the option", "service", c.Name)
	}
	return ids
}

// openSSLName is what OpenSSL calls a suite that IANA registered as name:
// ECDHE-RSA-AES128-GCM-SHA256 for TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256.
func openSSLName(name string) string {
	name = strings.TrimPrefix(name, "TLS_")
	name = strings.NewReplacer("RSA_WITH_", "RSA_", "ECDSA_WITH_", "ECDSA_", "AES_", "AES", "_CBC_", "_", "_POLY1305_SHA256", "_POLY1305").Replace(name)
	if !strings.HasPrefix(name, "ECDHE") {
		name = strings.TrimPrefix(name, "RSA_")
	}
	return strings.ReplaceAll(name, "_", "-")
}
