package tocontrollers

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/base/userfile"
	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/node/membership"
	"gregor/internal/node/recovery/rebuild"
	"gregor/internal/storage/log/logfile"
)

// planForward plans the migration from ZooKeeper to KRaft controllers. The order of the steps makes
// it safe to interrupt:
//
//  1. Write the new properties files. They have no effect yet, because the nodes' directories are
//     still marked for use with ZooKeeper.
//  2. Make the metadata in ZooKeeper read-only. From now on, every machine reads the same metadata
//     and the same list of voters.
//  3. Copy the metadata to each voter's disk, and record in ZooKeeper which voters have it.
//  4. Mark the node's directories for use with controllers. Only now can the node start.
//
// Because step 3 precedes step 4, ZooKeeper lists every voter that may have voted. A rollback
// relies on this list.
func (s *survey) planForward(ctx context.Context) error {
	move := s.stored.Move
	if move != nil && move.Returning {
		return move.Err()
	}
	quorum, err := s.quorum()
	if err != nil {
		return err
	}
	s.describeQuorum(quorum)
	for _, n := range s.nodes {
		if err := s.checkNode(n, quorum); err != nil {
			return err
		}
		if err := s.planNewFile(n, quorum); err != nil {
			return err
		}
	}
	if move == nil {
		if err := checkDynamicListeners(s.metadata.Image); err != nil {
			return err
		}
		if err := s.needAllStopped(ctx, s.metadata.Image); err != nil {
			return err
		}
		s.describeSilentVoters(quorum)
		s.describeOldConsumers(ctx)
		if err := s.checkNoOrders(ctx, "start a broker until they are gone, or delete them with zookeeper-shell"); err != nil {
			return err
		}
		move = &zk.Move{Voters: quorum.String()}
		s.plan.step(s.write(zk.MoveStep{Move: move}),
			"Close the metadata in ZooKeeper, so that no broker starts on it. Nothing there is deleted.")
	}
	for _, n := range s.plan.changed {
		_, votes := quorum.find(n.id)
		// Never copy the metadata from ZooKeeper to the same voter twice. The voter might have
		// voted and acknowledged records since the first copy, and then lost its log. A fresh copy
		// would hide that loss, and the voter would vote at once. If its log stays empty, it
		// catches up with the leader before it votes.
		if votes && !slices.Contains(move.Seeded, n.id) {
			s.plan.step(func(ctx context.Context) error { return s.seed(ctx, n, quorum) },
				"Copy the metadata to %s.", filepath.Join(n.settings.MetadataDir(), metalog.TopicDir))
		}
		s.plan.step(func(context.Context) error {
			return s.leaveZooKeeper(n, votes)
		}, "Mark the directories of broker %d as those of a node with controllers.", n.id)
	}
	s.describeStart()
	return nil
}

// quorum returns the voters of the new quorum. The first run of the command chooses them, and later
// runs read them from ZooKeeper.
func (s *survey) quorum() (voters, error) {
	move := s.stored.Move
	if move != nil && s.o.Voters == "" {
		return config.ParseVoters(strings.Split(move.Voters, ","))
	}
	chosen, err := chooseVoters(s.o.Voters, s.metadata.Image, s.nodes[0].settings.ControllerListener().Name)
	if err == nil && move != nil && chosen.String() != move.Voters {
		err = fmt.Errorf("the move has begun with the voters %s; leave out --voters, or go back with --rollback first", move.Voters)
	}
	return chosen, err
}

