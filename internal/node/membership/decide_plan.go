package membership

import (
	"slices"

	"gregor/internal/controller/journal"
)

// Plan describes how a node proceeds with its startup, after the checks have allowed it to start.
type Plan struct {
	ClusterID string // "" if this node must generate the cluster id
	NodeID    int32  // noNodeID if ZooKeeper must generate the node id

	// Alone is true if no other node votes, so that this node leads the metadata log at once.
	Alone bool
	// Standalone is true if the node must format its metadata directory as the first voter of a
	// dynamic quorum.
	Standalone bool
	// Joining and NeverVoted say why a voter's log is empty:
	//   - Joining: the voter may have lost its log, so it must catch up before it votes.
	//   - NeverVoted: the voter is known to be new, so it may vote at once.
	Joining, NeverVoted bool
	// OldVoters are the previous static voters if controller.quorum.voters has changed, and nil
	// otherwise.
	OldVoters []int32
	// Newcomers are voters that were just added to controller.quorum.voters. They may vote although
	// their logs are empty. The field is set only if no leader can be elected without them.
	Newcomers []int32

	// DirectoryIDs maps the path of each directory that has lost its meta.properties to its
	// previous id.
	DirectoryIDs map[string][16]byte
	// Unclean is true if the broker may have lost records. Its last shutdown then counts as
	// unclean, even if there is a clean shutdown marker.
	Unclean bool
	// DirMissing is true if a log directory that the broker last registered with the controller is
	// now empty, unreadable or gone.
	DirMissing bool
	// ForgetHistory is true if the node accepts older metadata than it has seen before, and so must
	// reset [NodeState.Seen].
	ForgetHistory bool
}

func (s *situation) plan() Plan {
	p := Plan{
		ClusterID:    s.agreedClusterID(),
		NodeID:       s.nodeID,
		Alone:        s.Settings.Alone && s.onlyVoter(),
		Standalone:   s.bootstrapsFromItself() && s.own.Meta == nil && !s.own.MetadataLog.Used,
		Newcomers:    s.newcomers(),
		DirectoryIDs: s.directoryIDs(),
	}
	if s.votersChanged() {
		p.OldVoters = s.oldVoters()
	}
	if s.emptyVoter() {
		p.NeverVoted = s.past == nil && slices.Contains(p.Newcomers, s.nodeID)
		p.Joining = !p.NeverVoted && s.mustJoin()
	}
	if s.Metadata != nil {
		p.ForgetHistory = s.Settings.ZooKeeper != nil && s.whyOlder() != ""
		p.Unclean = p.ForgetHistory || len(s.olderCopies()) > 0
		p.DirMissing = len(s.missingDirectories()) > 0
	}
	return p
}

// directoryIDs recovers the ids of the directories that have lost their meta.properties. With a new
// directory id, the quorum would not recognize a voter, and the replicas in the directory would
// count as lost.
func (s *situation) directoryIDs() map[string][16]byte {
	ids := map[string][16]byte{}
	var unknown []string
	for _, d := range s.Disks {
		if d.Meta != nil || d.Err != nil || d.isEmpty() {
			continue
		}
		known := slices.IndexFunc(s.state.Directories, func(k KnownDirectory) bool {
			return k.Path == d.Path && s.Disks.withID(k.ID) == nil
		})
		voter := slices.IndexFunc(d.MetadataLog.Voters, func(v journal.Voter) bool { return v.ID == s.nodeID })
		switch {
		case !d.id().IsZero():
			ids[d.Path] = d.id()
		case known >= 0:
			ids[d.Path] = s.state.Directories[known].ID
		case voter >= 0 && d.hasMetadata() && !d.MetadataLog.Observer:
			ids[d.Path] = d.MetadataLog.Voters[voter].DirectoryID
		default:
			unknown = append(unknown, d.Path)
		}
	}
	if absent := s.absentRegisteredIDs(); len(unknown) == 1 && len(absent) == 1 && len(ids) == 0 {
		ids[unknown[0]] = absent[0]
	}
	return ids
}

// withID returns the directory with the given id, or nil.
func (disks Disks) withID(id ID) *Directory {
	return disks.first(func(d *Directory) bool { return d.id() == id })
}
