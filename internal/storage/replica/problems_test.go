package replica

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/producer"
	"gregor/internal/storage/replica/fetcher"
	"gregor/test/kit/problems"

	"github.com/twmb/franz-go/pkg/kerr"
)

func (d *manyDirs) wantProblemsAfter(wait time.Duration, want ...string) {
	d.t.Helper()
	time.Sleep(wait)
	synctest.Wait()
	problems.Want(d.t, d.manager.ReportProblems, want...)
}

func TestOfflineReplicaIsAProblemUntilItHasALogOrIsGone(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		again := d.lacks(syscall.EMFILE, func(op vfs.Op, _ string) bool { return op == vfs.OpMkdir })
		d.topic("t", 1)
		d.topic("u", 1)
		d.wantProblemsAfter(0, "replica_offline t-0: too many open files", "replica_offline u-0")
		d.publish(&metadata.RemoveTopicRecord{TopicID: id("u")})
		d.wantProblemsAfter(time.Minute, "replica_offline t-0: too many open files")
		again()
		d.wantProblemsAfter(3 * time.Second)
	})
}

func TestFailedDirectoryIsOneProblemForAllItsReplicas(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 6)
		d.fails.Store(new("/b"))
		d.wantProblemsAfter(10 * time.Second)
		problems.Want(d.t, d.dirs.ReportProblems, "log_dir_offline /b")
	})
}

func TestLostReplicaIsAProblemUntilItIsBack(t *testing.T) {
	eachLoss(t, func(t *testing.T, lose func(*testBroker) func()) {
		w := worldWithDirs(t, 1)
		b := w.brokers[1]
		undo := lose(w.stop(1))
		b.start()
		problems.Want(t, b.manager.ReportProblems, "replica_lost t-0")
		w.stop(1)
		undo()
		b.start()
		problems.Want(t, b.manager.ReportProblems)
	})
}

func TestLogThatIsNewerThanTheMetadataIsAProblem(t *testing.T) {
	f := newFixture(t)
	l, err := f.dirs.Create("t", id("t"), 0, metadata.DirUnassigned, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.AppendGuarded(batch("a"), 1, log.Coordinator, producer.Unverified); err != nil {
		t.Fatal(err)
	}
	f.publish(&metadata.TopicRecord{Name: "t", TopicID: id("t")}, place("t", 0, node, node))
	problems.Want(t, f.manager.ReportProblems, "replica_offline t-0: the metadata is older than the log")
	f.publish(elect("t", node), elect("t", node))
	problems.Want(t, f.manager.ReportProblems)
}

func TestInvalidSettingsAreAProblemUntilTheyAreCorrected(t *testing.T) {
	f := newFixture(t)
	f.publish(&metadata.TopicRecord{Name: "t", TopicID: id("t")}, place("t", 0, node, node),
		setting("t", "min.insync.replicas", "nonsense"))
	problems.Want(t, f.manager.ReportProblems, "invalid_topic_config t")
	f.publish(setting("t", "min.insync.replicas", "1"))
	problems.Want(t, f.manager.ReportProblems)
}

func TestFailingMoveIsAProblemUntilItGoesOnOrIsCancelled(t *testing.T) {
	for _, cancel := range []bool{false, true} {
		withDirs(t, func(d *manyDirs) {
			d.topic("t", 1)
			p := d.partition("t", 0)
			d.fill(p, 0, 3)
			again := d.lacks(syscall.ENOSPC, func(op vfs.Op, name string) bool {
				return op == vfs.OpWrite && strings.Contains(name, "-future") && strings.HasSuffix(name, ".log")
			})
			move := func(path string) {
				if err := d.manager.MoveReplica("t", 0, d.dirID(path)); err != nil {
					d.t.Fatal(err)
				}
			}
			move(d.other(p))
			d.wantProblemsAfter(15*time.Second, "log_move_failed t-0: no space")
			if cancel {
				move(d.pathOf(p))
			} else {
				again()
			}
			d.wantProblemsAfter(2 * time.Second)
		})
	}
}

func TestRejectedDirectoriesAreAProblem(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		refuse := func(err *kerr.Error) {
			d.mu.Lock()
			defer d.mu.Unlock()
			d.refuse = err
		}
		refuse(kerr.ClusterAuthorizationFailed)
		d.topic("t", 1)
		d.wantProblemsAfter(30 * time.Second)
		d.wantProblemsAfter(time.Minute, "controller_refuses log directories: CLUSTER_AUTHORIZATION_FAILED")
		refuse(nil)
		d.wantProblemsAfter(maxPlacePause)
	})
}

// runFor advances two clocks, one second at a time: the brokers' fake clock, and time.Now, which
// determines how long a health problem has lasted.
func (w *world) runFor(seconds int, eachSecond func()) {
	for range seconds {
		time.Sleep(time.Second)
		w.clock = w.clock.Add(time.Second)
		eachSecond()
	}
}

func TestRejectedChangeOfAnISRIsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 2)
		w.topic("t", 1, 2)
		w.produce(1, "t", AcksLeader, nil, "a")
		leader := w.brokers[1].manager
		w.alterFail = kerr.ClusterAuthorizationFailed
		w.runFor(120, func() { leader.Tick() })
		problems.Want(t, leader.ReportProblems, "controller_refuses ISR: CLUSTER_AUTHORIZATION_FAILED")
		w.alterFail = nil
		w.runFor(2, func() { leader.Tick() })
		problems.Want(t, leader.ReportProblems)
	})
}

func TestFollowerThatCannotAppendIsAProblemUntilItCanOrLeads(t *testing.T) {
	for _, leads := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 1, 2)
			w.topic("t", 1, 2)
			follower := w.brokers[2]
			follower.fs.SetLimit(follower.fs.Used())
			w.produce(1, "t", AcksLeader, nil, strings.Repeat("a", 10_000))
			fetch := func() { w.fetch(2, 1) }
			w.runFor(20, fetch)
			problems.Want(t, follower.manager.ReportProblems)
			w.runFor(20, fetch)
			problems.Want(t, follower.manager.ReportProblems, "replication_failed t-0: from broker 1 at offset 0")
			if leads {
				w.publish(elect("t", 2, 2))
			} else {
				follower.fs.SetLimit(1 << 30)
			}
			w.runFor(3, fetch)
			problems.Want(t, follower.manager.ReportProblems)
		})
	}
}

func TestUnreachableLeaderIsAProblemWhileItLeads(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		options := d.manager.o
		options.Connect = func(context.Context, int32) (fetcher.Conn, error) {
			return nil, errors.New("connection refused")
		}
		d.manager.Close()
		d.manager = NewManager(options)
		d.publish(&metadata.TopicRecord{Name: "t", TopicID: id("t")}, place("t", 0, 2, 2, node))
		d.wantProblemsAfter(20 * time.Second)
		d.wantProblemsAfter(20*time.Second, "replication_failed from broker 2: connection refused")
		d.publish(elect("t", node, node))
		d.wantProblemsAfter(0)
	})
}
