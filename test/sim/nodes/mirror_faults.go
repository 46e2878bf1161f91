package nodes

import (
	"context"
	"slices"
	"time"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/metadata/trash"
	"gregor/internal/storage/objstore/storetest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	linkSubject = "the link"
	diskSubject = "a disk"
)

func (w *mirrorWorld) removeObstacle(error) bool {
	if len(w.faults) == 0 {
		return false
	}
	w.endFault(w.faults[0].subject)
	return true
}

func (*mirrorWorld) judgeLoss(step func())       { step() }
func (*mirrorWorld) noteRename(*process, string) {}

func (w *mirrorWorld) beginFault(subject string, end func()) {
	w.faultCount++
	w.addFault(subject, end)
}

// changeFaults ends some faults, and may begin one.
func (w *mirrorWorld) changeFaults() {
	for _, f := range slices.Clone(w.faults) {
		if w.oneIn(2) {
			w.endFault(f.subject)
		}
	}
	if w.oneIn(2) {
		w.beginAnyFault()
	}
}

func (w *mirrorWorld) beginAnyFault() {
	s := pick(w.world, []*site{w.source, w.target, w.target})
	m := pick(w.world, s.machines)
	switch w.random.IntN(10) {
	case 0:
		w.takeAway(s, s.machines...)
	case 1:
		w.cutLink()
	case 2:
		w.logf("cut %v off from the other servers", m)
		w.network.setCut(m.host)
		w.beginFault(networkSubject, func() {
			w.logf("heal the network")
			w.network.setCut()
		})
	case 3:
		w.takeAway(s, s.activeController())
	case 4:
		w.takeStoreDown(s)
	default:
		w.takeAway(s, m)
	}
}

// activeController returns the machine of the active controller, or any if there is none.
func (s *site) activeController() *machine {
	for _, m := range s.nodes() {
		if m.hasStarted() && m.process.node.Load().IsActiveController() {
			return m
		}
	}
	return s.machines[0]
}

// takeAway stops or kills machines, or cuts their power where that cannot lose a committed record.
func (w *mirrorWorld) takeAway(s *site, machines ...*machine) {
	end := pick(w.world, []func(...*machine){s.stop, s.kill, s.kill, s.cutPower})
	if !s.isDurable {
		end = pick(w.world, []func(...*machine){s.stop, s.kill})
		if w.oneIn(2) && len(machines) == 1 && len(w.faults) == 0 && s.health() == nil {
			end = s.cutPower
		}
	}
	end(machines...)
	for _, m := range machines {
		w.beginFault(m.name, func() {
			if m.diskFault.Load() != nil {
				w.endFault(diskSubject) // A node cannot start without room for its metadata.
			}
			s.start(m)
		})
	}
}

func (w *mirrorWorld) cutLink() {
	w.logf("cut the link between the sites")
	w.network.setLinkCut(true)
	w.beginFault(linkSubject, func() {
		w.logf("repair the link")
		w.network.setLinkCut(false)
	})
}

func (w *mirrorWorld) takeStoreDown(s *site) {
	if s.bucket == nil {
		return
	}
	w.endFault(storeSubject)
	store := &tierWorld{world: s.world}
	store.failStore("is down", everyRequest(storetest.Fault{Err: storetest.ErrDown}))
	w.beginFault(storeSubject, func() { store.failStore("works again", nil) })
}

// fillTarget lets another program fill a disk of the target.
func (w *mirrorWorld) fillTarget() {
	w.endFault(diskSubject)
	m := pick(w.world, w.target.brokers())
	if !m.hasStarted() {
		return
	}
	w.beginFault(diskSubject, w.target.impairDisk(place{m, pick(w.world, m.logDirs())}, &diskFault{full: true}))
	w.pause(w.upTo(4 * time.Second))
}

func (w *mirrorWorld) addTopic() {
	w.createAtSource(pick(w.world, []map[string]string{nil, compactedSettings}), 1)
	w.source.load.setTopics(w.topics)
}

func (w *mirrorWorld) addPartition() {
	t := pick(w.world, w.topics)
	t.replicas = append(t.replicas, nil)
	w.source.grow(t)
	w.source.load.setTopics(w.topics)
}

