package conf

import (
	"testing"

	"github.com/kzfast/kzfast/internal/auth"
)

// A certificate is not needed where a password has been enough before.
func TestCertificateNeeded(t *testing.T) {
	for _, c := range []struct {
		name   string
		chain  []*LoginModule
		needed bool
	}{
		{"alone", []*LoginModule{{Type: byCertificate, Flag: auth.Required}}, true},
		{"beside a password", []*LoginModule{{Type: "file", Flag: auth.Required}, {Type: byCertificate, Flag: auth.Requisite}}, true},
		{"before a password", []*LoginModule{{Type: byCertificate, Flag: auth.Required}, {Type: "file", Flag: auth.Sufficient}}, true},
		{"instead of a password", []*LoginModule{{Type: byCertificate, Flag: auth.Sufficient}, {Type: "file", Flag: auth.Required}}, false},
		{"for those without a password", []*LoginModule{{Type: "file", Flag: auth.Sufficient}, {Type: byCertificate, Flag: auth.Required}}, false},
	} {
		r := &Realm{Scheme: "Basic", Modules: c.chain}
		if used, needed := r.certificates(); !used || needed != c.needed {
			t.Errorf("%s: used %v, needed %v, want %v", c.name, used, needed, c.needed)
		}
	}
}
