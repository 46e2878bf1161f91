package recovery

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/base/words"
	"gregor/internal/controller"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/metadata"
	"gregor/internal/node/membership"
	"gregor/internal/node/recovery/rebuild"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logfile"
)

// prepareQuorum plans how to rebuild the metadata log, with this controller as the only voter.
func (r *recovery) prepareQuorum(ctx context.Context) error {
	dir := filepath.Clean(r.Config.MetadataDir())
	logDir := filepath.Join(dir, metalog.TopicDir)
	if err := r.chooseCluster(); err != nil {
		return err
	}
	first, err := r.firstRecords(dir)
	if err != nil {
		return err
	}
	result, err := r.rebuild(first)
	if err != nil {
		return err
	}
	self, isFormatted := r.ownVoter(dir)
	former := r.formerVoters(result.Chosen)
	best := metadata.NewImage(r.clusterID)
	if result.Chosen != nil {
		best = result.Chosen.Image
	}
	if err := r.checkPeers(ctx, r.controllers(former), best); err != nil {
		return err
	}
	if !result.Differs && isFormatted && len(r.foreign) == 0 && r.isOnlyVoter(self, former) {
		return notNeeded("this node is the only voter, and "+logDir, result)
	}
	rebuilt := metalog.Rebuilt{Snapshot: r.snapshotOf(result.Image), Voter: self, Former: former, Reason: asideReason}
	r.describeQuorum(dir, rebuilt, isFormatted, result)
	r.plan.execute = func(context.Context, io.Writer) error {
		return r.locked(dir, func() error { return r.writeQuorum(dir, rebuilt, isFormatted) })
	}
	return nil
}

// firstRecords returns the initial records that kafka-storage format has left for a new cluster, or
// else the defaults.
func (r *recovery) firstRecords(dir string) ([]metadata.Versioned, error) {
	values, err := metalog.FirstRecords(r.FS, dir)
	if err != nil || len(values) == 0 {
		// Ignore the error. If the metadata log is damaged, that is reported when the recovery
		// reads the whole log.
		return controller.BootstrapRecords(), nil
	}
	return controller.BootstrapFrom(values)
}

// ownVoter describes this node as a voter. isFormatted is true if the metadata directory already
// has the right meta.properties.
func (r *recovery) ownVoter(dir string) (self journal.Voter, isFormatted bool) {
	self = journal.Voter{ID: r.nodeID, DirectoryID: ident.NewUUID()}
	for _, d := range r.own {
		if d.Path == dir && !d.ID.IsZero() && !slices.Contains(r.foreign, d) {
			self.DirectoryID = d.ID
			meta, _ := logfile.ReadMetaProperties(r.FS, dir) // readOwn has reported any error.
			isFormatted = meta != nil && meta.DirectoryID == d.ID && meta.ClusterID == r.clusterID
		}
	}
	if i := slices.IndexFunc(r.configuredVoters(), func(v journal.Voter) bool { return v.ID == r.nodeID }); i >= 0 {
		self.Endpoints = r.configuredVoters()[i].Endpoints
	}
	if ls, err := r.Config.Listeners(); err == nil { // the settings were checked when they were parsed
		for _, l := range ls.AdvertisedController {
			if !slices.ContainsFunc(self.Endpoints, func(e journal.Endpoint) bool { return e.Name == l.Name }) {
				self.Endpoints = append(self.Endpoints, journal.Endpoint{
					Name: l.Name, Host: cmp.Or(l.Host, "localhost"), Port: uint16(l.Port),
				})
			}
		}
	}
	return self, isFormatted
}

func (r *recovery) configuredVoters() (voters []journal.Voter) {
	q, _ := r.Config.Quorum() // the settings were checked when they were parsed
	for _, v := range q.Voters {
		voters = append(voters, journal.Voter{
			ID:        v.ID,
			Endpoints: []journal.Endpoint{{Name: r.Config.ControllerListener().Name, Host: v.Host, Port: uint16(v.Port)}},
		})
	}
	return voters
}

