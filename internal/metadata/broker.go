package metadata

import (
	"net"
	"slices"
	"strconv"

	"gregor/internal/protocol/logreport"
)

// SecurityProtocol is Kafka's number for the protocol of a listener.
type SecurityProtocol int16

// The security protocols.
const (
	Plaintext     SecurityProtocol = 0
	SSL           SecurityProtocol = 1
	SASLPlaintext SecurityProtocol = 2
	SASLSSL       SecurityProtocol = 3
)

// Name returns the protocol's name, such as "SASL_SSL", or "" if it is unknown.
func (p SecurityProtocol) Name() string {
	return map[SecurityProtocol]string{Plaintext: "PLAINTEXT", SSL: "SSL", SASLPlaintext: "SASL_PLAINTEXT", SASLSSL: "SASL_SSL"}[p]
}

// Endpoint is an advertised listener.
type Endpoint struct {
	Name             string // name of the listener, as in `listeners`
	Host             string
	Port             uint16
	SecurityProtocol SecurityProtocol
}

// Addr returns the address as host:port.
func (e Endpoint) Addr() string { return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))) }

// VersionRange is the range of levels of a feature that a process supports.
type VersionRange struct{ Min, Max int16 }

// Broker is a registered broker of an Image. It is immutable.
type Broker struct {
	ID          int32
	Epoch       int64 // Epoch is the offset of the registration record, so each restart raises it.
	Incarnation UUID
	Endpoints   []Endpoint
	Features    map[string]VersionRange
	Rack        *string
	// Fenced brokers are registered but lead no partitions, and clients do not see them.
	Fenced bool
	// ShuttingDown is set during a controlled shutdown, while leaderships move to other brokers.
	ShuttingDown bool
	Dirs         []UUID // online log directories, sorted; empty if unknown
	CordonedDirs []UUID // log directories that get no new replicas (KIP-1066)
}

// Endpoint returns the endpoint of a listener.
func (b *Broker) Endpoint(listener string) (Endpoint, bool) {
	for _, e := range b.Endpoints {
		if e.Name == listener {
			return e, true
		}
	}
	return Endpoint{}, false
}

// HasLost reports whether the metadata marks a replica on broker b as lost. dir is the directory id
// that the metadata stores for the replica. b may be nil.
//
// The id dirLostInFormat1 is ambiguous. It means "lost" if gregor has stored it, but UNASSIGNED in
// Apache Kafka. On a Kafka broker with several directories, a newly reassigned replica stays
// UNASSIGNED until the broker restarts. So if b has several directories, the id counts as "lost"
// only if b runs gregor.
func (b *Broker) HasLost(dir UUID) bool {
	if dir == dirLostInFormat1 && b != nil && len(b.Dirs) > 1 {
		return b.Features[logreport.Feature].Max >= 1
	}
	return IsLostDir(dir)
}

// IsOnlineDir reports whether dir is online. It returns true if the directories of the broker are
// unknown.
func (b *Broker) IsOnlineDir(dir UUID) bool {
	if b.HasLost(dir) {
		return false
	}
	return len(b.Dirs) == 0 || dir.IsReserved() || slices.Contains(b.Dirs, dir)
}

// Controller is a registered controller of an Image. It is immutable.
type Controller struct {
	ID          int32
	Incarnation UUID
	Endpoints   []Endpoint
	Features    map[string]VersionRange
}

// IsActive reports whether the broker is registered, unfenced and not shutting down. b may be nil.
func (b *Broker) IsActive() bool { return b != nil && !b.Fenced && !b.ShuttingDown }

// IsCordoned reports whether all online log directories of the broker are cordoned.
func (b *Broker) IsCordoned() bool {
	isOpen := func(dir UUID) bool { return !slices.Contains(b.CordonedDirs, dir) }
	return len(b.Dirs) > 0 && !slices.ContainsFunc(b.Dirs, isOpen)
}
