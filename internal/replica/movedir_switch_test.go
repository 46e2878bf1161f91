package replica

import (
	"fmt"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/log"
	"gregor/internal/log/vfs"
)

// duringSwitch moves a replica to another directory, and begins do in the middle of the last step: at the operation on a file with the
// number at. It returns when both have ended, and reports whether the step has so many operations.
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
			for range 200 { // do either ends or waits for a mutex, which synctest.Wait cannot tell
				runtime.Gosched()
			}
		}
		return nil
	}
	d.short.Store(&hook)
	to := d.other(p)
	if err := d.manager.MoveReplica(p.topic, p.index, d.dirID(to)); err != nil {
		d.t.Fatal(err)
	}
	synctest.Wait() // no time passes, so no periodic task can mend what the switch has left wrong
	d.short.Store(nil)
	doing.Wait()
	if d.pathOf(p) != to {
		d.t.Fatalf("the replica is in %s, want %s", d.pathOf(p), to)
	}
	return began
}

// switchCase prepares a partition that has 20 records, of which 10 are committed. It returns what happens during the switch, and what
// must hold afterwards.
type switchCase func(p *Partition) (during, after func() error)

func nothing() error { return nil }

var switchCases = map[string]switchCase{
	"a consumer reads": func(p *Partition) (during, after func() error) {
		return func() error {
			res, err := p.Read(ReadOptions{Offset: 3, MaxBytes: 100, AtLeastOne: true, LeaderEpoch: NoEpoch, LastFetchedEpoch: NoEpoch})
			defer res.Slice.Close()
			if err != nil || res.Slice.Len() == 0 {
				return fmt.Errorf("got %d bytes, error %v", res.Slice.Len(), err)
			}
			return nil
		}, nothing
	},
	"a coordinator loads": func(p *Partition) (during, after func() error) {
		return func() error {
			_, err := p.CoordinatorLog().Read(0, 100)
			return err
		}, nothing
	},
	"a client looks up a time": func(p *Partition) (during, after func() error) {
		return func() error {
			_, err := p.ListOffset(0, ReadUncommitted, NoEpoch)
			return err
		}, nothing
	},
	"the follower catches up": func(p *Partition) (during, after func() error) {
		during = func() error {
			p.role.Load().leader.follow(2, 20)
			return nil
		}
		return during, func() error { return wantOffset("high watermark", p.Log().HighWatermark(), 20) }
	},
	"records are deleted": func(p *Partition) (during, after func() error) {
		during = func() error {
			p.DeleteRecords(5, time.Millisecond, func(int64, error) {})
			return nil
		}
		return during, func() error { return wantOffset("log start", p.StartOffset(), 5) }
	},
	"a transaction begins": func(p *Partition) (during, after func() error) {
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
}

func wantOffset(what string, got, want int64) error {
	if got != want {
		return fmt.Errorf("the %s is %d, want %d", what, got, want)
	}
	return nil
}

// The last step of a move closes one log and opens another. No request fails because of that, and nothing that it did is undone.
func TestRequestsDuringTheSwitchOfDirectories(t *testing.T) {
	for name, prepare := range switchCases {
		t.Run(name, func(t *testing.T) {
			at := 0
			for requestAt(t, at, prepare) {
				at++
			}
			if at < 10 && !t.Failed() {
				t.Errorf("the switch had only %d operations on files", at)
			}
		})
	}
}

// requestAt plays a case at one operation of the switch. It reports whether there was such an operation, and the case has held.
func requestAt(t *testing.T, at int, prepare switchCase) (held bool) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 1)
		p := d.partition("t", 0)
		d.fill(p, 0, 20)
		p.role.Load().leader.follow(2, 10)
		during, after := prepare(p)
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
