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

// planRollback plans the way back. If the controllers have run, the metadata in ZooKeeper is outdated: its ISRs would elect replicas that
// lack records, and its ACLs would let in who was locked out since. So the rollback is an election of Raft that ZooKeeper wins:
//
//  1. ZooKeeper notes the rollback, so no further voter is seeded.
//  2. A node's directories are switched. It can no longer vote, or acknowledge a change.
//  3. Its log replaces that in ZooKeeper if it is newer, and the node counts as returned.
//  4. When most voters have returned, ZooKeeper is opened.
//
// A committed change is on a majority, and so on one of the returned voters. The newest of their logs has it, as in every election. The
// other voters are too few to commit another one.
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
		s.planSetAside(l)
	}
	if err := s.checkCanEnd(move, newest); err != nil {
		return err
	}
	if err := s.checkNoOrders(ctx, "delete them with zookeeper-shell"); err != nil {
		return err
	}
	if awaited := awaitedVoters(move); len(awaited) > 0 {
		s.plan.found("These logs are not enough to open ZooKeeper. The rollback will wait for those of %s, and cannot be cancelled.", words.Named("voter", awaited))
		s.plan.next("ZooKeeper stays closed, because other voters may have newer metadata. Run this command for %s, and then for all other brokers.", words.Named("broker", awaited))
		s.plan.next("If those voters are lost for good, run: gregor recover --config %s", words.Command(s.nodes[0].file))
	} else {
		s.plan.step(s.write(zk.MoveStep{}), "Open the metadata in ZooKeeper for brokers.")
		s.describeRestart(newest)
	}
	return s.needAllStopped(ctx, newest.Image)
}

// awaitedVoters returns the voters of which more must return before ZooKeeper is opened; none if enough have.
func awaitedVoters(move zk.Move) []int32 {
	notReturned := func(ids []int32) []int32 {
		return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(move.Returned, id) })
	}
	quorum := quorumOf(move)
	switch {
	case 2*len(notReturned(quorum)) < len(quorum):
		return nil
	case len(move.Quorum) == 0:
		// No log so far is newer than the seed. The first leader must be a seeded voter, so there was none if that holds for all of them.
		return notReturned(move.Seeded)
	}
	return notReturned(quorum)
}

// quorumOf returns the voters according to the newest log that ZooKeeper has got.
func quorumOf(move zk.Move) []int32 {
	if len(move.Quorum) > 0 {
		return move.Quorum
	}
	first, _ := config.ParseVoters(strings.Split(move.Voters, ",")) // this command has written them
	return voters(first).ids()
}

// checkCanEnd refuses to begin a rollback that would wait for ever, or end with less than a node of this machine has seen.
func (s *survey) checkCanEnd(move zk.Move, newest *rebuild.Copy) error {
	quorum := quorumOf(move)
	noBrokers := slices.DeleteFunc(slices.Clone(quorum), func(id int32) bool { return newest.Image.Broker(id) != nil })
	if !s.stored.Move.Returning && 2*len(noBrokers) >= len(quorum) {
		return fmt.Errorf("a rollback needs a quorum in which most voters are brokers; replace %s by brokers first, with kafka-metadata-quorum", words.Named("voter", noBrokers))
	}
	for _, n := range s.nodes {
		if len(awaitedVoters(move)) == 0 && !newest.Covers(n.dirs) {
			return fmt.Errorf("broker %d has seen later metadata than the voters have; put their newest directories back, or see gregor recover --config FILE", n.id)
		}
	}
	return nil
}

// planLateReturn is for the nodes that are left when ZooKeeper is open again. Whatever else their logs have was never committed.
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
	s.plan.step(func(context.Context) error { return n.switchTo(s.o.FS, onZooKeeper) }, "Mark the directories of broker %d as those of a broker on ZooKeeper.", n.id)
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
