package main

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// makeCertificate makes a certificate for development in the current folder and
// tells how to use it. Files that exist are left alone.
func makeCertificate(hosts []string) (advice string, err error) {
	end := time.Now().AddDate(certs.DevelopmentYears, 0, 0)
	store, authority, err := certs.Make(end, hosts...)
	if err != nil {
		return "", err
	}
	file, trust := certs.FilesFor(hosts[0])
	if err := writeNew(file, store, 0o600); err != nil {
		return "", err
	}
	if err := writeNew(trust, authority, 0o644); err != nil {
		return "", errors.Join(err, os.Remove(file))
	}
	var name strings.Builder
	_ = xml.EscapeText(&name, []byte(conf.PathFor(file))) // a Builder takes everything
	return fmt.Sprintf(`Made %s, a key and its certificate for %s until %s.
Add these lines to <gateway-config>, after its services, or add the <keystore> to the existing <security>:

    <security>
      <keystore>
        <file>%s</file>
      </keystore>
    </security>

Clients must trust %s, for example:

    curl --cacert %s https://%s/
`, file, strings.Join(hosts, " "), end.Format(time.DateOnly), name.String(), trust, trust, strings.Replace(hosts[0], "*", "any", 1)), nil
}

// writeNew leaves what is there alone.
func writeNew(file string, data []byte, mode fs.FileMode) error {
	err := fileutil.WriteOutput(file, data, mode, false)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%w; remove it first, or use another directory", err)
	}
	return err
}
