package check

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// A variable describes an environment variable that older releases ignore. It has to be listed here: a release rejects
// an unknown flag, but silently ignores an unknown variable.
type variable struct {
	since   string   // since is the first release that reads the variable.
	neutral []string // neutral has the values that select what older releases do anyway.
}

var (
	switchedOff = []string{"0", "false", "no", "off"}
	off         = []string{"off"}
)

// variables lists the environment variables that are newer than 'kzfast run' itself. [Rollback] handles
// KZFAST_DEFAULTS.
var variables = map[string]variable{
	conf.ClusterKeyVariable:  {"1.3.0", nil},
	"KZFAST_FILES":           {"1.3.0", nil},
	"KZFAST_GRACE":           {"1.3.0", []string{"off", "0"}},
	"KZFAST_NO_REDIRECT":     {"1.3.0", slices.Concat(switchedOff, []string{"1", "true", "yes", "on"})}, // Older releases never redirect.
	"KZFAST_STICKY":          {"1.3.0", switchedOff},
	"KZFAST_TRUSTED_PROXIES": {"1.3.0", nil},

	conf.DrainModeVariable:     {"1.4.0", []string{"gradual"}},
	"KZFAST_ACCESS_LOG":        {"1.4.0", switchedOff},
	"KZFAST_ACCESS_LOG_FORMAT": {"1.4.0", []string{"text", "json"}}, // It matters only with KZFAST_ACCESS_LOG.
	"KZFAST_ACME_CA_FILE":      {"1.4.0", nil},
	"KZFAST_ACME_DIRECTORY":    {"1.4.0", nil},
	"KZFAST_ACME_EMAIL":        {"1.4.0", nil},
	"KZFAST_COMPRESSION":       {"1.4.0", switchedOff},
	"KZFAST_HEALTH_CHECK":      {"1.4.0", off},
	"KZFAST_PROBE_LISTEN":      {"1.4.0", off},

	conf.DrainLingerVariable:      {"1.5.0", []string{"0"}},
	"KZFAST_DNS_RETENTION":        {"1.5.0", []string{"10m"}},
	"KZFAST_FORWARD_AUTH":         {"1.5.0", nil},
	"KZFAST_FORWARD_AUTH_HEADERS": {"1.5.0", nil},
	"KZFAST_FORWARD_AUTH_PATH":    {"1.5.0", nil},
	"KZFAST_GRACE_CREDENTIALS":    {"1.5.0", []string{"auto"}},
	"KZFAST_LOCATION_PATHS":       {"1.5.0", nil}, // Its default depends on the backends.
	"KZFAST_PAGES_METHODS":        {"1.5.0", []string{"*"}},

	"KZFAST_KAAZING_CONVENTIONS": {"1.5.1", []string{"on"}},

	"KZFAST_STICKY_COOKIE": {"1.9.0", nil},
}

// RollbackVariables returns an error if the given release would ignore an environment variable that is in effect now.
// forFlags has the variables that set flags of this process; those that replace an option of the file are found by
// loading it. The error names the variables, but not their values.
func RollbackVariables(file string, o conf.Options, forFlags map[string]string, release string) error {
	if !predatesVariables(release) { // An upgrade need not load the file again.
		return nil
	}
	ignored := ignoredBy(release, forFlags)
	if cfg, _ := conf.Load(file, o); cfg != nil {
		ignored = append(ignored, ignoredBy(release, cfg.Variables())...)
	}
	if len(ignored) == 0 {
		return nil
	}
	return fmt.Errorf("release %s ignores %s in the gateway's environment, so the setting would be lost; "+
		"move it into a configuration file if that release has the option, or restart the gateway without it", release, strings.Join(ignored, ", "))
}

func predatesVariables(release string) bool {
	for _, v := range variables {
		if isOlder(release, v.since) {
			return true
		}
	}
	return false
}

// ignoredBy returns the sorted names of the environment variables in values that have an effect now, but that the given
// release would ignore.
func ignoredBy(release string, values map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(values)), func(name string) bool {
		v, ok := variables[name]
		return !ok || !isOlder(release, v.since) || slices.Contains(v.neutral, strings.ToLower(values[name]))
	})
}

// isOlder reports whether release precedes than. It returns false unless both begin with MAJOR.MINOR.PATCH.
func isOlder(release, than string) bool {
	var a, b [3]int
	_, errA := fmt.Sscanf(release, "%d.%d.%d", &a[0], &a[1], &a[2])
	_, errB := fmt.Sscanf(than, "%d.%d.%d", &b[0], &b[1], &b[2])
	return errA == nil && errB == nil && slices.Compare(a[:], b[:]) < 0
}
