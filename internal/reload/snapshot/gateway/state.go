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
	"github.com/kzfast/kzfast/internal/backends/backenddrain"
	"github.com/kzfast/kzfast/internal/backends/backendrelay"
	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/listeners/datagrams"
	"github.com/kzfast/kzfast/internal/listeners/refusals"
	"github.com/kzfast/kzfast/internal/members"
	"github.com/kzfast/kzfast/internal/reload/columns"
	"github.com/kzfast/kzfast/internal/reload/inherit"
	"github.com/kzfast/kzfast/internal/resume"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
)

// These are the names by which other packages know the types. gob writes the names on the right.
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

// A state, in a format of [formats.State], is the snapshot that an upgrade gives to the new process: the connections
// of each loop, and the fields of the [components].
type state struct {
	Format     int
	Release    string
	Config     conf.Files     // the configuration that counts from now on
	Previous   conf.Files     // and the one before
	Frozen     time.Time      // when the loops stopped
	Number     int64          // of the reload
	Closed     map[string]int // connections that could not go on, by reason
	Journal    record.KeptJournal
	LastID     uint32
	Member     *cluster.Past // nil: standalone
	Members    members.KeptMembers
	Began      time.Time // the process
	Reloads    int       // of it so far
	Secret     []byte    // of the process, for session tickets
	Log        []byte    // see [Log]
	Steering   keptSteering
	Doors      []inherit.Kept // listeners for operators and probes, and the pipe of an access log
	Background []byte         // a background
	Routes     []keptRoute
	Realms     map[string]*keptRealm
	Listeners  []engine.KeptListener
	Datagrams  []datagrams.KeptSocket
	Loops      [][]byte // a keptLoop each
	Files      []int    // all that the new process gets
}

// A keptLoop is what one event loop does.
type keptLoop struct {
	Uptime        time.Duration  // of its worker
	Streams       *columns.Table // of KeptStream
	Conversations *columns.Table // of session.Kept
	Requests      []accept.KeptRequest
	Arrivals      []accept.KeptRequest // of which it is not clear yet who they are, or that speak TLS
	Endings       []int                // streams that only have to be closed
	Tallies       []session.KeptTally
	Services      *columns.Table // of keptService
	Spool         *keptSpool     // in place of Streams and Conversations
	RelayLinks    []backendrelay.LinkSnapshot
	Poller        *engine.KeptPoller
}

// A keptSpool says where version 2 of the state has the streams and conversations of a loop.
type keptSpool struct {
	FD                     int            // of a [takeover.Spool] with a sequence of keptBatch
	Streams, Conversations int            // how many it holds
	Lent                   *columns.Table // of keptLent
}

// A keptBatch is a part of a spool.
type keptBatch struct{ Streams, Conversations *columns.Table }

// A background is the part of a state that is about operators and counts. It is decoded beside the loops.
type background struct {
	Operators *admin.Kept
	Counts    keptCounts
	Closed    []api.ClosedSession
}

// keptCounts are the counts that the Command Center shows, and those by which somebody has to wait.
// What only Prometheus gets is in [admin.Kept].
type keptCounts struct {
	Requests   []session.KeptTally // that net/http served until release 1.2.0; read only
	Refusals   []refusals.Kept
	SentOn     map[string]uint64 // by balancer
	Sent       []balance.KeptSent
	Failures   map[string][]auth.KeptFailures // by realm
	Returns    map[int]resume.StatsSnapshot   // by route
	Handshakes []clientlimit.KeptBucket
}

// keptSteering is what operators have made of this member.
type keptSteering struct {
	State  balance.State
	Since  time.Time
	Full   bool
	Off    [][2]string // balance and accept URIs to which balancers send no clients
	Halted []string    // services
	Drain  *keptDrain  // nil: an operator wants none

	PreviousProbe, LatestProbe int64 // of readiness, in Unix nanoseconds

	BackEnds []backenddrain.Drained
	Orders   []byte // the drains of backends and addresses; they replace BackEnds
	Down     []downEndpoints
}

// A keptDrain is a drain as the operator has ordered it. Neither a reload nor an upgrade changes it. Release 1.3.0 knows
// only Until.
type keptDrain struct {
	Began         time.Time
	LingersUntil  time.Time // when new sessions are refused
	Until         time.Time // when the conversations that are left end; zero: never
	Finishes      bool      // kz:drain.mode
	MayClosePorts bool
	PortsClosed   bool // in a snapshot
}

// downEndpoints lists the endpoints of an http.proxy that are down, so that the next process sends them no requests before they
// have recovered. A proxy saves its own, with the state of its loops.
type downEndpoints struct {
	Service string
	Pool    upstream.Snapshot
}

// A keptRoute names the route of conversations.
type keptRoute struct {
	Service, Accept string
	Rules           *keptRules
	Paced           bool     // its sockets have a rate
	Connects        []string // of its service; nil from releases before 1.3.0
}

// keptRules say who may use a route. After a reload its clients are held against the new ones
// if they are others.
type keptRules struct {
	Origins     *origin.Policy
	Realm       string   // in which clients have to log in; "" for none
	Roles       []string // that they need
	AuthServer  string   // digest of the URL in kz:forward.auth; "" for none
	Certificate bool     // without one there is no connection
	Type        string   // of the service; "" from a release that does not say
	Continues   bool     // the service goes on with conversations of the old process
}

// A keptRealm says which logins are good.
type keptRealm struct {
	Logins string // digest of what decides about them, without the users of files
	Users  map[string]keptUser
	Files  bool // all users are in files

	comparedTo *keptRealm // by equal
	same       bool
}

// equal compares the users once: many services may have the same two realms.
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

// A keptUser stands in a user file.
type keptUser struct {
	Password string   // digest
	Roles    []string // with his name if that may stand for him
}
