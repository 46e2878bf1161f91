package replica

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log"
	"gregor/test/kit"
)

// letOthersRun yields so that other goroutines can finish or block on a mutex. synctest.Wait cannot
// be used, because it does not treat waiting for a mutex as being blocked.
func letOthersRun() {
	for range 200 {
		runtime.Gosched()
	}
}

// runMove calls start, which starts or resumes a move, and returns when the move has ended or
// hangs. No simulated time passes, so no periodic task can hide a bug.
//
// A move pauses for idleMove if it reaches the switch while start still holds futureMu, and
// synctest.Wait would take that pause for the end. So the move may begin only after start.
func (d *manyDirs) runMove(start func()) {
	func() {
		d.manager.moves.stepping.Lock()
		defer d.manager.moves.stepping.Unlock()
		start()
	}()
	synctest.Wait()
}

func TestRunMoveOutlastsASlowStart(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 1)
		p := d.partition("t", 0)
		d.fill(p, 0, 3)
		d.copyOf(p)
		d.runMove(func() {
			p.futureMu.Lock()
			defer p.futureMu.Unlock()
			d.manager.moves.add(p)
			for range 100 {
				letOthersRun()
			}
		})
		if got := d.pathOf(p); got != "/b" {
			d.t.Errorf("the replica is in %s, want /b", got)
		}
	})
}

// finishMoves completes moves that have met another goroutine's hold on futureMu, and now pause. No
// simulated time passes.
func (d *manyDirs) finishMoves() {
	const stepsOfTwoMoves = 6
	for range stepsOfTwoMoves {
		synctest.Wait()
		d.manager.moves.step()
	}
	synctest.Wait()
}

// duringSwitch moves a replica to the log directory /b, and runs do() concurrently with the move's
// last step, which switches to the new log. The int argument selects the file operation of that
// step at which do() starts, counting from 0.
//
// duringSwitch waits for both to finish. It returns false if do() never started, because the step
// has fewer file operations.
func (d *manyDirs) duringSwitch(p *Partition, at int, do func()) (began bool) {
	d.t.Helper()
	var doing sync.WaitGroup
	hook := func(vfs.Op, string) error {
		if p.roleMu.TryRLock() {
			p.roleMu.RUnlock()
			return nil
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		at--
		if at == -1 {
			began = true
			doing.Go(do)
			letOthersRun()
		}
		return nil
	}
	d.short.Store(&hook)
	if err := d.manager.MoveReplica(p.topic, p.index, d.dirID("/b")); err != nil {
		d.t.Fatal(err)
	}
	d.finishMoves()
	d.short.Store(nil)
	doing.Wait()
	d.finishMoves()
	return began
}

// switchCase is a test case for the final step of a move between log directories. It is given a
// partition in /a with 20 records, of which 10 are committed. It returns an action to run during
// that step, and a check to run afterwards.
type switchCase func(d *manyDirs, p *Partition) (during, after func() error)

func nothing() error { return nil }

var switchCases = map[string]switchCase{
	"a consumer reads": func(d *manyDirs, p *Partition) (during, after func() error) {
		return func() error {
			res, err := p.Read(ReadOptions{Offset: 3, MaxBytes: 100, AtLeastOne: true, LeaderEpoch: NoEpoch, LastFetchedEpoch: NoEpoch})
			if err != nil {
				return err
			}
			defer res.Slice.Close()
			if res.Slice.Len() == 0 {
				return errors.New("got no records")
			}
			return nil
		}, nothing
	},
	"a coordinator loads": func(d *manyDirs, p *Partition) (during, after func() error) {
		return func() error {
			_, err := p.CoordinatorLog().Read(0, 100)
			return err
		}, nothing
	},
	"a client looks up a time": func(d *manyDirs, p *Partition) (during, after func() error) {
		return func() error {
			_, err := p.ListOffset(0, ReadUncommitted, NoEpoch)
			return err
		}, nothing
	},
	"the follower catches up": func(d *manyDirs, p *Partition) (during, after func() error) {
		during = func() error {
			p.role.Load().leader.follow(2, 20)
			return nil
		}
		return during, func() error { return wantOffset("high watermark", p.Log().HighWatermark(), 20) }
	},
	"records are deleted": func(d *manyDirs, p *Partition) (during, after func() error) {
		during = func() error {
			p.DeleteRecords(5, time.Millisecond, func(int64, error) {})
			return nil
		}
		return during, func() error { return wantOffset("log start", p.StartOffset(), 5) }
	},
	"a transaction begins": func(d *manyDirs, p *Partition) (during, after func() error) {
		var held *heldQueue
		during = func() (err error) {
			held, err = p.holdOpening(&Opening{Partition: p, ProducerID: 1}, false)
			return err
		}
		return during, func() error {
			_, err := p.AppendGuarded(txnBatch(1, 0, 0), AcksLeader, NoEpoch, log.Client, held.guard)
			return err
		}
	},
	"a leader epoch begins": func(d *manyDirs, p *Partition) (during, after func() error) {
		during = func() error {
			d.beginEpoch(5)
			return nil
		}
		return during, func() error {
			_, err := p.Append(batch("20"), AcksLeader, 5, log.Coordinator)
			return err
		}
	},
	"the leader epoch has no records": func(d *manyDirs, p *Partition) (during, after func() error) {
		d.beginEpoch(5)
		// Ask for the end offset of epoch 3, which this log has skipped. The former leader of that
		// epoch would ask this when it becomes a follower.
		return nothing, func() error {
			found, err := p.EndOffsetForEpoch(3, NoEpoch)
			return errors.Join(err, wantOffset("end of epoch 3", found.EndOffset, 20))
		}
	},
	"the move is asked for again": movingTo("/b"),
	"the replica is sent back":    movingTo("/a"),
	"the replica is sent on":      movingTo("/c"),
}

func movingTo(path string) switchCase {
	return func(d *manyDirs, p *Partition) (during, after func() error) {
		dir := d.dirID(path)
		during = func() error { return d.manager.MoveReplica(p.topic, p.index, dir) }
		return during, func() error {
			if got := d.pathOf(p); got != path {
				return fmt.Errorf("the replica is in %s, want %s", got, path)
			}
			return wantOffset("log end", p.Log().EndOffset(), 20)
		}
	}
}

func (d *manyDirs) beginEpoch(epoch int32) {
	r := place("t", 0, node, node, 2)
	r.LeaderEpoch = epoch
	r.PartitionEpoch = epoch
	d.publish(r)
}

func wantOffset(what string, got, want int64) error {
	if got != want {
		return fmt.Errorf("the %s is %d, want %d", what, got, want)
	}
	return nil
}

// The last step of a move between log directories closes the old log and opens the new one. A
// concurrent request must not fail, and its effects must not be lost.
func TestRequestsDuringTheSwitchOfDirectories(t *testing.T) {
	for name, prepare := range switchCases {
		t.Run(name, func(t *testing.T) {
			at := 0
			for requestAt(t, at, prepare) {
				at += kit.Size(5, 1)
			}
			if at < 10 && !t.Failed() {
				t.Errorf("the switch had only %d operations on files", at)
			}
		})
	}
}

// requestAt runs a test case during a move between log directories, starting at the given file
// operation; see duringSwitch. It returns false if the case fails, or if there is no such
// operation.
func requestAt(t *testing.T, at int, prepare switchCase) (held bool) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 1)
		p := d.partition("t", 0)
		d.fill(p, 0, 20)
		p.role.Load().leader.follow(2, 10)
		during, after := prepare(d, p)
		var err error
		if !d.duringSwitch(p, at, func() { err = during() }) {
			return
		}
		if err == nil {
			err = after()
		}
		if err != nil {
			d.t.Errorf("at operation %d: %v", at, err)
		}
		held = err == nil
	})
	return held
}

