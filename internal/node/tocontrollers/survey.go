package tocontrollers

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/base/words"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/metadata"
	"gregor/internal/node/recovery"
	"gregor/internal/node/recovery/rebuild"
	"gregor/internal/storage/log/logfile"
)

// survey holds the cluster state from which a migration between ZooKeeper and KRaft is planned. Its
// stored field is updated whenever the migration writes to ZooKeeper.
type survey struct {
	*Migration
	plan     *Plan
	where    string // "ZooKeeper at ADDRESS", for messages
	stored   zk.Stored
	metadata *rebuild.Copy // the metadata in ZooKeeper
}

// survey reads the directories, and then ZooKeeper. In the opposite order, a running broker could
// appear to have seen newer metadata than ZooKeeper has.
func (m *Migration) survey(ctx context.Context) (*survey, error) {
	for i, n := range m.nodes {
		if err := n.readDirectories(m.o.FS); err != nil {
			return nil, fmt.Errorf("%s: %w", n.file, err)
		}
		for _, other := range m.nodes[:i] {
			if other.id == n.id {
				return nil, fmt.Errorf("%s and %s are both broker %d; name each broker once", other.file, n.file, n.id)
			}
			if other.newFile == n.newFile {
				return nil, fmt.Errorf("%s and %s would both become %s; run the command for each with its own --output-dir",
					other.file, n.file, n.newFile)
			}
		}
	}
	s := &survey{Migration: m, plan: &Plan{}, where: "ZooKeeper at " + m.nodes[0].settings.ZooKeeper().Connect}
	if err := s.readZooKeeper(ctx); err != nil {
		return nil, err
	}
	for _, n := range m.nodes {
		for _, d := range n.dirs {
			if d.ClusterID != s.stored.ClusterID {
				return nil, fmt.Errorf("%s belongs to cluster %s, but %s has cluster %s; correct zookeeper.connect or log.dirs in %s",
					d.Path, d.ClusterID, s.where, s.stored.ClusterID, n.file)
			}
		}
	}
	s.plan.found("%s has cluster %s: %s.", s.where, s.stored.ClusterID, rebuild.ContentOf(s.metadata.Image))
	return s, nil
}

func (s *survey) readZooKeeper(ctx context.Context) (err error) {
	loader := rebuild.NewLoader(s.where, rebuild.Replaced, "")
	if s.stored, err = s.zooKeeper.Read(ctx, loader.Load, loader.Commit); err != nil {
		return fmt.Errorf("%s: %w", s.where, err)
	}
	s.metadata = loader.Copy(s.stored.End, s.stored.Epoch, s.stored.Damage)
	switch {
	case s.stored.Apache:
		return fmt.Errorf("%s has a cluster of Apache Kafka; move it to gregor first, with gregor migrate zookeeper", s.where)
	case loader.Err != nil:
		return fmt.Errorf("%s has records that this version cannot apply (%w); use the version that the brokers run", s.where, loader.Err)
	case len(s.metadata.Damage) > 0:
		return fmt.Errorf("the metadata in %s is damaged (%s); repair it first with gregor recover --config FILE",
			s.where, strings.Join(s.metadata.Damage, "; "))
	case s.metadata.IsEmpty():
		return fmt.Errorf("%s has no cluster; correct zookeeper.connect, with its path, or restore the data of ZooKeeper", s.where)
	}
	return nil
}

// checkNotOlder returns an error if the broker has seen metadata that ZooKeeper lacks.
func (s *survey) checkNotOlder(n *node) error {
	if s.metadata.Covers(n.dirs) {
		return nil
	}
	// The operator may need to run gregor recover in ZooKeeper mode. The command would refuse to
	// run on this node, because the migration has already converted some of the node's directories
	// to KRaft. So advise running it on another broker.
	if dirs := s.metadataDirs(n); len(dirs) > 0 && !n.isWholly(onZooKeeper) {
		return fmt.Errorf(
			"broker %d has seen later metadata than %s has; put the newest data of ZooKeeper back. If a rollback has opened ZooKeeper without that metadata, "+
				"stop all brokers, run gregor recover --config FILE on a broker that has returned, with a copy of %s as --from, and then this command again",
			n.id, s.where, filepath.Join(dirs[0], metalog.TopicDir))
	}
	return fmt.Errorf(
		"broker %d has seen later metadata than %s has; put the newest data of ZooKeeper back, or see gregor recover --config FILE",
		n.id, s.where)
}

