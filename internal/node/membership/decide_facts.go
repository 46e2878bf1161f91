package membership

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/neterr"
	"gregor/internal/config"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
)

// Facts are the input of Decide: everything that a node knows during its start.
type Facts struct {
	Settings Settings
	Disks    Disks
	Process  [16]byte // a random id that shows when this process has sent Hello to itself
	NowMs    int64    // the wall clock

	// Answers maps each address to the result of the last Hello request to it. An address that was
	// not tried yet has no entry.
	Answers map[string]Answer
	Callers []Caller
	// Listened is true once the controller listeners have been open long enough for other nodes to
	// connect (listenForCallers).
	Listened bool

	ZooKeeper *zk.Cluster // the cluster found in ZooKeeper; nil until ZooKeeper has been read

	// Imported is true if a migration has just taken the cluster over from Apache Kafka's brokers
	// on ZooKeeper. It has made the registrations of the other brokers, which are starting too.
	Imported bool

	// Joined is the id of the cluster that the node has decided to join, or "" before that
	// decision. Once it is set, Decide no longer checks whether the metadata log may be opened.
	Joined string
	// Changed is the path of a log directory whose meta.properties no longer matches what
	// [Facts.Disks] recorded, or "".
	Changed string
	// HadLeader is true once a leader of the metadata log has reported its high watermark to this
	// node.
	HadLeader bool
	// Metadata is the current metadata. It is nil until the node has applied the log up to a high
	// watermark that a leader has reported.
	Metadata *metadata.Image
	// OtherHistory is true if the metadata log has diverged from the log that this node knew.
	// gregor-node.json records a batch that the node has seen, and the log now has a different
	// batch at that offset.
	OtherHistory bool
	// MetadataCopy is the broker's newest local snapshot of the metadata
	// (gregor-metadata.checkpoint). It is read only if gregor-node.json shows that the broker has
	// seen newer metadata than ZooKeeper has.
	MetadataCopy *metadata.Image
}

// Answer is the result of the last Hello request to an address. Hello asks a node to identify
// itself.
type Answer struct {
	peer.Identity
	Err  error
	Took time.Duration // including the time to connect
}

// Caller is a node that has contacted this node's controller listeners while this node was
// starting. It may belong to any cluster. If Voter, HasPast and New are all false, it has only
// asked to read the metadata log.
type Caller struct {
	NodeID    int32
	ClusterID string // "" if the request had no cluster id
	Voter     bool   // the caller considers this node a voter of its quorum
	HasPast   bool   // the caller has seen metadata of its cluster
	// New is true if the calling node has seen no metadata. A new node is not added to
	// Facts.Callers. If an earlier call from the same node id was recorded there with HasPast set,
	// that entry is removed.
	New bool
}

// Settings is the part of the configuration that [Decide] needs.
type Settings struct {
	ClusterID string // "" if it is not set
	NodeID    int32  // noNodeID if it is not set
	Roles     config.Roles
	Quorum    config.Quorum
	// Alone is true if the settings name no other voter. The metadata log may still name other
	// voters.
	Alone bool
	// Callable is true if the settings describe a controller that other nodes could connect to.
	Callable bool
	// MetadataDirSet is true if metadata.log.dir is set, instead of defaulting to the first entry
	// of log.dirs.
	MetadataDirSet bool
	ZooKeeper      *config.ZooKeeper // nil unless the metadata is in ZooKeeper

	ControllerListener string // the name of the listener on which voters are reached
	BrokerListener     string // the name of the inter-broker listener
	BrokerAddr         string // the advertised address of BrokerListener; "" until it is open
}

// SettingsOf extracts the Settings from a configuration.
func SettingsOf(v *config.Values) (Settings, error) {
	s := Settings{
		ClusterID:      v.String("cluster.id"),
		NodeID:         noNodeID,
		Roles:          v.Roles(),
		Alone:          v.IsAlone(),
		MetadataDirSet: v.String("metadata.log.dir") != "",
	}
	if strings.ContainsAny(s.ClusterID, " \t\r\n") {
		return s, fmt.Errorf("cluster.id=%s is invalid: it must not contain spaces", s.ClusterID)
	}
	if id, ok := v.NodeID(); ok {
		s.NodeID = id
	}
	if v.OnZooKeeper() {
		s.ZooKeeper = new(v.ZooKeeper())
	}
	s.ControllerListener = v.ControllerListener().Name
	var err error
	if s.Quorum, err = v.Quorum(); err != nil {
		return s, err
	}
	listeners, err := v.Listeners()
	if err != nil {
		return s, err
	}
	s.BrokerListener = listeners.InterBroker
	s.Callable = v.Has("process.roles") && len(listeners.Controller) > 0 && len(s.Quorum.Voters)+len(s.Quorum.Bootstrap) > 0
	return s, nil
}