// grow gives a topic as many partitions as t has.
func (s *site) grow(t *topic) {
	s.logf("give topic %s %d partitions", t.name, len(t.replicas))
	req := &kmsg.CreatePartitionsRequest{Version: 3, TimeoutMillis: milliseconds(requestTimeout)}
	req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: t.name, Count: int32(len(t.replicas))}}
	s.await("a topic gets no partitions", func() error { return unless(s.admin.send(req), kerr.InvalidPartitions) })
}

// trimSource deletes records at the source, often some that are not copied yet.
func (w *mirrorWorld) trimSource() {
	t := pick(w.world, slices.DeleteFunc(slices.Clone(w.topics), (*topic).isCompacted))
	name := pick(w.world, t.partitions())
	if w.oneIn(2) {
		w.cutLink()
		w.pause(w.upTo(4 * time.Second))
	}
	end := w.source.observeToEnd(name)
	before := max(end-w.random.Int64N(4), 0)
	w.trimmedTo[name] = max(w.trimmedTo[name], before)
	w.deleteAtSource(name, before)
}

func (w *mirrorWorld) deleteAtSource(name partitionName, before int64) {
	w.logf("delete the records of %v before offset %d", name, before)
	req := &kmsg.DeleteRecordsRequest{Version: 2, TimeoutMillis: milliseconds(requestTimeout)}
	req.Topics = []kmsg.DeleteRecordsRequestTopic{
		{Topic: name.topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: name.index, Offset: before}}},
	}
	w.await("the source deletes no records", func() error {
		addr, _, err := w.source.leaderOf(name)
		if err == nil {
			_, err = askBroker[kmsg.Response](w.source.admin, addr, req)
		}
		return err
	})
}

// balanceTarget adds a broker to the target, and moves replicas to it while the mirror copies.
func (w *mirrorWorld) balanceTarget() {
	const mostBrokers = 4
	s := w.target
	if len(s.brokers()) == 1 || len(s.brokers()) == mostBrokers {
		return
	}
	w.endAllFaults()
	s.awaitHealth()
	moves := &moveWorld{world: s.world}
	m := s.addNode("broker")
	if !s.onZooKeeper() {
		m.setQuorum(s.dynamic, s.controllers())
	}
	s.start(m)
	s.awaitHealth()
	balance := balanceCommand("gregor balance", plan.Goal{Even: true})
	running := moves.startCommand(balance)
	w.live()
	w.live()
	w.endAllFaults()
	if s.awaitTool(running) != nil {
		s.await("gregor balance fails", func() error { return s.awaitTool(moves.startCommand(balance)) })
	}
}

// trashCopy deletes a topic of the target. The mirror copies it anew, unless it is paused and the
// operator restores the topic from the trash.
func (w *mirrorWorld) trashCopy() {
	s := w.target
	t := pick(w.world, w.topics)
	restores := w.oneIn(2)
	w.endAllFaults()
	s.awaitHealth()
	if restores {
		w.pauseMirror()
		w.endAllFaults()
		s.awaitHealth()
	}
	deleted := s.image().Topic(t.name)
	if deleted == nil {
		w.resumeMirror()
		return
	}
	s.deleteCopy(t.name)
	if !restores {
		return
	}
	w.live()
	s.runTool("gregor trash restore", func(ctx context.Context, client run.Client, _ func(string)) error {
		return trash.Restore(ctx, client(run.AnyBroker), trash.Request{ID: deleted.ID, Name: t.name})
	})
	w.live()
	w.resumeMirror()
}

// deleteCopy deletes a topic by its id, so that a retry cannot delete its successor.
func (s *site) deleteCopy(name string) {
	t := s.image().Topic(name)
	if t == nil {
		return
	}
	s.logf("delete topic %s of the target", name)
	req := &kmsg.DeleteTopicsRequest{Version: 6, TimeoutMillis: milliseconds(requestTimeout)}
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: t.ID}}
	s.await("the target deletes no topic", func() error { return unless(s.admin.send(req), kerr.UnknownTopicID) })
}
