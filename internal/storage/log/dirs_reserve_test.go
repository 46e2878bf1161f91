package log

import (
	"errors"
	"strings"
	"testing"
	"time"

	"gregor/internal/protocol/record"
	"gregor/test/kit"
)

func TestGroupsLeaveTheLastPartOfTheReserveToTheWritesThatFreeSpace(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		f := newDirsFixture(t)
		f.o.Paths = []string{"/a"}
		f.o.Reserve = func() int64 { return 80_000 }
		d := f.open()
		defer f.close(d)
		f.disk.SetLimit(f.disk.Used() + 70_000)
		time.Sleep(2 * spaceInterval)
		batch := func() []byte { return batchAt(time.Now().UnixMilli(), strings.Repeat("x", 500)) }
		offsets := f.create(d, "__consumer_offsets", 0)
		var err error
		for err == nil {
			_, err = offsets.AppendLeader(batch(), 0, Coordinator)
		}
		if !errors.Is(err, ErrNoSpace) || offsets.EndOffset() < 50 {
			t.Fatalf("after %d commits: %v", offsets.EndOffset(), err)
		}
		transactions := f.create(d, "__transaction_state", 0)
		for err = nil; err == nil; {
			_, err = transactions.AppendLeader(batch(), 0, Coordinator)
		}
		if !errors.Is(err, ErrNoSpace) || transactions.EndOffset() == 0 {
			t.Fatalf("after %d steps of transactions: %v", transactions.EndOffset(), err)
		}
		if _, err := f.create(d, "__remote_log_metadata", 0).AppendLeader(batch(), 0, Client); err != nil {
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
