package logdirs

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logtest"
)

func TestGroupsLeaveTheLastPartOfTheReserveToTheWritesThatFreeSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newDirsFixture(t)
		f.o.Paths = []string{"/a"}
		f.o.Reserve = func() int64 { return 80_000 }
		d := f.open()
		defer f.close(d)
		f.disk.SetLimit(f.disk.Used() + 70_000)
		time.Sleep(2 * spaceInterval)
		batch := func() []byte { return logtest.BatchAt(time.Now().UnixMilli(), strings.Repeat("x", 500)) }
		offsets := f.create(d, "__consumer_offsets", 0)
		var err error
		for err == nil {
			_, err = appendLeader(offsets, batch(), 0, log.Coordinator)
		}
		if !errors.Is(err, log.ErrNoSpace) || offsets.EndOffset() < 50 {
			t.Fatalf("after %d commits: %v", offsets.EndOffset(), err)
		}
		transactions := f.create(d, "__transaction_state", 0)
		for err = nil; err == nil; {
			_, err = appendLeader(transactions, batch(), 0, log.Coordinator)
		}
		if !errors.Is(err, log.ErrNoSpace) || transactions.EndOffset() == 0 {
			t.Fatalf("after %d steps of transactions: %v", transactions.EndOffset(), err)
		}
		if _, err := appendLeader(f.create(d, "__remote_log_metadata", 0), batch(), 0, log.Client); err != nil {
			t.Errorf("a leader cannot record a copy: %v", err)
		}
		if _, err := f.create(d, "__remote_log_metadata", 1).AppendFollower(batch()); err != nil {
			t.Errorf("a follower cannot record a copy: %v", err)
		}
		if _, err := f.create(d, "t", 0).AppendFollower(record.EndTxnBatch(7, 0, false, 0, 1)); err != nil {
			t.Errorf("a follower cannot end a transaction: %v", err)
		}
	})
}
