package conf

import (
	"reflect"
	"testing"
)

// The proxy for the WebSockets of a site reads the site's elements, but only the site is given the conditional defaults.
func TestWebSocketsOfASiteShareItsOptions(t *testing.T) {
	t.Parallel()
	for _, v := range []Kind{KaazingFile, KzfastFile} {
		for _, property := range []string{"kz:client.grace=30s", "kz:handover=resume"} {
			services := parseWith(t, v, serviceOf("http.proxy", "http://a/", "http://b/", blockWith("properties", property))).Services
			site, sockets := services[0], services[1]
			if site.Site != nil {
				site, sockets = sockets, site
			}
			if sockets.AcceptOptions.Compression != site.AcceptOptions.Compression {
				t.Errorf("%v, %s: kz:ws.compression differs", v, property)
			}
			for field, got := range reflect.ValueOf(*sockets.Proxy).Fields() {
				if want := reflect.ValueOf(*site.HTTPProxy).FieldByName(field.Name); want.IsValid() && !reflect.DeepEqual(got.Interface(), want.Interface()) {
					t.Errorf("%v, %s: the WebSockets have %s %+v, and the site %+v", v, property, field.Name, got, want)
				}
			}
		}
	}
}
