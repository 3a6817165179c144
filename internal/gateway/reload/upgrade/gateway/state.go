package gateway

import (
	"maps"
	"slices"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/admin"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/gateway/backends/backendrelay"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/listeners/datagrams"
	"github.com/kzfast/kzfast/internal/gateway/listeners/refusals"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// These aliases export the types of a snapshot. The unexported names must stay, because gob writes them into the
// encoding.
type (
	State         = state
	Loop          = keptLoop
	Spool         = keptSpool
	Batch         = keptBatch
	Background    = background
	Drain         = keptDrain
	DownEndpoints = downEndpoints
	Route         = keptRoute
	Rules         = keptRules
	Realm         = keptRealm
	User          = keptUser
)

// A state is the top level of a snapshot, in one of the versions of [formats.State]. It holds the connections of each
// event loop, and all other state that must survive an upgrade.
type state struct {
	Format     int
	Release    string
	Config     conf.Files     // Config has the configuration files for the new process.
	Previous   conf.Files     // Previous has the files of the old process, in case the upgrade fails.
	Frozen     time.Time      // Frozen is when the event loops were paused.
	Number     int64          // Number identifies the upgrade to operators.
	Closed     map[string]int // Closed counts the connections that the upgrade has closed, by reason.
	Journal    record.KeptJournal
	LastID     uint32
	Member     *cluster.Past // Member is the cluster membership, or nil for a standalone gateway.
	Members    members.KeptMembers
	Began      time.Time // Began is when the gateway was first started.
	Reloads    int       // Reloads counts the reloads and upgrades since then.
	Secret     []byte    // Secret is the key material for TLS session tickets.
	ACME       []byte    // ACME has the certificates that are not on disk, which package acme encodes.
	Log        []byte    // Log is the logger's state, which package logs encodes.
	Steering   keptSteering
	Doors      []inherit.Kept // Doors has the admin and probe listeners, and any access log pipe.
	Background []byte         // Background is a gob-encoded [Background].
	Routes     []keptRoute
	Realms     map[string]*keptRealm
	Listeners  []engine.KeptListener
	Datagrams  []datagrams.KeptSocket
	Loops      [][]byte // Loops has a gob-encoded [Loop] for each event loop.
	Files      []int    // Files lists every descriptor that the new process inherits.
}

// A keptLoop is the snapshot of one event loop.
type keptLoop struct {
	Uptime        time.Duration  // Uptime is how long the loop's worker has run.
	Streams       *columns.Table // Streams has the saved state of each connection, as rows of accept.KeptStream.
	Conversations *columns.Table // Conversations has the saved state of each session, as rows of session.Snapshot.
	Requests      []accept.KeptRequest
	Arrivals      []accept.KeptRequest // Arrivals are connections that have yet to send a PROXY header or to begin TLS.
	Endings       []int                // Endings has the indexes of the streams that only remain to be closed.
	Tallies       []session.KeptTally
	Services      *columns.Table // Services has rows of snapshot.ServiceState.
	Spool         *keptSpool     // Spool, if set, is a temporary file that holds the rows of Streams and Conversations instead.
	RelayLinks    []backendrelay.LinkSnapshot
	Poller        *engine.KeptPoller
}

// A keptSpool refers to the temporary file that holds a loop's connections and sessions.
type keptSpool struct {
	FD                     int            // FD is the file, which holds a sequence of gob-encoded batches.
	Streams, Conversations int            // These are the numbers of rows in the file.
	Lent                   *columns.Table // Lent has the queued messages that connections share.
}

// A keptBatch is a group of rows that is written to the spool file at once.
type keptBatch struct{ Streams, Conversations *columns.Table }

// A background holds the admin API's state, the counters, and what logins have fetched. It is encoded separately, so that
// it can be decoded in parallel with the loops.
type background struct {
	Operators *admin.Kept
	Counts    keptCounts
	Closed    []api.ClosedSession
	Logins    login.Fetched
}

// keptCounts holds the counters that the Command Center shows, and the state of rate limits. Counters that only
// Prometheus reads are in [admin.Kept].
type keptCounts struct {
	Refusals   []refusals.Kept
	SentOn     map[string]uint64 // SentOn counts the clients that each balancer has sent to a member.
	Sent       []balance.KeptSent
	Failures   map[string][]auth.KeptFailures // Failures has the failed logins of each realm.
	Returns    map[int]resume.StatsSnapshot   // Returns has the statistics of resumed sessions, by route number.
	Handshakes []clientlimit.KeptBucket
}

// keptSteering holds the member's availability, and what operators have drained, stopped or disabled.
type keptSteering struct {
	State  balance.State
	Since  time.Time
	Full   bool
	Off    [][2]string // Off lists the disabled balancer targets, as pairs of balancer URI and accept URI.
	Halted []string    // Halted names the services that an operator has stopped.
	Drain  *keptDrain  // Drain is nil unless an operator is draining the member.

	PreviousProbe, LatestProbe int64 // These are the times of the last two readiness probes, in Unix nanoseconds.

	Orders []byte // Orders has the drains of backends and addresses as JSON.
	Down   []downEndpoints
}

// A keptDrain holds the times and settings of a manual drain, so that it continues unchanged after a reload or a binary
// upgrade.
type keptDrain struct {
	Began         time.Time
	LingersUntil  time.Time // LingersUntil is when the member begins to refuse new sessions.
	Until         time.Time // Until is when the remaining sessions are closed. Zero means never.
	Finishes      bool      // Finishes is set if kz:drain.mode is "finish".
	MayClosePorts bool
	PortsClosed   bool           // PortsClosed records whether all client ports were closed at the time of the snapshot.
	SomeClosed    accept.PortSet // SomeClosed has the ports that were closed otherwise.
}

// SetClosedPorts records the client ports that the drain has closed.
func (k *keptDrain) SetClosedPorts(set accept.PortSet) {
	k.PortsClosed, k.SomeClosed = set == accept.AllPorts, set
}

// ClosedPorts returns the client ports that the drain has closed.
func (k *keptDrain) ClosedPorts() accept.PortSet {
	if k.PortsClosed {
		return accept.AllPorts
	}
	return k.SomeClosed
}

// downEndpoints lists the unhealthy backends of an http.proxy service or a named pool, so that they get no requests
// after a binary upgrade until they have recovered. A service of type proxy saves the same in its per-loop state
// instead.
type downEndpoints struct {
	Service string
	Pool    upstream.Snapshot

	// Only a named pool has these.
	Backends    []outage.KeptBackEnd
	Unavailable bool // All backends were last reported down.
}

// A keptRoute describes a route of the old configuration, so that its sessions can be matched to a new route.
type keptRoute struct {
	Service, Accept string
	Rules           *keptRules
	Paced           bool     // Paced is set if the route limits the send rate of its sockets.
	Connects        []string // Connects has the service's backend URIs.
}

// keptRules say who may use a route. If a reload changes them, the route's clients are checked again.
type keptRules struct {
	Origins     *origin.Policy
	Realm       string   // Realm is where clients must log in, or "" if they need not.
	Roles       []string // Roles lists the roles that a client needs.
	AuthServer  string   // AuthServer is a digest of the kz:forward.auth URL, or "" if there is none.
	Certificate bool     // Certificate is set if a client certificate is required.
	Type        string   // Type is the service type.
	Continues   bool     // Continues is set if the service can take over open sessions.
}

// A keptRealm summarizes a login realm, so that a reload can tell whose login is still valid.
type keptRealm struct {
	Logins string // Logins is a digest of the login modules and their options, without user files.
	Users  map[string]keptUser
	Files  bool // Files is set if all users come from files, and none from a server.

	comparedTo *keptRealm // comparedTo and same cache the latest result of Equal.
	same       bool
}

// Equal reports whether both realms have the same login modules and users. It caches the result, because many services
// may share a realm.
func (k *keptRealm) Equal(o *keptRealm) bool {
	if k == nil || o == nil {
		return false
	}
	if k.comparedTo != o {
		k.comparedTo = o
		k.same = k.Logins == o.Logins && maps.EqualFunc(k.Users, o.Users, func(a, b keptUser) bool {
			return a.Password == b.Password && slices.Equal(a.Roles, b.Roles)
		})
	}
	return k.same
}

// A keptUser is an entry of a user file.
type keptUser struct {
	Password string   // Password is a digest, and never the password itself.
	Roles    []string // Roles includes the user's name, if that counts as a role.
}