// checkNode checks that a broker's log directories can be migrated from ZooKeeper to KRaft
// controllers. It records in the plan whether the broker has already been migrated.
func (s *survey) checkNode(n *node, quorum voters) error {
	move := s.stored.Move
	_, votes := quorum.find(n.id)
	if !n.isWholly(onZooKeeper) && (move == nil || votes && !slices.Contains(move.Seeded, n.id)) {
		return fmt.Errorf(
			"broker %d already uses controllers, but %s does not know of that. If the cluster has returned to ZooKeeper before, run the command with --rollback first",
			n.id, s.where)
	}
	if n.isWholly(onControllers) {
		s.plan.found("Broker %d has moved already.", n.id)
		return nil
	}
	if err := s.willChange(n); err != nil {
		return err
	}
	if !n.isWholly(onZooKeeper) {
		// The broker is partly migrated, so an earlier run of this command has checked it already.
		return nil
	}
	if slices.ContainsFunc(n.dirs, func(d *rebuild.Directory) bool { return d.ID.IsZero() }) {
		return fmt.Errorf("the directories of broker %d are still those of Apache Kafka; run gregor on them first", n.id)
	}
	if err := s.checkNotOlder(n); err != nil {
		return err
	}
	if err := s.checkMetadataDir(n); err != nil {
		return err
	}
	if move != nil {
		s.describeMissingDirectory(n)
		// The migration has already begun, so skip the remaining checks. Their errors advise
		// starting the broker on ZooKeeper, which is no longer possible. The broker detects the
		// same problems itself when it starts with the new controllers.
		return nil
	}
	if dir := n.missingDirectory(); dir != "" {
		return fmt.Errorf("broker %d had %s at its last start, but log.dirs in %s lacks it; add it, or start the broker once without it",
			n.id, dir, n.file)
	}
	if older := membership.SurveyDisks(s.o.FS, n.settings).OlderCopies(n.id, s.metadata.Image); len(older) > 0 {
		return fmt.Errorf("%s is an older copy: broker %d has run with a later one; put that back, or start the broker once with this one",
			older[0].Path, n.id)
	}
	return nil
}

// checkMetadataDir returns an error if metadata.log.dir names another node's directory, or is not
// writable. A broker in ZooKeeper mode ignores this setting, so a wrong value may have gone
// unnoticed.
func (s *survey) checkMetadataDir(n *node) error {
	dir := n.settings.MetadataDir()
	meta, err := logfile.ReadMetaProperties(s.o.FS, dir)
	if err != nil {
		return err
	}
	isShared := slices.ContainsFunc(s.nodes, func(other *node) bool { return other != n && other.settings.MetadataDir() == dir })
	if isShared || meta != nil && (meta.ClusterID != s.stored.ClusterID || meta.NodeID != n.id) {
		return fmt.Errorf("%s: metadata.log.dir=%s is a directory of another node; name an empty one, or remove the setting", n.file, dir)
	}
	if err := checkWritable(dir); err != nil {
		return fmt.Errorf(
			"%s: the metadata log cannot be written to %s: %w; create that directory for the broker's user, or change metadata.log.dir",
			n.file, dir, err)
	}
	return nil
}

