package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/base/words"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/metadata"
	"gregor/internal/node/membership"
	"gregor/internal/node/recovery/rebuild"
	"gregor/internal/storage/log/logfile"
)

// aside is a directory that a node has set aside: it is kept on disk, but not served.
type aside struct {
	logfile.SetAside
	dir  string
	copy *rebuild.Copy // the content, if this is a metadata log of this cluster
	err  error         // why the metadata log cannot be read
}

func (a aside) path() string { return filepath.Join(a.dir, a.Name) }

// removal is the state of one call of PrepareRemoval.
type removal struct {
	sources
	current *rebuild.Copy // this node's metadata; nil if it is missing, damaged or stale
	all     []aside
}

// PrepareRemoval plans to delete the old logs that a node no longer uses but has kept on disk ("set
// aside"). It spares those that the cluster may still need. The node may be running. The plan is
// never nil, even after an error. The error wraps ErrNotNeeded if nothing is set aside.
func PrepareRemoval(o Options) (*Plan, error) {
	p := &Plan{}
	if err := o.setDefaults(); err != nil {
		return p, err
	}
	r := &removal{sources: sources{fs: o.FS, nodeID: noNodeID, read: map[string]bool{}}}
	if err := r.readDirectories(o); err != nil {
		return p, err
	}
	if len(r.all) == 0 {
		return p, fmt.Errorf("%w: nothing is set aside in this node's directories", ErrNotNeeded)
	}
	var doomed []aside
	var bytes int64
	for _, a := range r.all {
		found := fmt.Sprintf("%s: %s, %s. Set aside because: %s.", a.path(), contentOf(a), rebuild.Bytes(a.Bytes), a.Reason)
		if why := r.whyNeeded(a); why != "" {
			add(&p.Found, "%s It is KEPT: %s.", found, why)
			continue
		}
		doomed, bytes = append(doomed, a), bytes+a.Bytes
		add(&p.Found, "%s", found)
		add(&p.Steps, "Remove %s.", a.path())
		add(&p.Losses, "%s", r.lossOf(a))
	}
	if len(doomed) == 0 {
		return p, errors.New("all that is set aside may still be needed, so nothing is removed")
	}
	add(&p.Steps, "That frees %s.", rebuild.Bytes(bytes))
	p.execute = func(_ context.Context, w io.Writer) error {
		for _, a := range doomed {
			if err := logfile.RemoveSetAside(o.FS, a.dir, a.Name); errors.Is(err, logfile.ErrNotFound) {
				fmt.Fprintf(w, "%s is gone already, or is served again.\n", a.path())
			} else if err != nil {
				return err
			}
		}
		return nil
	}
	return p, nil
}

func (r *removal) readDirectories(o Options) error {
	for _, dir := range o.Config.Directories() {
		list, err := logfile.ListSetAside(r.fs, dir)
		if err != nil {
			return err
		}
		d, err := r.identify(dir)
		if err != nil {
			return err
		}
		r.own, r.nodeID = append(r.own, d), max(r.nodeID, d.NodeID)
		for _, a := range list {
			entry := aside{SetAside: a, dir: dir}
			if meta, _ := logfile.ReadMetaProperties(r.fs, entry.path()); a.MetadataLog && (meta == nil || meta.ClusterID == d.ClusterID) {
				entry.copy, entry.err = loadMetadataLog(r.fs, entry.path(), rebuild.SetAsideLog, d.ClusterID)
			}
			r.all = append(r.all, entry)
		}
		if file := filepath.Join(dir, membership.MetadataCopyFile); o.Config.OnZooKeeper() && vfs.Exists(r.fs, file) {
			r.readSnapshot(file, d)
		}
	}
	// Read the metadata log after the gregor-node.json files, which record the newest metadata
	// offset. The node may be running. In the opposite order, the files could be ahead of the log
	// as it was read, and the log would seem to have lost records.
	if !o.Config.OnZooKeeper() {
		c, err := loadMetadataLog(r.fs, filepath.Join(o.Config.MetadataDir(), metalog.TopicDir), rebuild.Replaced, "")
		if err == nil && c.Covers(r.own) {
			r.Copies = append(r.Copies, c)
		}
	}
	for _, c := range r.Copies {
		if !c.IsEmpty() && len(c.Damage) == 0 && (r.current == nil || c.Image.Offset() > r.current.Image.Offset()) {
			r.current = c
		}
	}
	return nil
}

func contentOf(a aside) string {
	switch {
	case a.MetadataLog && a.copy != nil:
		return fmt.Sprintf("metadata up to offset %d with %s", a.copy.Image.Offset(), words.Count(a.copy.Image.NumTopics(), "topic"))
	case a.MetadataLog:
		return "metadata"
	case a.Unreadable:
		return fmt.Sprintf("%s-%d, damaged records", a.Topic, a.Partition)
	case a.EndOffset <= a.StartOffset:
		return fmt.Sprintf("%s-%d, no records", a.Topic, a.Partition)
	}
	return fmt.Sprintf("%s-%d, offsets %d to %d", a.Topic, a.Partition, a.StartOffset, a.EndOffset-1)
}

