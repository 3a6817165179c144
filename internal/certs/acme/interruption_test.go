package acme

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// duringValidations starts one member, and calls event during each of its first n validations.
func (f *fleet) duringValidations(n int, event func(*fleet)) {
	validating := make(chan struct{}, 1)
	f.ca.validating = func() { validating <- struct{}{} }
	f.startAll(1)
	for range n {
		<-validating
		synctest.Wait()
		event(f)
	}
	f.ca.with(func() { f.ca.validating = nil })
}

func reloadMember(f *fleet) {
	old := f.stop("0")
	f.start("0", old.o.Folder, old)
}

// upgradeMember continues with the folder as it is now, since an upgrade does not close the Manager.
func upgradeMember(f *fleet) {
	folder := f.t.TempDir()
	testkit.Must(0, os.CopyFS(folder, os.DirFS(f.running()["0"].o.Folder)))
	f.stop("0")
	f.start("0", folder, nil)
}

func TestInterruptedValidationIsRepeatedAtOnce(t *testing.T) {
	for name, event := range map[string]func(*fleet){"reload": reloadMember, "upgrade": upgradeMember} {
		t.Run(name, func(t *testing.T) {
			runFleet(t, func(f *fleet) {
				began := time.Now()
				f.duringValidations(4, event)
				f.wantCertificate(20*time.Second, 1)
				if took := time.Since(began); took > 90*time.Second {
					f.t.Errorf("four interruptions took %v", took)
				}
			})
		})
		t.Run(name+" with a wrong DNS record", func(t *testing.T) {
			runFleet(t, func(f *fleet) {
				f.setProblem(acme.ProblemTypeConnection)
				f.duringValidations(12, event)
				f.wantRecovery(13)
			})
		})
	}
}

func TestStaleLockIsRemovedAndLogged(t *testing.T) {
	runFleet(t, func(f *fleet) {
		f.duringValidations(1, upgradeMember)
		f.wantCertificate(20*time.Second, 1)
		if !strings.Contains(f.log.String(), "stale lock file removed") {
			f.t.Error("the lock was left to certmagic")
		}
	})
}

func TestRemovedStorageIsCreatedAgain(t *testing.T) {
	runFleet(t, func(f *fleet) {
		folder := f.t.TempDir()
		f.start("a", folder, nil)
		f.wantCertificate(30*time.Second, 1)
		if err := os.RemoveAll(folder); err != nil {
			f.t.Fatal(err)
		}
		time.Sleep(lookEvery + time.Minute)
		if _, err := os.Stat(folder); err != nil || !f.hasCertificate() {
			f.t.Errorf("the certificate has not returned: %v", err)
		}
	})
}

func TestCertificatesThatArriveTooOldAreOrderedRarely(t *testing.T) {
	for days, want := range map[int]string{100: "has already expired", 80: "was already due for renewal"} {
		t.Run(want, func(t *testing.T) {
			runFleet(t, func(f *fleet) {
				f.ca.age = time.Duration(days) * 24 * time.Hour
				f.startAll(2)
				time.Sleep(30 * time.Minute)
				reloadMember(f)
				time.Sleep(2 * time.Hour)
				if f.issued() != 2 || !strings.Contains(f.log.String(), want+"; "+checkClocks) {
					f.t.Errorf("%d certificates, want 2, and the reason in the log", f.issued())
				}
				f.ca.with(func() { f.ca.age = 0 })
				f.wantCertificate(time.Hour, 3)
			})
		})
	}
}

func TestDeactivatedAccountNamesTheRemedy(t *testing.T) {
	runFleet(t, func(f *fleet) {
		f.ca.deactivated = true
		m := f.start("0", f.t.TempDir(), nil)
		time.Sleep(30 * time.Second)
		file := m.storage.Filename(m.storage.stateKey(accountFile))
		if missing(file) || !strings.Contains(f.log.String(), fmt.Sprintf(`remedy="delete %s and reload`, file)) {
			f.t.Error("the log does not name the account's key")
		}
	})
}

func TestHeldCommandDoesNotStart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := Options{DNSCommand: filepath.Join(t.TempDir(), "missing")} // so an attempt to start it ends the run
		previous, current := New(o), New(o)
		current.Inherit(previous)
		for name, m := range map[string]*Manager{"previous": previous, "current": current} {
			release := current.HoldCommands()
			ended := make(chan error, 1)
			go func() { ended <- m.issuer.command.run(t.Context(), "cleanup", txtRecord{}) }()
			if synctest.Wait(); len(ended) > 0 {
				t.Errorf("the command of the %s configuration was started while it was held", name)
			}
			release()
			if err := <-ended; !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("after the release: %v", err)
			}
		}
	})
}
