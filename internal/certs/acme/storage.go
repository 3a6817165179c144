package acme

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path"
	"strings"

	"github.com/caddyserver/certmagic"
)

// orderLock, followed by a host, names the lock that certmagic holds while it orders and stores a certificate.
const orderLock = "issue_cert_"

// A storage is certmagic's file storage, with the lock for orders extended to the whole cluster.
type storage struct {
	*certmagic.FileStorage
	issuer  string
	replica *replica
}

// Lock implements [certmagic.Locker]. Every lock takes a lock file, which excludes other processes that share the
// directory. The lock for an order also requires winning the cluster's election, and is refused while the host is in
// backoff. Unlock does not withdraw the election claim; [Manager.maintain] does.
func (s *storage) Lock(ctx context.Context, name string) error {
	host, isOrder := strings.CutPrefix(name, orderLock)
	if !isOrder {
		return s.lockFile(ctx, name)
	}
	err := s.replica.elect(ctx, host)
	if err == nil {
		err = s.lockFile(ctx, name)
	}
	if err == nil {
		if s.syncSchedule(ctx, host); s.replica.schedule(host).wait() > 0 {
			err = errors.Join(errDeferred, s.Unlock(ctx, name))
		}
	}
	attemptOf(ctx).isDeferred = errors.Is(err, errDeferred)
	return err
}

// stateKey names a file that this package keeps beside certmagic's.
func (s *storage) stateKey(name ...string) string {
	key := path.Join("acme", certmagic.StorageKeys.Safe(s.issuer))
	for _, n := range name {
		key = path.Join(key, certmagic.StorageKeys.Safe(n))
	}
	return key
}

// syncSchedule updates both the replica and the file on disk to the later of their schedules for host. A damaged file
// counts as none.
func (s *storage) syncSchedule(ctx context.Context, host string) {
	key := s.stateKey("schedules", host+".json")
	var stored schedule
	if text, err := s.Load(ctx, key); err != nil || json.Unmarshal(text, &stored) != nil || !stored.isPlausible() {
		stored = schedule{}
	}
	s.replica.mergeSchedules(map[string]schedule{host: stored})
	if latest := s.replica.schedule(host); latest.Changed.After(stored.Changed) {
		text, _ := json.Marshal(latest) // strings, numbers and plausible times always encode
		if err := s.Store(ctx, key, text); err != nil {
			s.replica.log.Debug("backoff not saved", "host", host, "err", err) // harmless: without a writable disk, this member places no orders
		}
	}
}

// publish sets the schedule of host, and returns once it is on disk and every member that responds has it.
func (s *storage) publish(ctx context.Context, host string, next schedule) {
	s.replica.setSchedule(host, next)
	s.syncSchedule(ctx, host)
	if s.replica.o.Ask != nil {
		s.replica.poll(ctx, host)
	}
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

// write stores b, unless the certificate on disk is at least as new.
func (s *storage) write(ctx context.Context, host string, b *bundle) (err error) {
	isStored := func() bool { return !b.isNewerThan(s.read(ctx, host)) }
	if isStored() { // a shared directory may be mounted read-only
		return nil
	}
	if err := s.lockFile(ctx, orderLock+host); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Unlock(ctx, orderLock+host)) }()
	if isStored() {
		return nil
	}
	// A key that does not match the certificate would fail the next start, so replace nothing until all files are
	// written.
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
