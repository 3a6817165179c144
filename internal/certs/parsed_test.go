package certs

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"weak"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestOpenStoresShareWhatTheyHaveDecrypted(t *testing.T) {
	for _, file := range []string{"store.p12", "store.jceks", "store.jks"} {
		t.Run(file, func(t *testing.T) {
			o := Options{File: filepath.Join("testdata", file), Password: "changeit"}
			first := open(t, o)
			runtime.GC()
			if open(t, o).Certificates()[0].Leaf != first.Certificates()[0].Leaf {
				t.Error("the file was parsed again")
			}
			o.Password = "another"
			if _, err := Open(o); !errors.Is(err, errPassword) {
				t.Errorf("beside an open store, a wrong password gives %v", err)
			}
		})
	}
}

func TestKeysOfAClosedStoreAreNotKept(t *testing.T) {
	file := filepath.Join(t.TempDir(), "own.pem") // with bytes that no other test has open
	if err := os.WriteFile(file, append(testkit.Must(os.ReadFile("testdata/plain.pem")), t.Name()...), 0o600); err != nil {
		t.Fatal(err)
	}
	s := testkit.Must(Open(Options{File: file, Key: "testdata/plain.key"}))
	shared := weak.Make(s.reloader.files[0].contents.shared)
	s.Close()
	testkit.Eventually(t, "the contents are collected and forgotten", func() bool {
		runtime.GC()
		isListed := false
		for _, entry := range parsed.Range {
			isListed = isListed || entry == shared
		}
		return shared.Value() == nil && !isListed
	})
}
