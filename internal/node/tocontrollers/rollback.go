package tocontrollers

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/node/recovery/rebuild"
)

// planRollback plans the return from KRaft controllers to ZooKeeper. If the controllers have run,
// the metadata in ZooKeeper is outdated: its ISRs would elect replicas that lack records, and its
// ACLs would admit users whose access was revoked. So the rollback collects the voters' metadata
// logs:
//
//  1. Record the rollback in ZooKeeper, so that the migration sets up no further voter.
//  2. Mark a node's directories for use with ZooKeeper. The node can no longer vote or acknowledge
//     a change, so its metadata log is final.
//  3. If that log is newer than the metadata in ZooKeeper, copy it there. In either case, count the
//     node as returned.
//  4. Let brokers start on ZooKeeper once a majority of the voters have returned.
//
// A committed change is stored on a majority, and so on at least one returned voter. As in a Raft
// election, the newest of the collected logs therefore contains every committed change. The
// remaining voters are too few to commit another.
func (s *survey) planRollback(ctx context.Context) error {
	logs, err := s.readLogs()
	if err != nil {
		return err
	}
	if s.stored.Move == nil {
		return s.planLateReturn(logs)
	}
	move, newest := *s.stored.Move, s.metadata
	if !move.Returning {
		move.Returning = true
		s.plan.step(s.write(zk.MoveStep{Move: new(move)}), "Note in ZooKeeper that the cluster returns.")
	}
	for _, l := range logs {
		s.planSwitch(l.node)
		if l.copy != nil {
			step := l.handOver(move, newest)
			move = *step.Move
			text := "Note that ZooKeeper has all metadata of node %d."
			if step.Snapshot != nil {
				newest = l.copy
				text = "Copy the newer metadata of node %d to ZooKeeper: " + rebuild.ContentOf(newest.Image) + "."
			}
			s.plan.step(s.write(step), text, l.node.id)
		}
		// Move the node's metadata log aside only after ZooKeeper has its content. If the command
		// is interrupted earlier, the next run must still find the log in its usual place.
		s.planSetAside(l)
	}
	if err := s.checkCanEnd(move, newest); err != nil {
		return err
	}
	if err := s.checkNoOrders(ctx, "delete them with zookeeper-shell"); err != nil {
		return err
	}
	if awaited := awaitedVoters(move); len(awaited) > 0 {
		s.plan.found("These logs are not enough to open ZooKeeper. The rollback will wait for those of %s, and cannot be cancelled.",
			words.Named("voter", awaited))
		s.plan.next(
			"ZooKeeper stays closed, because other voters may have newer metadata. Run this command for %s, and then for all other brokers.",
			words.Named("broker", awaited))
		s.plan.next("If those voters are lost for good, run: gregor recover --config %s", words.Command(s.nodes[0].file))
	} else {
		s.plan.step(s.write(zk.MoveStep{}), "Open the metadata in ZooKeeper for brokers.")
		s.describeRestart(newest)
	}
	return s.needAllStopped(ctx, newest.Image)
}

// awaitedVoters is used when a migration from ZooKeeper to KRaft is rolled back. It returns the
// voters whose metadata logs still have to be collected. The result is empty once the brokers may
// start on ZooKeeper again.
func awaitedVoters(move zk.Move) []int32 {
	notReturned := func(ids []int32) []int32 {
		return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(move.Returned, id) })
	}
	quorum := quorumOf(move)
	switch {
	case 2*len(notReturned(quorum)) < len(quorum):
		return nil
	case len(move.Quorum) == 0:
		// The metadata logs collected so far are all unchanged copies of the metadata in ZooKeeper.
		// So the quorum may never have had a leader. Its first leader could only be one of
		// move.Seeded, the voters that were given a copy. Wait for all of those voters instead of
		// for a majority. If their logs are unchanged too, nothing was ever committed.
		return notReturned(move.Seeded)
	}
	return notReturned(quorum)
}

// quorumOf returns the ids of the voters during a rollback to ZooKeeper. They come from the newest
// metadata log collected so far. If that gives none, they are the voters with which the migration
// began.
func quorumOf(move zk.Move) []int32 {
	if len(move.Quorum) > 0 {
		return move.Quorum
	}
	first, _ := config.ParseVoters(strings.Split(move.Voters, ",")) // This command wrote the list, so it is valid.
	return voters(first).ids()
}

// checkCanEnd refuses a rollback to ZooKeeper in two cases:
//   - It could never collect the metadata logs of a majority of the voters.
//   - A node on this machine has seen newer metadata than the rollback would keep.
func (s *survey) checkCanEnd(move zk.Move, newest *rebuild.Copy) error {
	quorum := quorumOf(move)
	noBrokers := slices.DeleteFunc(slices.Clone(quorum), func(id int32) bool { return newest.Image.Broker(id) != nil })
	if !s.stored.Move.Returning && 2*len(noBrokers) >= len(quorum) {
		return fmt.Errorf(
			"a rollback needs a quorum in which most voters are brokers; replace %s by brokers first, with kafka-metadata-quorum",
			words.Named("voter", noBrokers))
	}
	for _, n := range s.nodes {
		if len(awaitedVoters(move)) == 0 && !newest.Covers(n.dirs) {
			return fmt.Errorf(
				"broker %d has seen later metadata than the voters have; put their newest directories back, or see gregor recover --config FILE",
				n.id)
		}
	}
	return nil
}

// planLateReturn plans the rollback of the remaining nodes, after the cluster has already returned
// to ZooKeeper. ZooKeeper has all committed changes, so the metadata logs of these nodes are only
// set aside.
func (s *survey) planLateReturn(logs []nodeLog) error {
	for _, l := range logs {
		if err := s.checkNotOlder(l.node); err != nil {
			return err
		}
		s.planSwitch(l.node)
		s.planSetAside(l)
	}
	s.describeRestart(s.metadata)
	return nil
}

func (s *survey) planSwitch(n *node) {
	s.plan.step(func(context.Context) error {
		return n.switchTo(s.o.FS, onZooKeeper)
	}, "Mark the directories of broker %d as those of a broker on ZooKeeper.", n.id)
}

func (s *survey) planSetAside(l nodeLog) {
	if l.dir != "" {
		s.plan.step(func(context.Context) error {
			return metalog.SetAside(s.o.FS, l.dir, "the cluster has returned to ZooKeeper")
		},
			"Set %s aside.", filepath.Join(l.dir, metalog.TopicDir))
	}
}

func (s *survey) describeRestart(newest *rebuild.Copy) {
	s.plan.next("ZooKeeper is open. Start each broker with its old properties file.")
	if others := s.otherBrokers(newest.Image); len(others) > 0 {
		s.plan.next("Before you start %s, run this command there too, if you have not yet.", words.Named("broker", others))
	}
}