// A replica's move to /b is about to finish when a request redirects it to /c. This replaces the
// complete future log with an empty one. The empty log must not become the current log.
func TestMoveIsRedirectedAfterTheComparison(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 1)
		p := d.partition("t", 0)
		d.fill(p, 0, 20)
		move := func(path string) {
			if err := d.manager.MoveReplica("t", 0, d.dirID(path)); err != nil {
				d.t.Error(err)
			}
		}
		redirect := sync.OnceFunc(func() {
			go move("/c")
			letOthersRun()
		})
		d.manager.moves.promote = func(topic string, partition int32) (*log.Log, error) {
			redirect()
			return d.dirs.Promote(topic, partition)
		}
		move("/b")
		d.finishMoves()
		d.wantValues(p, 20)
		if got := d.pathOf(p); got != "/c" {
			d.t.Errorf("the replica is in %s, want /c", got)
		}
	})
}

// A move between log directories ends with two renames. The destination disk fails between them,
// while a leader epoch change is waiting for the move. Only this replica must go offline.
func TestSwitchFailsWhileALeaderEpochBegins(t *testing.T) {
	for range 20 { // repeat, because the move and the epoch change race with each other
		withDirs(t, func(d *manyDirs) {
			d.topic("t", 1)
			p := d.partition("t", 0)
			d.fill(p, 0, 3)
			hook := func(op vfs.Op, name string) error {
				if op != vfs.OpRename || !strings.HasSuffix(name, "-future") {
					return nil
				}
				go d.beginEpoch(5)
				letOthersRun()
				return syscall.EIO
			}
			d.short.Store(&hook)
			d.copyOf(p)
			d.runMove(func() { d.manager.resumeMove(p) })
			if _, err := p.Append(batch("x"), AcksLeader, NoEpoch, log.Coordinator); !errors.Is(err, ErrStorage) {
				d.t.Errorf("an append gets the error %v, want %v", err, ErrStorage)
			}
		})
	}
}

// A record arrives during each flush of the future log, so the copy is never complete when the
// switch begins.
func TestBusyReplicaMovesToASlowDisk(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 1)
		p := d.partition("t", 0)
		d.fill(p, 0, 3)
		records := 3
		hook := func(op vfs.Op, name string) error {
			if op == vfs.OpSync && strings.Contains(name, "-future/") && records < 100 && p.roleMu.TryRLock() {
				p.roleMu.RUnlock()
				d.fill(p, records, 1)
				records++
			}
			return nil
		}
		d.short.Store(&hook)
		d.runMove(func() { kit.Must(d.t, d.manager.MoveReplica("t", 0, d.dirID("/b"))) })
		d.short.Store(nil)
		if got := d.pathOf(p); got != "/b" || records == 3 || records == 100 {
			d.t.Errorf("the replica is in %s with %d records, want /b while records arrive", got, records)
		}
		d.wantValues(p, records)
	})
}
