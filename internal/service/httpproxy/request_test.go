package httpproxy

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/mode"
)

func TestNoDroppedFieldIsOrdinary(t *testing.T) {
	o := Options{Forwarded: mode.Exclude, Relayed: headers.RelayedClient, Request: &headers.Edit{
		Set: []http1.Field{{Name: []byte("A-Set")}}, Remove: []string{"B-Removed"},
		User: "C-User", Roles: "D-Roles", ClientIP: "E-IP", Prefix: "G-Prefix",
	}}
	s := newSelection(&o, o.Forwarded, o.Request)
	const dropped = "a_set b.removed c-user D_ROLES e-ip g-prefix kz_relayed_client forwarded x_forwarded_for X-Forwarded-Client-Certificate-Chain " +
		"connection keep-alive proxy-connection upgrade http2-settings"
	for name := range strings.FieldsSeq(dropped) {
		if head, _ := s.AppendOrdinary(nil, []http1.Field{{Name: []byte(name)}}, nil); s.Forwards([]byte(name), nil) || head != nil {
			t.Errorf("%s reaches the backend", name)
		}
	}
}
