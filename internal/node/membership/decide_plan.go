package membership

import (
	"slices"

	"gregor/internal/controller/journal"
)

// Plan is how a node that serves takes its next steps.
type Plan struct {
	ClusterID string // "": this node creates one
	NodeID    int32  // noNodeID: ZooKeeper generates one

	// Alone says that no other node votes, so this one leads the metadata log at once.
	Alone bool
	// Standalone says that the node formats its metadata directory as the first voter of a dynamic quorum.
	Standalone bool
	// Joining and NeverVoted say how a voter with an empty log takes part, see raft.Options.
	Joining, NeverVoted bool
	// OldVoters are the static voters before controller.quorum.voters was changed; nil if it was not.
	OldVoters []int32
	// Newcomers are the voters that the change has added, as far as they need not join. See newcomers.
	Newcomers []int32

	// DirectoryIDs has the old id of each directory whose meta.properties is missing, by path.
	DirectoryIDs map[string][16]byte
	// Unclean says that the last stop does not count as clean, whatever the markers say: the broker may have fewer records.
	Unclean bool
	// DirMissing says that a log directory of the last registration is empty, unreadable or gone.
	DirMissing bool
	// ForgetHistory says that the node goes on with metadata that is older than what it has seen.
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

// directoryIDs finds the ids of the directories that have lost their meta.properties. With a new id a voter would be another voter,
// and the replicas in the directory would count as lost.
func (s *situation) directoryIDs() map[string][16]byte {
	ids := map[string][16]byte{}
	var unknown []string
	for _, d := range s.Disks {
		if d.Meta != nil || d.Err != nil || d.isEmpty() {
			continue
		}
		known := slices.IndexFunc(s.memory.Directories, func(k KnownDirectory) bool { return k.Path == d.Path && s.Disks.withID(k.ID) == nil })
		voter := slices.IndexFunc(d.MetadataLog.Voters, func(v journal.Voter) bool { return v.ID == s.nodeID })
		switch {
		case !d.id().IsZero():
			ids[d.Path] = d.id()
		case known >= 0:
			ids[d.Path] = s.memory.Directories[known].ID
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

// withID returns the directory with an id, or nil.
func (disks Disks) withID(id ID) *Directory {
	return disks.first(func(d *Directory) bool { return d.id() == id })
}