// planNewFile plans to write the properties file with which the node runs after the migration. It
// never replaces an existing file, which the operator may have edited.
func (s *survey) planNewFile(n *node, quorum voters) error {
	text, err := n.newText(quorum)
	if err == nil && !n.isWholly(onControllers) {
		err = s.checkNewSettings(n, text)
	}
	if err != nil {
		return fmt.Errorf("%s cannot be used with controllers: %w", n.file, err)
	}
	existing, err := userfile.ReadRegular(n.newFile, maxFileBytes)
	if err == nil && string(existing) != text && !n.isWholly(onControllers) {
		return fmt.Errorf("%s exists, and is not what this move would write; delete or rename it", n.newFile)
	}
	// Ignore syntax errors in the file. The node reports them when it starts.
	written, _ := properties.Parse(existing)
	if named := written["controller.quorum.voters"]; named != "" && named != quorum.String() {
		s.plan.found("%s names other voters. If it is from an earlier move, rename it, and run this command again.", n.newFile)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := checkWritable(filepath.Dir(n.newFile)); err != nil {
		return fmt.Errorf("cannot create %s: %w; name a directory that this user can write to with --output-dir", n.newFile, err)
	}
	role := "a broker"
	if _, votes := quorum.find(n.id); votes {
		role = "a broker and a controller"
	}
	s.plan.step(func(context.Context) error {
		return n.writeNewFile(s.o.FS, text)
	}, "Write %s, in which node %d is %s.", n.newFile, n.id, role)
	return nil
}

// seed copies the metadata from ZooKeeper into the metadata directory of a voter.
func (s *survey) seed(ctx context.Context, n *node, quorum voters) error {
	dir := n.settings.MetadataDir()
	isSeparate := !slices.ContainsFunc(n.dirs, func(d *rebuild.Directory) bool { return filepath.Clean(d.Path) == filepath.Clean(dir) })
	meta, err := logfile.ReadMetaProperties(s.o.FS, dir)
	if err == nil && meta == nil && isSeparate {
		err = logfile.Format(s.o.FS, dir, s.stored.ClusterID, n.id)
	}
	if err != nil {
		return err
	}
	if err := metalog.Seed(s.o.FS, dir, snapshotOf(s.metadata), s.stored.Epoch, quorum.ids()); err != nil {
		return err
	}
	// Record in ZooKeeper that this voter now has the metadata on its disk. If the command crashes
	// before this write, the next run overwrites the voter's metadata log. That is safe, because
	// the voter cannot have appended to the log: it cannot start until a later step has switched
	// its directories to KRaft.
	move := *s.stored.Move
	move.Seeded = append(slices.Clone(move.Seeded), n.id)
	return s.zooKeeper.WriteMove(ctx, &s.stored, zk.MoveStep{Move: &move})
}

// leaveZooKeeper marks the node's directories for use with controllers. A non-voting broker needs
// no copy of the metadata log, because it fetches the log at its start.
func (s *survey) leaveZooKeeper(n *node, votes bool) error {
	if !votes && n.isWholly(onZooKeeper) {
		if err := metalog.SetAside(s.o.FS, n.settings.MetadataDir(), "it is from before the move from ZooKeeper"); err != nil {
			return err
		}
	}
	// Remove the broker's copy of the metadata. It would never be updated again, and contains the
	// users' credentials.
	for _, d := range n.dirs {
		if err := s.o.FS.Remove(filepath.Join(d.Path, membership.MetadataCopyFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return n.switchTo(s.o.FS, onControllers)
}

func (s *survey) describeQuorum(quorum voters) {
	model := s.nodes[0].settings.ControllerListener()
	s.plan.found("The voters are %s. These ports get the security settings of listener %s (%s); give them its firewall rules too.",
		quorum, model.Name, model.Protocol)
	if len(quorum) < usualVoters && len(slices.Collect(s.metadata.Image.Brokers())) > 1 {
		s.plan.found("With fewer than three voters, no partition gets a new leader while a voter is down.")
	}
}

// describeSilentVoters warns if a broker that was chosen as a voter is not running, because it may
// be gone for good. There is no warning if the whole cluster is stopped.
func (s *survey) describeSilentVoters(quorum voters) {
	silent := slices.DeleteFunc(quorum.ids(), func(id int32) bool { return slices.Contains(s.plan.Running, fmt.Sprint(id)) })
	if len(silent) > 0 && len(s.plan.Running) > 0 {
		s.plan.found("The cluster needs most voters, and has no answer from %s. If a broker is gone for good, choose others with --voters.",
			words.Named("broker", silent))
	}
}

func (s *survey) describeStart() {
	if others := s.otherBrokers(s.metadata.Image); len(others) > 0 {
		s.plan.next("Run this command for %s too, if you have not yet.", words.Named("broker", others))
	}
	for _, n := range s.nodes {
		s.plan.next("Start node %d: gregor server-start %s", n.id, n.newFile)
	}
	s.plan.next(
		"When all brokers have moved, stop ZooKeeper. Keep its data and the old properties files for as long as you may want --rollback.")
}
