package backends

import (
	"crypto/tls"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// pin makes config accept only the certificates of kz:connect.fingerprint, if c has that option and u is one of its
// backends. Another server, to which a redirect leads, is verified as usual.
func pin(config *tls.Config, c *conf.Service, u conf.URI) {
	fingerprints := c.ConnectOptions.Fingerprints
	if fingerprints == nil || !slices.ContainsFunc(c.Connects, func(b conf.URI) bool { return b.Authority() == u.Authority() }) {
		return
	}
	config.InsecureSkipVerify = true // The handshake still proves that the server has the certificate's key.
	// Unlike VerifyPeerCertificate, VerifyConnection also runs when a session is resumed.
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if got := outage.Fingerprint(s.PeerCertificates[0]); !slices.Contains(fingerprints, got) {
			return outage.NotPinnedError(got)
		}
		return nil
	}
}
