package membership

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
)

// Facts are all that a node knows during its start.
type Facts struct {
	Settings Settings
	Disks    Disks
	Process  [16]byte // by which this process knows its own answers
	NowMs    int64    // the wall clock

	Answers  map[string]Answer // by address; an address that is missing has not been tried yet
	Callers  []Caller
	Listened bool // the controller listeners have been open for listenForCallers

	ZooKeeper *zk.Cluster // what the path in zookeeper.connect holds; nil until it was read

	// Joined is the cluster id with which the node has opened its metadata log; "" until then. The cases that had to be decided
	// before that no longer apply.
	Joined string
	// Changed is a log directory that is no longer the one that Disks describes; "" if there is none.
	Changed string
	// HadLeader says that a leader of that cluster has told this node its high watermark.
	HadLeader bool
	// Metadata is nil until a leader has told its high watermark and the node has applied all up to it.
	Metadata *metadata.Image
	// OtherHistory says that the log of Metadata has another batch in the place of the one that the directories have seen.
	OtherHistory bool
	// MetadataCopy is the newest MetadataCopyFile. It is read only if ZooKeeper is older than what the directories have seen.
	MetadataCopy *metadata.Image
}

// Answer is the result of the last Hello to an address.
type Answer struct {
	peer.Identity
	Err error
}

// Caller is a node that has called this node's controller listeners before it knew its cluster. It has a cluster id. Unless it has
// one of the flags, it only wants to read the metadata log, and may never have had a controller.
type Caller struct {
	NodeID    int32
	ClusterID string // "" if its request did not say
	Voter     bool   // it counts this node as a voter of its quorum
	HasPast   bool   // it has seen metadata of its cluster
	New       bool   // it says that it has seen none; that only takes back HasPast, and is not among Facts.Callers
}

// Settings are the properties that decide a start.
type Settings struct {
	ClusterID string // "" if it is not set
	NodeID    int32  // noNodeID if it is not set
	Roles     config.Roles
	Quorum    config.Quorum
	// Alone says that the settings name no other voter. The metadata log may know better.
	Alone bool
	// Callable says that the settings are those of a cluster whose other nodes would call this one.
	Callable bool
	// MetadataDirSet says that metadata.log.dir is set, and does not follow from the order of log.dirs.
	MetadataDirSet bool
	ZooKeeper      *config.ZooKeeper // nil with controllers

	ControllerListener string // the name by which voters are called
	BrokerListener     string // the name by which brokers call each other
	BrokerAddr         string // the advertised address of that listener; "" until it is open
}

// SettingsOf returns the settings of a start.
func SettingsOf(v *config.Values) (Settings, error) {
	s := Settings{ClusterID: v.String("cluster.id"), NodeID: noNodeID, Roles: v.Roles(), Alone: v.IsAlone(), MetadataDirSet: v.String("metadata.log.dir") != ""}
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

// Peer is an address that a node asks who answers there.
type Peer struct {
	ID     int32 // who should answer; noNodeID if the settings do not say
	Addr   string
	Broker bool // it is a listener between brokers, and not one of a controller
}

func (p Peer) String() string {
	if p.ID == noNodeID {
		return p.Addr
	}
	return fmt.Sprintf("%d@%s", p.ID, p.Addr)
}

// situation is the facts, and what several cases derive from them.
type situation struct {
	Facts
	memory *Memory    // the newest one; never nil
	own    *Directory // where the settings put the metadata log; an empty one on ZooKeeper
	past   *Directory // shows that the node has been part of a cluster; nil if none does

	nodeID        int32 // noNodeID if neither the settings nor a directory has one
	nodeIDFrom    string
	clusterID     string // "" if neither the settings nor a directory has one
	clusterIDFrom string
}

func newSituation(f Facts) *situation {
	s := &situation{Facts: f, memory: f.Disks.memory(), past: f.Disks.withPast(), nodeID: f.Settings.NodeID, clusterID: f.Settings.ClusterID}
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

// heard returns the answer of an address, if there is one.
func (s *situation) heard(addr string) (who peer.Identity, ok bool) {
	a, tried := s.Answers[addr]
	return a.Identity, tried && a.Err == nil
}

// allTried reports whether each peer has answered or failed to.
func (s *situation) allTried(peers []Peer) bool {
	return !slices.ContainsFunc(peers, func(p Peer) bool {
		_, tried := s.Answers[p.Addr]
		return !tried
	})
}

// statusOf says of each peer what is known about it.
func (s *situation) statusOf(peers []Peer) string {
	var list []string
	for _, p := range peers {
		a, tried := s.Answers[p.Addr]
		status := "answers"
		switch {
		case !tried:
			status = "no answer yet"
		case a.Err != nil:
			status = rootOf(a.Err).Error()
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

// peersToAsk returns the addresses whose answers some case looks at.
func (s *situation) peersToAsk() []Peer {
	peers := append(s.controllers(), s.formerVoters()...)
	if own, ok := s.ownVoterAddress(); ok {
		peers = append(peers, own)
	}
	if registered, ok := s.registeredAddress(); ok {
		peers = append(peers, registered)
	}
	return peers
}

// rootOf returns the innermost error, usually that of the operating system.
func rootOf(err error) error {
	for {
		inner := errors.Unwrap(err)
		if joined, ok := err.(interface{ Unwrap() []error }); ok && len(joined.Unwrap()) > 0 {
			inner = joined.Unwrap()[len(joined.Unwrap())-1]
		}
		if inner == nil {
			return err
		}
		err = inner
	}
}
