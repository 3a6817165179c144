package archtest

import (
	"go/types"
	"regexp"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// kaazingProtocols are the packages that speak KAAZING's protocols.
var kaazingProtocols = []string{"internal/kaazing/*", "internal/httpproto/httpxe", "wsproto/wse", "wsproto/wsx"}

// The HTTP server knows KAAZING's protocols only as a front.Extension, which package gateway plugs in.
func TestServerImportsNothingOfKaazing(t *testing.T) {
	testkit.Slow(t)
	for _, p := range list(t) {
		for _, imported := range ours(p.Imports) {
			if isBelow(p.name(), "internal/front") && matches(kaazingProtocols, imported) {
				t.Errorf("%s imports %s; let package kaazing do that behind front.Extension", p.name(), imported)
			}
			if imported == "internal/kaazing" && !isInGatewayFolder(p.name()) && !slices.Contains(tooling, folderOf(p.name())) {
				t.Errorf("%s imports %s; only the gateway may", p.name(), imported)
			}
		}
	}
}

func TestServerHasNoFieldsForKaazing(t *testing.T) {
	ofKaazing := regexp.MustCompile(`(?i)\bws[ex]|httpxe|emulat|extended|envelope|cookieapi|\bstrict`)
	checked := 0
	typeCheck(t, []string{"./internal/front"}, func(p *checkedPackage) {
		for _, o := range p.info.Defs {
			if _, isType := o.(*types.TypeName); !isType || o.Name() != "exchange" && o.Name() != "Route" {
				continue
			}
			checked++
			for f := range o.Type().Underlying().(*types.Struct).Fields() {
				if field := f.Name() + " " + types.TypeString(f.Type(), (*types.Package).Name); ofKaazing.MatchString(field) {
					t.Errorf("front.%s has the field %s; keep it in package kaazing", o.Name(), field)
				}
			}
		}
	})
	if checked != 2 {
		t.Errorf("checked %d types, want exchange and Route", checked)
	}
}
