package acme

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/kzfast/kzfast/internal/util/tasks"
)

// staleLock is how long a lock file must stay unchanged to count as abandoned. While it is held, certmagic rewrites it
// every five seconds.
const staleLock = 11 * time.Second

// lockFile takes a lock that excludes the other processes that share the directory.
func (s *storage) lockFile(ctx context.Context, name string) error {
	if err := s.removeDamagedLock(ctx, name); err != nil {
		return err
	}
	for s.isHeld(ctx, name) {
		if !tasks.Pause(ctx, retryDelay) {
			return ctx.Err()
		}
	}
	return s.FileStorage.Lock(ctx, name)
}

// TryLock implements [certmagic.TryLocker].
func (s *storage) TryLock(ctx context.Context, name string) (bool, error) {
	if err := s.removeDamagedLock(ctx, name); err != nil {
		return false, err
	}
	if s.isHeld(ctx, name) {
		return false, nil
	}
	return s.FileStorage.TryLock(ctx, name)
}

// lockTimes is the content of a lock file.
type lockTimes struct{ Created, Updated time.Time }

func lockKey(name string) string { return path.Join("locks", certmagic.StorageKeys.Safe(name)+".lock") }

// isHeld reports whether a lock is held, and removes one that a crash or an upgrade has left behind. certmagic would
// remove it too, but would print that to standard error, bypassing the log.
func (s *storage) isHeld(ctx context.Context, name string) bool {
	var lock lockTimes
	if text, err := s.Load(ctx, lockKey(name)); err != nil || json.Unmarshal(text, &lock) != nil {
		return false // certmagic handles a missing or unreadable lock file
	}
	if time.Since(cmp.Or(lock.Updated, lock.Created)) < staleLock {
		return true
	}
	if s.Delete(ctx, lockKey(name)) == nil {
		s.replica.log.Info("stale lock file removed", "file", s.Filename(lockKey(name)))
	}
	return false
}

// removeDamagedLock removes an abandoned lock file that certmagic would never find stale: one that it cannot parse, or
// that is dated in the future.
func (s *storage) removeDamagedLock(ctx context.Context, name string) error {
	key := lockKey(name)
	var lock lockTimes
	first, err := s.Load(ctx, key)
	isDamaged := err == nil && (json.Unmarshal(first, &lock) != nil || time.Until(lock.Created) > staleLock || time.Until(lock.Updated) > staleLock)
	for began := time.Now(); isDamaged; {
		if time.Since(began) >= staleLock {
			s.replica.log.Warn("damaged lock file removed", "file", s.Filename(key))
			return s.Delete(ctx, key)
		}
		if !tasks.Pause(ctx, retryDelay) {
			return ctx.Err()
		}
		text, err := s.Load(ctx, key)
		isDamaged = err == nil && bytes.Equal(text, first)
	}
	return nil
}

// repair leaves the directory with either an intact certificate for host or none, because certmagic fails permanently
// on damaged files. Damaged metadata is rewritten without a new order.
func (s *storage) repair(ctx context.Context, host string) (err error) {
	if s.diagnose(ctx, host) == nil {
		return nil
	}
	if err := s.lockFile(ctx, orderLock+host); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Unlock(ctx, orderLock+host)) }()
	switch damage := s.diagnose(ctx, host); { // another process may have been writing
	case damage == nil:
		return nil
	case errors.Is(damage, errMetadata):
		key := certmagic.StorageKeys.SiteMeta(s.issuer, host)
		s.replica.log.Warn("damaged certificate metadata replaced", "file", s.Filename(key))
		text, _ := json.Marshal(certmagic.CertificateResource{SANs: []string{host}}) // strings always encode
		return s.Store(ctx, key, text)
	default:
		return errors.Join(s.setAside(certmagic.StorageKeys.SiteCert(s.issuer, host), damage),
			s.setAside(certmagic.StorageKeys.SitePrivateKey(s.issuer, host), damage))
	}
}

// diagnose returns an error if the files of host are damaged. Files that cannot be read do not count as damaged.
func (s *storage) diagnose(ctx context.Context, host string) (damage error) {
	b, isReadable := new(bundle), true
	for _, f := range s.files(host, b) {
		var err error
		*f.data, err = s.Load(ctx, f.name)
		isReadable = isReadable && (err == nil || f.data == &b.Meta && errors.Is(err, fs.ErrNotExist))
	}
	if !isReadable {
		return nil
	}
	return b.parse()
}

// setAside renames a damaged file, so that a new one can take its place and an operator can still inspect it.
func (s *storage) setAside(key string, damage error) error {
	file := s.Filename(key)
	s.replica.log.Warn("damaged file set aside", "file", file+".damaged", "reason", damage)
	return os.Rename(file, file+".damaged")
}
