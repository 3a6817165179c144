package acme

import (
	"context"
	"errors"
	"os"
	"strings"

	"github.com/caddyserver/certmagic"
)

// orderLock, followed by a host, names the lock that certmagic holds while it orders and stores a certificate.
const orderLock = "issue_cert_"

// A storage is certmagic's folder, with the lock for orders extended to the cluster.
type storage struct {
	*certmagic.FileStorage
	issuer  string
	replica *replica
}

// Lock implements [certmagic.Locker]. The lock file still excludes other processes that share the folder. The claim
// outlasts Unlock: see [Manager.maintain].
func (s *storage) Lock(ctx context.Context, name string) error {
	if host, ok := strings.CutPrefix(name, orderLock); ok {
		if err := s.replica.elect(ctx, host); err != nil {
			return err
		}
	}
	return s.FileStorage.Lock(ctx, name)
}

type bundleFile struct {
	name string
	data *[]byte
}

func (s *storage) files(host string, b *bundle) []bundleFile {
	keys := certmagic.StorageKeys
	return []bundleFile{{keys.SitePrivateKey(s.issuer, host), &b.Key}, {keys.SiteCert(s.issuer, host), &b.Chain}, {keys.SiteMeta(s.issuer, host), &b.Meta}}
}

// read returns the stored certificate of host, or nil if there is no usable one.
func (s *storage) read(ctx context.Context, host string) *bundle {
	b := new(bundle)
	for _, f := range s.files(host, b) {
		var err error
		if *f.data, err = s.Load(ctx, f.name); err != nil {
			return nil
		}
	}
	if b.verify(host) != nil {
		return nil
	}
	return b
}

// write stores b, unless the folder has a certificate that is as new.
func (s *storage) write(ctx context.Context, host string, b *bundle) (err error) {
	isStored := func() bool { return s.read(ctx, host).version() >= b.version() }
	if isStored() { // a shared folder may be mounted read-only
		return nil
	}
	if err := s.FileStorage.Lock(ctx, orderLock+host); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Unlock(ctx, orderLock+host)) }()
	if isStored() {
		return nil
	}
	// A key beside another key's certificate would fail the next start, so replace nothing until all is written.
	const staged = ".new"
	for _, f := range s.files(host, b) {
		defer os.Remove(s.Filename(f.name + staged))
		if err := s.Store(ctx, f.name+staged, *f.data); err != nil {
			return err
		}
	}
	for _, f := range s.files(host, b) {
		if err := os.Rename(s.Filename(f.name+staged), s.Filename(f.name)); err != nil {
			return err
		}
	}
	return nil
}
