package resolver

import (
	"encoding/json"
	"os"
)

// envVar is the environment variable that passes the cached names to a new process, which needs them to check its
// configuration before it has read the snapshot.
const envVar = "KZFAST_KNOWN_NAMES"

// maxExported is half of what Linux allows for one variable, in bytes.
const maxExported = 64 << 10

// Export puts the cached names into the environment, for child processes and for the process after an exec.
func (r *Resolver) Export() error {
	for names := r.Snapshot(); ; names = names[:len(names)/2] {
		text, err := json.Marshal(names)
		if err != nil {
			return err
		}
		if len(text) <= maxExported {
			return os.Setenv(envVar, string(text))
		}
	}
}

// Import restores the names that the previous process has exported, if any.
func (r *Resolver) Import() {
	var names []KeptName
	if json.Unmarshal([]byte(os.Getenv(envVar)), &names) == nil {
		r.Restore(names)
	}
}