// whyNeeded checks an old log directory that the node no longer serves. It returns the reason why
// the directory must be kept, or "" if it may be deleted.
func (r *removal) whyNeeded(a aside) string {
	const giveUp = "; to give it up, delete the directory by hand"
	const byHand = "to serve it again, see --with-stray-logs of gregor recover" + giveUp
	switch {
	case !a.ComesBack && !a.MetadataLog:
		return ""
	case a.LostID != "":
		return a.LostID + giveUp
	case r.current == nil:
		return "this node has no current metadata, so it may be the only copy; start the node, and wait until it serves"
	case r.current.Image.Trashed(a.TopicID) != nil:
		return "its topic is in the trash; to give it up, use gregor trash empty"
	case a.err != nil:
		return fmt.Sprintf("it cannot be read, so it may have topics that the cluster lacks (%v)", a.err) + giveUp
	case a.MetadataLog:
		if a.copy == nil {
			return ""
		}
		if now, then := r.current.Image, a.copy.Image; then.Offset() > now.Offset() && then.Epoch() >= now.Epoch() {
			return "it has later metadata than this node's own" + giveUp
		}
		if i := slices.IndexFunc(r.all, func(stray aside) bool { return stray.ComesBack && r.isForgotten(a, stray.TopicID) }); i >= 0 {
			return "it has topic " + r.all[i].Topic + ", which the cluster lacks and has not deleted; " + byHand
		}
		return ""
	}
	if slices.ContainsFunc(r.all, func(old aside) bool { return r.isForgotten(old, a.TopicID) }) {
		return "older metadata has this topic, and the cluster lacks it and has not deleted it; " + byHand
	}
	t := r.current.Image.TopicByID(a.TopicID)
	unseen := "a recovery may not have seen it, so it may have records that no other broker has; " + byHand
	hasRecords := a.EndOffset > a.StartOffset
	switch {
	case t == nil && hasRecords && rebuild.IsRecovered(r.current.Image) && !slices.Contains(r.current.Deleted, a.TopicID):
		return unseen
	case t == nil:
		return ""
	case int(a.Partition) >= len(t.Partitions):
		return "its topic exists without this partition, so it may be the only copy; " + byHand
	case t.Partitions[a.Partition].IsReplica(r.nodeID):
		return "the metadata places this partition on this broker, so the log comes back"
	case t.Partitions[a.Partition].Leader == metadata.NoLeader:
		return "its partition has no leader, so it may be the only copy"
	case hasRecords && r.isFromBeforeRecovery(a, t.Partitions[a.Partition]):
		return unseen
	}
	return ""
}

// isFromBeforeRecovery reports whether a stray log was last written before `gregor recover` rebuilt
// the metadata. A recovery raises leader epochs by a large step, so the log's last epoch is then
// far below the partition's.
//
// The stray log may then hold the only copy of some records, because a recovery can drop a replica
// without copying its data elsewhere.
func (r *removal) isFromBeforeRecovery(a aside, p *metadata.Partition) bool {
	in, err := logfile.Inspect(r.fs, a.path())
	return err != nil || rebuild.IsRecovered(r.current.Image) && int64(in.LatestEpoch)+metalog.RecoveryEpochGap <= int64(p.LeaderEpoch)
}

// isForgotten reports whether a topic has vanished from the metadata without being deleted. That is
// the case if the given old metadata log has the topic, but the current metadata lists it neither
// as existing nor as deleted.
func (r *removal) isForgotten(old aside, id metadata.UUID) bool {
	return old.copy != nil && old.copy.Image.TopicByID(id) != nil &&
		r.current.Image.TopicByID(id) == nil && !slices.Contains(r.current.Deleted, id)
}

func (r *removal) lossOf(a aside) string {
	switch {
	case a.MetadataLog:
		return fmt.Sprintf("The old %s. The cluster cannot go back to it.", contentOf(a))
	case !a.ComesBack:
		return fmt.Sprintf("%s. The partition has gone on without these records, so this may be their only copy.", contentOf(a))
	case slices.Contains(r.current.Deleted, a.TopicID):
		return fmt.Sprintf("%s. Its topic was deleted.", contentOf(a))
	case r.current.Image.TopicByID(a.TopicID) != nil:
		return fmt.Sprintf("%s. Other brokers serve this partition now.", contentOf(a))
	}
	return fmt.Sprintf("%s. The cluster does not know this topic. If nobody has deleted it, THIS MAY BE ITS ONLY COPY.", contentOf(a))
}
