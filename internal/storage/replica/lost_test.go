package replica

import (
	"context"
	"errors"
	"slices"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/log/logfile"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// worldWithDirs returns a cluster whose fake controller records AssignReplicasToDirs requests, but
// takes no further action on them. Broker 1 has two log directories, and its replica of topic t is
// in /e.
func worldWithDirs(t *testing.T, replicas ...int32) *world {
	w := newWorld(t)
	w.change(&metadata.FeatureLevelRecord{Name: "metadata.version", FeatureLevel: 30})
	w.assignDirs = func(_ context.Context, req *kmsg.AssignReplicasToDirsRequest, done func(*kmsg.AssignReplicasToDirsResponse, error)) {
		resp := req.ResponseKind().(*kmsg.AssignReplicasToDirsResponse)
		for _, dir := range req.Directories {
			answer := kmsg.AssignReplicasToDirsResponseDirectory{ID: dir.ID}
			for _, topic := range dir.Topics {
				w.setDir(topic.TopicID, req.BrokerID, dir.ID)
				answer.Topics = append(answer.Topics, kmsg.AssignReplicasToDirsResponseDirectoryTopic{
					TopicID: topic.TopicID, Partitions: make([]kmsg.AssignReplicasToDirsResponseDirectoryTopicPartition, 1)})
			}
			resp.Directories = append(resp.Directories, answer)
		}
		done(resp, nil)
	}
	for _, id := range replicas {
		w.addBroker(id, "/e", "/d")
	}
	w.topic("t", replicas...)
	w.produce(replicas[0], "t", AcksLeader, nil, "a", "b")
	w.settle()
	return w
}

func (w *world) setDir(topic metadata.UUID, broker int32, dir metadata.UUID) {
	mp := w.truth.TopicByID(topic).Partitions[0]
	r := metadata.NewPartitionChangeRecord()
	r.TopicID, r.PartitionID = topic, 0
	for _, id := range mp.Replicas {
		r.Directories = append(r.Directories, mp.Dir(id))
	}
	r.Directories[slices.Index(mp.Replicas, broker)] = dir
	w.change(r)
}

// stop shuts a broker down cleanly and fences it. Topic t then has another leader, or none.
func (w *world) stop(id int32) *testBroker {
	b := w.brokers[id]
	b.manager.Close()
	w.must(b.dirs.Close())
	b.kill()
	w.fence(id)
	return b
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) wantLost(id int32, want bool) {
	w.t.Helper()
	p := w.partition(id, "t")
	if p.LogLost() != want || (p.Log() == nil) != want || want && w.brokers[id].dirs.Get("t", 0) != nil {
		w.t.Fatalf("broker %d: lost is %v and the log is %v, want lost %v", id, p.LogLost(), p.Log(), want)
	}
}

func (b *testBroker) setAside() (list []logfile.SetAside) {
	for _, path := range b.paths {
		in, err := logfile.ListSetAside(b.fs, path)
		b.w.must(err)
		list = append(list, in...)
	}
	return list
}

// waysToLose lists the ways in which a stopped broker can lose its replica of topic t. Each
// function returns another that undoes the loss.
var waysToLose = map[string]func(b *testBroker) (undo func()){
	"the disk is not mounted": func(b *testBroker) func() { return b.moveAway("/e") },
	"the partition's directory is removed": func(b *testBroker) func() {
		return b.moveAway("/e/t-0")
	},
	"the entry of log.dirs is dropped": func(b *testBroker) func() {
		b.paths = []string{"/d"}
		return func() { b.paths = []string{"/e", "/d"} }
	},
	"the disk is not mounted, and the metadata does not know the directory": func(b *testBroker) func() {
		b.w.setDir(id("t"), b.id, metadata.DirUnassigned)
		return b.moveAway("/e")
	},
}

func (b *testBroker) moveAway(path string) (undo func()) {
	b.w.must(b.fs.Rename(path, "/away"))
	return func() {
		b.w.must(b.fs.RemoveAll(path))
		b.w.must(b.fs.Rename("/away", path))
	}
}

func eachLoss(t *testing.T, do func(t *testing.T, lose func(*testBroker) (undo func()))) {
	for name, lose := range waysToLose {
		t.Run(name, func(t *testing.T) { do(t, lose) })
	}
}

func TestLostSoleReplicaWaitsUntilItIsBack(t *testing.T) {
	eachLoss(t, func(t *testing.T, lose func(*testBroker) func()) {
		w := worldWithDirs(t, 1)
		b := w.brokers[1]
		dir := w.truth.Partition("t", 0).Dir(1)
		undo := lose(w.stop(1))
		for range 2 {
			b.start()
			w.wantLost(1, true)
			w.publish(elect("t", 1)) // the controller elects the replica despite its lost log
			w.settle()
			w.wantLost(1, true)
			if got := w.truth.Partition("t", 0).Dir(1); !metadata.IsLostDir(got) {
				t.Errorf("the controller has the directory %v, want the lost one", got)
			}
			w.stop(1)
		}
		undo()
		b.start()
		w.settle()
		w.wantLost(1, false)
		w.same("t", []string{"a@0", "b@0"}, 1)
		if got := w.truth.Partition("t", 0).Dir(1); got != dir {
			t.Errorf("the controller has the directory %v, want %v again", got, dir)
		}
	})
}

func TestLostReplicaIsFilledWhenItIsOutOfSync(t *testing.T) {
	eachLoss(t, func(t *testing.T, lose func(*testBroker) func()) {
		w := worldWithDirs(t, 1, 2)
		b := w.brokers[1]
		undo := lose(w.stop(1))
		// Broker 1 is still in the ISR. It must not create an empty log yet, because it could be
		// elected with that log.
		w.change(elect("t", 2, 2, 1))
		b.start()
		w.wantLost(1, true)
		w.publish(elect("t", 2, 2))
		w.wantLost(1, false)
		w.produce(2, "t", AcksLeader, nil, "c")
		w.settle()
		want := w.brokers[2].values("t")
		w.same("t", want, 1)
		w.isr("t", 1, 2)
		if b.dirs.DirMayBeMissing() {
			t.Error("a directory still counts as missing")
		}

		w.stop(1)
		undo()
		b.start()
		w.settle()
		w.same("t", want, 1)
	})
}

func TestLostReplicaIsGivenUp(t *testing.T) {
	eachLoss(t, func(t *testing.T, lose func(*testBroker) func()) {
		w := worldWithDirs(t, 1)
		lose(w.stop(1))
		w.brokers[1].start()
		w.settle()
		w.publish(electUncleanly("t", 1))
		w.wantLost(1, false)
		if info := w.produce(1, "t", AcksLeader, nil, "x"); info.LastOffset != 0 {
			t.Errorf("the first record has the offset %d, want 0", info.LastOffset)
		}
	})
}

// A broker has lost a partition's log. With unclean.leader.election.enable, Apache Kafka's
// controller may elect that broker before it has reported the loss. The broker must not treat that
// election as permission to start with an empty log.
func TestUncleanElectionThatDidNotKnowOfTheLossGivesNothingUp(t *testing.T) {
	w := worldWithDirs(t, 1)
	w.stop(1).moveAway("/e/t-0")
	w.change(electUncleanly("t", 1))
	w.brokers[1].start()
	w.wantLost(1, true)
}

func TestNewPartitionsComeUpBesideALostOne(t *testing.T) {
	w := worldWithDirs(t, 1)
	w.stop(1).moveAway("/e")
	w.brokers[1].start()
	w.topic("u", 1)
	w.produce(1, "u", AcksLeader, nil, "x")
	w.wantLost(1, true)

	w.publish(&metadata.RemoveTopicRecord{TopicID: id("t")})
	if w.brokers[1].dirs.DirMayBeMissing() {
		t.Error("a directory counts as missing after its last replica was deleted")
	}
}

func TestPartitionComesUpAfterAPowerFailureBeforeItsFirstFlush(t *testing.T) {
	w := worldWithDirs(t, 1)
	w.brokers[1].cut(nil)
	w.fence(1)
	w.brokers[1].start()
	w.wantLost(1, false)
}

// When a disk was missing, earlier releases created an empty replica on another disk and reported
// that directory to the controller. If the broker finds both copies, it must serve the one with the
// records.
func TestFullerCopyOfASoleReplicaIsServed(t *testing.T) {
	w := worldWithDirs(t, 1)
	b := w.stop(1)
	dirs, err := logdirs.Open(logdirs.Options{Paths: []string{"/d"}, NodeID: 1, FS: b.fs, Stepped: true})
	w.must(err)
	_, err = dirs.Create("t", id("t"), 0, metadata.DirUnassigned, nil)
	w.must(err)
	w.setDir(id("t"), 1, dirs.Dirs()[0].ID)
	w.must(dirs.Close())
	b.start()
	w.same("t", []string{"a@0", "b@0"}, 1)
	if aside := b.setAside(); len(aside) != 1 || aside[0].EndOffset != 0 {
		t.Errorf("set aside: %+v, want the empty copy", aside)
	}
}

func TestLogThatASnapshotLacksComesBack(t *testing.T) {
	w := worldWithDirs(t, 1)
	b := w.brokers[1]
	newer := b.image
	for _, image := range []*metadata.Image{metadata.NewImage(w.cluster), newer} {
		delta := metadata.DeltaBetween(b.image, image)
		b.image = delta.Image(b.image.Offset()+1, 1)
		b.manager.Publish(delta, b.image)
		if aside := b.setAside(); (len(aside) == 0) != (image == newer) {
			t.Fatalf("set aside: %+v, want the log only while the metadata lacks it", aside)
		}
	}
	w.same("t", []string{"a@0", "b@0"}, 1)
}

func TestStrayLogComesBackAtAStart(t *testing.T) {
	w := worldWithDirs(t, 1)
	b := w.stop(1)
	steps, truth := w.steps, w.truth
	w.steps, w.truth = nil, metadata.NewImage(w.cluster)
	b.start()
	if aside := b.setAside(); len(aside) != 1 || !aside[0].ComesBack {
		t.Fatalf("set aside: %+v, want a stray log", aside)
	}
	w.stop(1)
	w.steps, w.truth = steps, truth
	b.start()
	w.same("t", []string{"a@0", "b@0"}, 1)
}

func TestFollowerKeepsCommittedRecordsThatItsLeaderLacks(t *testing.T) {
	w := worldWithDirs(t, 1, 2)
	w.stop(2)
	w.deliver(1)
	w.produce(1, "t", AcksLeader, nil, "c")
	w.brokers[2].start()
	w.publish(electUncleanly("t", 2))
	w.produce(2, "t", AcksLeader, nil, "x")
	w.publish(&metadata.PartitionChangeRecord{TopicID: id("t"), Leader: 2, LeaderRecoveryState: int8(metadata.LeaderRecovered)})
	w.settle()
	w.same("t", w.brokers[2].values("t"), 1)
	if aside := w.brokers[1].setAside(); len(aside) != 1 || aside[0].StartOffset != 2 || aside[0].EndOffset != 3 {
		t.Errorf("set aside: %+v, want the record at offset 2", aside)
	}
}

// A replica has lost its log, and creates an empty one to follow the leader. But the leader may be
// dead, and may have lost its log too. Until a leader answers, the replica must report its log as
// lost rather than as empty.
func TestNewLogCountsAsLostUntilALeaderAnswers(t *testing.T) {
	eachLoss(t, func(t *testing.T, lose func(*testBroker) func()) {
		w := worldWithDirs(t, 1, 2)
		lose(w.stop(1))
		w.publish(elect("t", 2, 2))
		w.brokers[2].kill()
		w.brokers[1].start()
		w.settle()
		w.wantLost(1, false)
		if end, err := w.partition(1, "t").LocalEnd(); !errors.Is(err, ErrLogLost) {
			t.Errorf("the replica says %+v and %v of its log, want that it is lost", end, err)
		}
	})
}

// A disk is missing, so the broker creates an empty log for the replica on another disk. After a
// restart, it must still report the records as lost, and not assume that the operator moved the log
// there. This holds after a clean stop, a kill and a power failure.
func TestReplacementIsNotTakenForAMovedLog(t *testing.T) {
	for name, end := range map[string]func(*testBroker){
		"stop":          func(b *testBroker) { b.w.stop(b.id) },
		"kill":          (*testBroker).kill,
		"power failure": func(b *testBroker) { b.cut(nil) },
	} {
		t.Run(name, func(t *testing.T) {
			w := worldWithDirs(t, 1, 2)
			b := w.stop(1)
			b.paths = []string{"/d"}
			w.publish(elect("t", 2, 2))
			w.brokers[2].kill()
			b.start()
			w.wantLost(1, false)
			end(b)
			w.change(elect("t", metadata.NoLeader))
			b.start()
			if end, err := w.partition(1, "t").LocalEnd(); !errors.Is(err, ErrLogLost) {
				t.Errorf("the replica says %+v and %v of its log, want that it is lost", end, err)
			}
		})
	}
}