// formerVoters returns the other voters of the last quorum. It takes them from the metadata log
// that the recovery has chosen. If that log lists no voters, it uses the newest gregor-node.json.
// Addresses in the settings take precedence, because the operator can correct them.
func (r *recovery) formerVoters(chosen *rebuild.Copy) []journal.Voter {
	var known []journal.Voter
	if chosen != nil && namesVoters(chosen) {
		known = slices.Concat(chosen.FormerVoters, chosen.Voters)
	} else if len(r.Directories) > 0 {
		known = slices.MaxFunc(r.Directories, func(a, b *rebuild.Directory) int {
			return cmp.Or(cmp.Compare(a.Seen.Epoch, b.Seen.Epoch), cmp.Compare(a.Seen.Offset, b.Seen.Offset))
		}).Voters
	}
	byID := map[int32]journal.Voter{}
	for _, v := range slices.Concat(known, r.configuredVoters()) {
		endpoints := slices.Clone(v.Endpoints)
		for i := range endpoints {
			endpoints[i].Name = cmp.Or(endpoints[i].Name, r.Config.ControllerListener().Name)
		}
		if v.ID != r.nodeID && len(endpoints) > 0 {
			byID[v.ID] = journal.Voter{ID: v.ID, Endpoints: endpoints}
		}
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b journal.Voter) int { return cmp.Compare(a.ID, b.ID) })
}

// namesVoters reports whether the voters are in the log itself (kraft.version 1).
func namesVoters(c *rebuild.Copy) bool {
	return slices.ContainsFunc(c.Voters, func(v journal.Voter) bool {
		return len(v.Endpoints) > 0 || v.DirectoryID != journal.DirectoryID{}
	})
}

// isOnlyVoter reports whether this node can lead with its own log and no other vote.
func (r *recovery) isOnlyVoter(self journal.Voter, former []journal.Voter) bool {
	own := r.replaced()
	isOther := func(v journal.Voter) bool {
		return v.ID != self.ID || v.DirectoryID != self.DirectoryID && v.DirectoryID != journal.DirectoryID{}
	}
	if own == nil || slices.ContainsFunc(own.Voters, isOther) {
		return false
	}
	return namesVoters(own) || len(former) == 0 && len(own.Voters) > 0
}

// controllers returns the addresses at which a controller of this cluster may run.
func (r *recovery) controllers(former []journal.Voter) (all []*question) {
	ask := func(id int32, addr string) {
		if !slices.ContainsFunc(all, func(q *question) bool { return q.addr == addr }) {
			all = append(all, &question{id: id, addr: addr})
		}
	}
	voters := slices.Concat(r.configuredVoters(), former)
	for _, c := range r.Copies {
		if c.Kind != rebuild.SetAsideLog {
			voters = append(voters, c.Voters...)
		}
	}
	for _, v := range voters {
		for _, e := range v.Endpoints {
			if e.Name == r.Config.ControllerListener().Name {
				ask(v.ID, e.Addr())
			}
		}
	}
	q, _ := r.Config.Quorum()
	for _, addr := range q.Bootstrap {
		ask(noNodeID, addr)
	}
	return all
}

