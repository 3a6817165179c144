package cli

import (
	"crypto/x509"
	"testing"
)

func TestCACertWithMappedConstraint(t *testing.T) {
	config, err := Trusting("../../certs/testdata/mapped/trust.pem")
	if err != nil || config.RootCAs.Equal(x509.NewCertPool()) {
		t.Errorf("got %v, want a pool with the CA", err)
	}
}
