package certs

import (
	"os"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestStrictFIPSAsksForPEM(t *testing.T) {
	testkit.WithStrictFIPS(t, func() {
		for _, name := range []string{"store.jks", "store.jceks", "store.p12"} {
			_, err := read(testkit.Must(os.ReadFile("testdata/"+name)), nil, "password")
			if err == nil || !strings.Contains(err.Error(), "export it as PEM") {
				t.Errorf("%s: got %v, want the advice to use PEM", name, err)
			}
		}
		if _, err := read(testkit.Must(os.ReadFile("testdata/trusted.pem")), nil, ""); err != nil {
			t.Errorf("trusted.pem: %v", err)
		}
	})
}
