package conf

// configBlock is the document element.
var configBlock = blockOf("gateway-config",
	holder("properties", blockOf("properties",
		holder("property", blockOf("property",
			row("name", Name, "", "Name of the parameter").times(1, 1),
			row("value", Text, "", "Value, which may contain `${name}`").times(1, 1),
		), "A parameter").times(1, Many),
	), "Parameters for `${name}`. Must be the first child").breaking("", "E-3"),
	holder("service", serviceBlock, "A service").times(0, Many),
	holder("service-defaults", defaultsBlock, "Options that every service inherits").breaking("", "E-7"),
	holder("security", securityBlock, "Certificates and realms").breaking("", "E-6"),
	holder("cluster", clusterBlock, "Cluster membership").breaking("", "E-5"),
	holder("kz:gateway", gatewayBlock, "Settings of the whole process"),
	holder(poolTag, poolBlock, "[Backends that several services share](#pools)").times(0, Many),
)

// A Config is one member's configuration. It is complete, checked and never
// changed after [Load] returned it, so any goroutine may read it.
type Config struct {
	File       string            // absolute path of the file, or the name of a text that is in none
	Dir        string            // config directory: base of key stores, password and user files
	WebDir     string            // web root of the directory services
	Namespace  Namespace         // of the root element
	Own        bool              // which declares the namespace of our own elements, or none
	Bare       bool              // which has no namespace, so the file was not written for KAAZING Gateway
	Properties map[string]string // the properties block, expanded
	Cluster    *Cluster          // nil: standalone
	Services   []*Service        // in document order, tolerated ones included
	Pools      []*Pool           // in document order, unused ones included
	Meetings   []*Meeting        // in document order; a file may be outer at some and inner at others
	Realms     []*Realm          // in document order
	KeyStore   *Store            // nil: no certificates named
	TrustStore *Store            // nil: system roots
	ACME       *ACME             // nil: no certificates are obtained
	Gateway    Gateway           // our own process-wide settings
	Responses  Responses         // of service-defaults
	Settings   []Setting         // all that the file says, in its order
	Secrets    []Pos             // where passwords stand in it, but for those that parameters name

	Skipped int // elements and attributes without effect, of which findings tell

	files           Files
	host            *recorder
	rootedDirs      []writtenPath
	listenPositions map[string]Pos // of kz:admin.listen and kz:probe.listen
	fallbacks       []writtenPath
	secretFiles     []SecretFile // those that were read
	bodyFiles       []BodyFile

	kind        Kind
	balanced    map[URI][]*Service
	hash        string
	notes       []string
	hints       Diagnostics
	otherBlocks []writtenBlock
}

// Files are the texts that the configuration was read from.
func (c *Config) Files() Files { return c.files }

// Changed reports whether one of them has another text by now.
func (c *Config) Changed() bool { return !c.files.Equal(c.files.Again()) }

// Service gives the service of that name, nil when there is none.
func (c *Config) Service(name string) *Service {
	for _, s := range c.Services {
		if s.Name == name {
			return s
		}
	}
	return nil
}

// Started yields the services that the gateway starts: all but the tolerated ones.
func (c *Config) Started(yield func(*Service) bool) {
	for _, s := range c.Services {
		if s.Tolerated == "" && !yield(s) {
			return
		}
	}
}

// Accepts yields each accept of each service, tolerated or not, in the order of the file.
func (c *Config) Accepts(yield func(*Service, *Accept) bool) {
	for _, s := range c.Services {
		for _, a := range s.Accepts {
			if !yield(s, a) {
				return
			}
		}
	}
}
