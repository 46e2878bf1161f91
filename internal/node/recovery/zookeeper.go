package recovery

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/base/words"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/node/controlplane"
	"gregor/internal/node/recovery/rebuild"
	"gregor/internal/storage/log/logfile"
)

// maxGeneratedIDs limits how far a recovery raises ZooKeeper's counter of generated broker ids. A
// higher id is assumed to have been set by hand.
const maxGeneratedIDs = 10_000

// prepareZooKeeper plans a new metadata log in ZooKeeper.
func (r *recovery) prepareZooKeeper(ctx context.Context) error {
	where := "ZooKeeper at " + r.Config.ZooKeeper().Connect
	stored, old, err := r.readZooKeeper(ctx, where)
	if err != nil {
		return err
	}
	switch move := stored.Move; {
	case move == nil:
	// The metadata is being rolled back from the controllers to ZooKeeper. Allow the recovery
	// anyway, because that rollback may be waiting for controllers that are gone for good.
	case move.Returning:
		old.Damage = append(old.Damage, "the rollback from the controllers has not ended, so their last changes may be missing")
	default:
		return fmt.Errorf("%s: %w", where, move.Err())
	}
	if r.prepareOlderCopy(old) {
		return nil
	}
	if len(stored.Running) > 0 {
		return fmt.Errorf(
			"%w: %s has the registration of %s. Stop all brokers first. After a kill, or a restore of ZooKeeper, registrations stay for zookeeper.session.timeout.ms",
			ErrRunning, where, words.Named("broker", stored.Running))
	}
	isOurs := func(d *rebuild.Directory) bool { return d.ClusterID == stored.ClusterID && !d.Seen.IsZero() }
	if stored.Apache && !slices.ContainsFunc(r.Directories, isOurs) {
		return fmt.Errorf(
			"%s has a cluster of Apache Kafka, or one that is being migrated; correct zookeeper.connect, or see gregor migrate zookeeper",
			where)
	}
	r.Copies = append(r.Copies, old)
	if err := r.chooseCluster(); err != nil {
		return err
	}
	result, err := r.rebuild(controlplane.BootstrapOnZooKeeper())
	if err != nil {
		return err
	}
	if result.Chosen != nil {
		if err := r.checkBrokers(ctx, result.Chosen.Image); err != nil {
			return err
		}
	}
	if !result.Differs && stored.ClusterID == r.clusterID && len(r.foreign) == 0 {
		return notNeeded(where, result)
	}
	dir := r.Config.LogDirs()[0]
	if len(r.own) > 0 {
		dir = r.own[0].Path
	}
	r.describeZooKeeper(where, dir, old)
	rebuilt := zk.Rebuilt{ClusterID: r.clusterID, Snapshot: r.snapshotOf(result.Image), GeneratedIDs: r.generatedIDs(result)}
	r.plan.execute = func(ctx context.Context, _ io.Writer) error {
		return r.locked(dir, func() error { return r.writeZooKeeper(ctx, dir, stored, old, rebuilt) })
	}
	return nil
}

func (r *recovery) connect(ctx context.Context) (*zk.Rebuilder, error) {
	o, err := controlplane.ZooKeeperOptions(r.Config, r.Dial)
	if err != nil {
		return nil, err
	}
	return zk.OpenRebuilder(ctx, o)
}

func (r *recovery) readZooKeeper(ctx context.Context, where string) (zk.Stored, *rebuild.Copy, error) {
	z, err := r.connect(ctx)
	if err != nil {
		return zk.Stored{}, nil, err
	}
	defer z.Close()
	loader := rebuild.NewLoader(where, rebuild.Replaced, "")
	stored, err := z.Read(ctx, loader.Load, loader.Commit)
	if err != nil {
		return stored, nil, fmt.Errorf("%s: %w", where, err)
	}
	if loader.Err != nil {
		return stored, nil, errNotUnderstood(where, loader.Err)
	}
	c := loader.Copy(stored.End, stored.Epoch, stored.Damage)
	c.ClusterID = stored.ClusterID
	return stored, c, nil
}

// generatedIDs returns a lower bound for the number of broker ids that ZooKeeper has generated.
func (r *recovery) generatedIDs(result *rebuild.Result) (count int32) {
	ids := slices.Clone(result.Unseen)
	for _, d := range r.Directories {
		ids = append(ids, d.NodeID)
	}
	for _, id := range ids {
		if n := id - r.Config.ZooKeeper().ReservedMaxID; n <= maxGeneratedIDs {
			count = max(count, n)
		}
	}
	return count
}

func (r *recovery) describeZooKeeper(where, dir string, old *rebuild.Copy) {
	p := r.plan
	for _, d := range r.foreign {
		add(&p.Steps, "Take %s out of cluster %s.", d.Path, d.ClusterID)
	}
	if !old.IsEmpty() {
		add(&p.Steps, "Set a copy of the old metadata aside in %s.", dir)
	}
	add(&p.Steps, "Write the new metadata and the cluster id %s to %s.", r.clusterID, where)
	if old.ClusterID == "" {
		add(&p.Losses,
			"%s has no cluster. If zookeeper.connect is simply wrong, correct it instead of recovering, or there will be two clusters with one id.",
			where)
	}
	add(&p.Next, "Start all brokers, with their files and directories as they are. Do not run this recovery on any of them.")
	r.addLastSteps()
}

func (r *recovery) writeZooKeeper(ctx context.Context, dir string, stored zk.Stored, old *rebuild.Copy, rebuilt zk.Rebuilt) error {
	z, err := r.connect(ctx)
	if err != nil {
		return err
	}
	defer z.Close()
	// Save the old metadata durably before replacing it. If this recovery turns out to be wrong,
	// the operator can run another one from the saved metadata.
	if !old.IsEmpty() {
		if err := r.saveAside(dir, old); err != nil {
			return fmt.Errorf("cannot set the old metadata aside: %w. ZooKeeper is unchanged", err)
		}
	}
	if err := r.leaveOtherCluster(); err != nil {
		return err
	}
	return z.Replace(ctx, stored, rebuilt)
}

// saveAside saves the metadata c as a backup below dir, in the form of a metadata log with one
// snapshot. Until the backup is complete, its directory has the suffix -delete, which recoveries
// ignore. So a backup that a crash has left incomplete is never used.
func (r *recovery) saveAside(dir string, c *rebuild.Copy) error {
	aside := asidePath(dir)
	part := strings.TrimSuffix(aside, "-stray") + "-delete"
	if err := vfs.MakeDir(r.FS, part); err != nil {
		return err
	}
	at := journal.Mark{Offset: c.Image.Offset(), Epoch: c.Image.Epoch(), TimestampMs: c.ChangedMs}
	file := filepath.Join(part, metalog.SnapshotName(journal.SnapshotID{End: at.Offset + 1, Epoch: at.Epoch}))
	if err := metalog.WriteSnapshotFile(r.FS, file, rebuild.SnapshotOf(at, rebuild.Records(c.Image))); err != nil {
		return err
	}
	if c.ClusterID != "" {
		if err := logfile.Format(r.FS, part, c.ClusterID, max(r.nodeID, 0)); err != nil {
			return err
		}
	}
	if err := r.FS.Rename(part, aside); err != nil {
		return err
	}
	if err := r.FS.SyncDir(dir); err != nil {
		return err
	}
	return logfile.WriteSetAsideReason(r.FS, aside, asideReason)
}