// Peer is an address to which this node sends Hello, to learn which node listens there.
type Peer struct {
	ID     int32 // the expected node id, or noNodeID if it is unknown
	Addr   string
	Broker bool // Addr is an inter-broker listener, not a controller listener
}

func (p Peer) String() string {
	if p.ID == noNodeID {
		return p.Addr
	}
	return fmt.Sprintf("%d@%s", p.ID, p.Addr)
}

// situation contains the Facts, and derived values that several of the checks in [Decide] need.
type situation struct {
	Facts
	// state is the newest gregor-node.json of all directories. It is never nil.
	state *NodeState
	// own is the configured metadata directory. In ZooKeeper mode it is an empty Directory.
	own  *Directory
	past *Directory // a directory that shows earlier membership in a cluster, or nil

	nodeID        int32 // from the settings or a directory; noNodeID if unknown
	nodeIDFrom    string
	clusterID     string // from the settings or a directory; "" if unknown
	clusterIDFrom string
}

func newSituation(f Facts) *situation {
	s := &situation{Facts: f, state: f.Disks.state(), past: f.Disks.withPast(), nodeID: f.Settings.NodeID, clusterID: f.Settings.ClusterID}
	s.nodeIDFrom, s.clusterIDFrom = "the configuration (node.id)", "the configuration (cluster.id)"
	s.own = f.Disks.first(func(d *Directory) bool { return d.ForMetadata })
	if s.own == nil {
		s.own = &Directory{}
	}
	for _, c := range f.Disks.claims() {
		if s.nodeID == noNodeID {
			s.nodeID, s.nodeIDFrom = c.nodeID, c.file
		}
		if s.clusterID == "" {
			s.clusterID, s.clusterIDFrom = c.clusterID, c.file
		}
	}
	if s.clusterID == "" {
		s.clusterID = f.Joined
	}
	if s.nodeID == noNodeID && f.Settings.Alone {
		s.nodeID = defaultNodeID
		if voters := f.Settings.Quorum.Voters; len(voters) == 1 {
			s.nodeID = voters[0].ID
		}
	}
	return s
}

// heard returns the identity of the node at addr. ok is false if the last Hello failed, or none was
// sent.
func (s *situation) heard(addr string) (who peer.Identity, ok bool) {
	a, tried := s.Answers[addr]
	return a.Identity, tried && a.Err == nil
}

// allTried reports whether a Hello to each peer has completed, with or without an error.
func (s *situation) allTried(peers []Peer) bool {
	return !slices.ContainsFunc(peers, func(p Peer) bool {
		_, tried := s.Answers[p.Addr]
		return !tried
	})
}

// statusOf describes the result of the last Hello to each peer, for a message to the operator.
func (s *situation) statusOf(peers []Peer) string {
	var list []string
	for _, p := range peers {
		a, tried := s.Answers[p.Addr]
		status := "answers"
		switch {
		case !tried:
			status = "no answer yet"
		case a.Err != nil:
			status = neterr.Root(a.Err).Error()
		case s.mismatch(p) != "":
			status = s.mismatch(p)
		case a.ClusterID == "":
			status = "has no cluster id yet"
		case s.clusterID == "":
			status = "cluster " + a.ClusterID
		case !a.HasLog:
			status = "has no metadata log"
		}
		list = append(list, fmt.Sprintf("%s (%s)", p, status))
	}
	return strings.Join(list, ", ")
}

// peersToAsk returns the nodes that this node must ask for their identity, with a Hello request, to
// decide whether it may start.
func (s *situation) peersToAsk() []Peer {
	peers := slices.Concat(s.controllers(), s.formerVoters(), s.unknownBrokers())
	if own, ok := s.ownVoterAddress(); ok {
		peers = append(peers, own)
	}
	if registered, ok := s.registeredAddress(); ok {
		peers = append(peers, registered)
	}
	return peers
}