func (r *recovery) describeQuorum(dir string, rebuilt metalog.Rebuilt, isFormatted bool, result *rebuild.Result) {
	p, logDir := r.plan, filepath.Join(dir, metalog.TopicDir)
	for _, d := range r.foreign {
		add(&p.Steps, "Take %s out of cluster %s. Its metadata log, if it has one, is set aside there.", d.Path, d.ClusterID)
	}
	if r.replaced() != nil {
		add(&p.Steps, "Set a copy of the old metadata log aside in %s.", dir)
	}
	add(&p.Steps, "Write the new metadata to %s, with node %d as the only voter.", logDir, r.nodeID)
	if !isFormatted {
		add(&p.Steps, "Write %s for node %d of cluster %s.", logfile.MetaPropertiesPath(dir), r.nodeID, r.clusterID)
	}
	for _, d := range r.own {
		if d.Path != dir && !slices.Contains(r.foreign, d) && vfs.Exists(r.FS, filepath.Join(d.Path, metalog.TopicDir)) {
			add(&p.Next, "Set metadata.log.dir=%s in %s, because %s has a metadata log too.", dir, r.ConfigFile, d.Path)
		}
	}
	for _, c := range r.Copies {
		if c.Kind == rebuild.OtherLog && !c.IsCommitted && len(c.Voters) == 1 &&
			c.Voters[0].ID != r.nodeID && r.isLogOf(c, c.Voters[0].ID) {
			add(&p.Losses,
				"WARNING: node %d is the only voter of %s, so it would lead beside this node. Move that directory out of its log directories before it starts again.",
				c.Voters[0].ID, c.Path)
		}
	}
	add(&p.Next, "Start this node first: %s", r.startCommand())
	add(&p.Next, "Start or restart the other nodes, with their files and directories as they are. Do not run this recovery on any of them.")
	var ids, unseen []int32
	for _, v := range rebuilt.Former {
		ids = append(ids, v.ID)
		if !slices.Contains(r.Empty, v.ID) &&
			!slices.ContainsFunc(r.Directories, func(d *rebuild.Directory) bool { return d.NodeID == v.ID }) {
			unseen = append(unseen, v.ID)
		}
	}
	if len(ids) > 0 {
		add(&p.Steps, "Let this node add %s to the quorum again, each when it runs and has caught up.", words.Named("voter", ids))
		add(&p.Next, "Check that the voters are back: gregor metadata-quorum --bootstrap-server HOST:PORT describe --status")
	}
	if len(unseen) > 0 {
		add(&p.Losses,
			"Not seen: %s. Changes of the metadata that only they have are lost. If their disks exist, start them instead of recovering, or add their directories with --from. "+
				"If one of them runs where this machine cannot reach it, stop it, or the cluster may have two leaders.",
			words.Named("voter", unseen))
	}
	if result.Chosen != nil && !namesVoters(result.Chosen) && len(ids) > 0 {
		add(&p.Steps,
			"From now on the voters are stored in the metadata log (kraft.version 1). controller.quorum.voters may stay in the files.")
	}
	r.addLastSteps()
}

// isLogOf reports whether c was found in a directory of the given node.
func (r *recovery) isLogOf(c *rebuild.Copy, nodeID int32) bool {
	return slices.ContainsFunc(r.Directories, func(d *rebuild.Directory) bool { return d.ID == c.Directory && d.NodeID == nodeID })
}

// writeQuorum replaces the metadata log in dir.
func (r *recovery) writeQuorum(dir string, rebuilt metalog.Rebuilt, isFormatted bool) error {
	if err := r.leaveOtherCluster(); err != nil {
		return err
	}
	if err := metalog.Rebuild(r.FS, dir, rebuilt); err != nil {
		return err
	}
	if isFormatted {
		return nil
	}
	// Write meta.properties last. If it came first, a crash could leave a formatted directory
	// without a log, and the node could create an empty cluster there.
	//
	// A crash just before this write is harmless. Without meta.properties, the node lacks the
	// directory id under which the new log lists it as a voter, so it cannot lead. The recovery can
	// be run again from the new log.
	return logfile.FormatAs(r.FS, dir, r.clusterID, r.nodeID, rebuilt.Voter.DirectoryID)
}

// leaveOtherCluster resets this node's directories that belong to a cluster other than the one
// being recovered.
//
// The other cluster has no topics, but its metadata log may contain users and ACLs. So that log is
// renamed instead of deleted. A meta.properties inside the renamed log records which cluster it
// came from.
func (r *recovery) leaveOtherCluster() error {
	for _, d := range r.foreign {
		if logDir := filepath.Join(d.Path, metalog.TopicDir); vfs.Exists(r.FS, logDir) {
			if err := logfile.FormatAs(r.FS, logDir, d.ClusterID, d.NodeID, d.ID); err != nil {
				return err
			}
			if err := logfile.WriteSetAsideReason(r.FS, logDir, asideReason); err != nil {
				return err
			}
			if err := r.FS.Rename(logDir, asidePath(d.Path)); err != nil {
				return err
			}
		}
		// Remove the other cluster's files. They include the clean shutdown marker, which holds a
		// broker epoch of that cluster. meta.properties goes last, and the syncs enforce that order
		// on disk. So after a crash, it still shows which cluster any remaining files belong to.
		for _, name := range []string{membership.MetadataCopyFile, ".kafka_cleanshutdown", membership.NodeStateFile, "meta.properties"} {
			if err := r.FS.SyncDir(d.Path); err != nil {
				return err
			}
			if err := r.FS.Remove(filepath.Join(d.Path, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		if err := r.FS.SyncDir(d.Path); err != nil {
			return err
		}
	}
	return nil
}
