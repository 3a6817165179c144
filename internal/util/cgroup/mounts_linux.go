package cgroup

import (
	"os"
	"slices"
	"strings"
)

// A mount is a line of /proc/self/mountinfo (proc_pid_mountinfo(5)):
//
//	ID PARENT DEVICE ROOT POINT FLAGS [TAG...] - TYPE SOURCE OPTIONS
type mount struct{ root, point, fsType, options string }

// unescape undoes the escapes in the paths of mountinfo.
var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace

// readMounts parses a mountinfo file, and skips malformed lines. Package procfs rejects the whole file for one line that
// it does not expect, such as a mount whose source is "-", which would hide the limits of the cgroups.
func readMounts(file string) ([]mount, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var mounts []mount
	for line := range strings.SplitSeq(string(text), "\n") {
		fields := strings.Split(line, " ") // SOURCE may be empty
		if i := slices.Index(fields, "-"); i >= 6 && i+3 < len(fields) {
			mounts = append(mounts, mount{root: unescape(fields[3]), point: unescape(fields[4]), fsType: fields[i+1], options: fields[i+3]})
		}
	}
	return mounts, nil
}
