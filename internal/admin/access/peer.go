package access

import (
	"net/netip"
	"os/user"
	"strconv"

	"github.com/kzfast/kzfast/internal/util/portowner"
)

// callerOf names the user of this machine who has connected from there to here; "" when the kernel does
// not tell.
func callerOf(there, here netip.AddrPort) string {
	if uid, ok := portowner.Caller(there, here); ok {
		return userName(uid)
	}
	return ""
}

func userName(uid uint64) string {
	id := strconv.FormatUint(uid, 10)
	if u, err := user.LookupId(id); err == nil {
		return u.Username
	}
	return "uid " + id
}
