package fetcher

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// unsettledFollower has a log whose truncation leaves only records without leader epochs.
type unsettledFollower struct {
	emptyFollower
	result error
}

func (*unsettledFollower) TruncateDiverged(int32, int64) error { return nil }
func (*unsettledFollower) Position() (Position, error)         { return Position{}, ErrMustWait }

func (f *unsettledFollower) InBackground(work func() error, _ func(error)) { f.result = work() }

func TestTruncationSucceedsAlthoughTheLogMustSettleAfterwards(t *testing.T) {
	f := &unsettledFollower{}
	m := newMachine(&Options{}, 1)
	m.truncateDiverged(&followedPartition{f: f, at: -1}, kmsg.FetchResponseTopicPartitionDivergingEpoch{})
	if f.result != nil {
		t.Errorf("the truncation fails with %v", f.result)
	}
}