// describeMissingDirectory warns if log.dirs lacks a directory that the broker used at its last
// start.
//
// It only warns, because the operator may have removed a broken disk on purpose. An error would
// persist until the broker has started without that disk, which may be impossible in the middle of
// a migration.
func (s *survey) describeMissingDirectory(n *node) {
	if dir := n.missingDirectory(); dir != "" {
		s.plan.found(
			"Broker %d had %s at its last start, but log.dirs in %s lacks it. Unless that disk is lost, add it, and run this command again.",
			n.id, dir, n.file)
	}
}

// describeOldConsumers warns of offsets that only brokers on ZooKeeper can serve.
func (s *survey) describeOldConsumers(ctx context.Context) {
	groups, err := s.zooKeeper.OldConsumerGroups(ctx)
	switch {
	case err != nil: // anybody may change the ACL of that znode, which must not stop the move
		s.plan.found("The offsets of old consumers do not move, and cannot be listed: %v.", err)
	case len(groups) > 0:
		s.plan.found("The offsets that old consumers keep in ZooKeeper do not move. Upgrade the programs of %s if they still run.",
			words.SomeNamed("group", groups, 5))
	}
}

// checkNoOrders returns an error if tools have written changes to ZooKeeper that no controller has
// applied yet, such as the removal of a user. The migration to KRaft controllers would drop these
// changes. A rollback to ZooKeeper would apply them long after they were requested.
func (s *survey) checkNoOrders(ctx context.Context, advice string) error {
	paths, err := s.zooKeeper.WaitingOrders(ctx)
	if err != nil || len(paths) == 0 {
		return err
	}
	return fmt.Errorf("%s has changes that no controller has applied, in %s; %s", s.where, words.SomeNamed("znode", paths, 3), advice)
}

// needAllStopped finds the running brokers, and notes in the plan that they must be stopped first.
// It checks the registrations in ZooKeeper, and also contacts the brokers directly. A broker that
// has lost its ZooKeeper session is not registered, but may still run.
func (s *survey) needAllStopped(ctx context.Context, image *metadata.Image) error {
	answering, err := recovery.RunningBrokers(ctx, s.nodes[0].settings, s.o.Dial, s.stored.ClusterID, image)
	for _, id := range answering {
		s.noteRunning(fmt.Sprint(id))
	}
	for _, id := range s.stored.Running {
		s.noteRunning(id)
	}
	return err
}

// willChange adds n to the brokers whose log directories the migration will change. If another
// process has locked those directories, it also notes that n is still running.
func (s *survey) willChange(n *node) error {
	s.plan.changed = append(s.plan.changed, n)
	for _, d := range n.dirs {
		if s.locks[d.Path] != nil {
			continue
		}
		var locked *vfs.LockedError
		if err := vfs.CheckUnlocked(s.o.FS, logfile.LockPath(d.Path)); errors.As(err, &locked) {
			s.noteRunning(fmt.Sprint(n.id))
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (s *survey) noteRunning(id string) {
	if at, known := slices.BinarySearch(s.plan.Running, id); !known {
		s.plan.Running = slices.Insert(s.plan.Running, at, id)
	}
}

// otherBrokers returns the registered brokers whose properties files are not in Options.Files.
func (s *survey) otherBrokers(image *metadata.Image) (ids []int32) {
	for b := range image.Brokers() {
		if !slices.ContainsFunc(s.nodes, func(n *node) bool { return n.id == b.ID }) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// write returns a function that writes step to ZooKeeper.
func (s *survey) write(step zk.MoveStep) func(context.Context) error {
	return func(ctx context.Context) error { return s.zooKeeper.WriteMove(ctx, &s.stored, step) }
}

// snapshotOf converts a metadata log to a snapshot. It omits the controller registrations, which
// are valid only in the quorum that wrote them.
func snapshotOf(c *rebuild.Copy) journal.Snapshot {
	return journal.Snapshot{
		LastOffset: c.Image.Offset(), Epoch: c.Image.Epoch(), TimestampMs: c.ChangedMs, Values: func(yield func([]byte, error) bool) {
			for r := range c.Image.Records() {
				if _, isController := r.Record.(*metadata.RegisterControllerRecord); !isController && !yield(r.Append(nil), nil) {
					return
				}
			}
		},
	}
}
