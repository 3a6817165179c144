package trust

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

func TestOpenSSLNames(t *testing.T) {
	for name, want := range map[string]string{
		"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256":         "ECDHE-RSA-AES128-GCM-SHA256",
		"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384":       "ECDHE-ECDSA-AES256-GCM-SHA384",
		"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256":   "ECDHE-RSA-CHACHA20-POLY1305",
		"TLS_RSA_WITH_AES_128_CBC_SHA":                  "AES128-SHA",
		"TLS_RSA_WITH_AES_256_GCM_SHA384":               "AES256-GCM-SHA384",
		"TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA":          "ECDHE-ECDSA-AES128-SHA",
		"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256": "ECDHE-ECDSA-CHACHA20-POLY1305",
	} {
		if got := openSSLName(name); got != want {
			t.Errorf("openSSLName(%s) = %s, want %s", name, got, want)
		}
	}
}

// A list in service-defaults is read for every backend of every service.
func TestUnknownSuitesAreReportedOnce(t *testing.T) {
	var log strings.Builder
	st := New(new(conf.Config), slog.New(slog.NewTextHandler(&log, nil)))
	for range 200 {
		st.Config(new(conf.Service), conf.TLSOptions{Ciphers: []string{"DHE-RSA-AES128-GCM-SHA256", "DHE-RSA-AES256-GCM-SHA384"}})
	}
	if got := strings.Count(log.String(), "level=WARN"); got != 3 {
		t.Errorf("got %d warnings, want one for each suite and one for the list", got)
	}
}
