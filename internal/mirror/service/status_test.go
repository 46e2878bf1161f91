package service

import (
	"errors"
	"strings"
	"testing"
	"time"

	"gregor/internal/mirror"
	"gregor/internal/mirror/copier"
	"gregor/internal/storage/replica"
)

var testTime = time.UnixMilli(1_000_000_000)

func ago(seconds int) time.Time { return testTime.Add(-time.Duration(seconds) * time.Second) }

func TestTheLagIsWhatAFailoverWouldLose(t *testing.T) {
	state := replica.MirrorState{HighWatermark: 8, Cut: 8, End: 10}
	for _, test := range []struct {
		name     string
		progress copier.Progress
		isPaused bool
		lag      int64
		seconds  float64
	}{
		{"only the commit is missing", copier.Progress{SourceEnd: 10, SyncedAt: ago(1)}, false, 2, 0},
		{"behind", copier.Progress{SourceEnd: 30, SyncedAt: ago(1)}, false, 22, 1},
		{"the source has deleted records", copier.Progress{SourceStart: 25, SourceEnd: 30, SyncedAt: ago(1)}, false, 5, 1},
		{"the source is silent", copier.Progress{SourceEnd: 10, SyncedAt: ago(60)}, false, 2, 60},
		{"the source was never heard", copier.Progress{SourceEnd: -1, SyncedAt: ago(60)}, false, mirror.Unknown, 60},
		{"paused without news", copier.Progress{SourceEnd: 10, SyncedAt: ago(60)}, true, 2, 0},
		{"paused with news", copier.Progress{SourceEnd: 11, SyncedAt: ago(60)}, true, 3, 60},
		{"paused with an error", copier.Progress{SourceEnd: 10, SyncedAt: ago(60), Err: errors.New("down")}, true, 2, 60},
	} {
		lag, behind := lagOf(&test.progress, &state), behindOf(&test.progress, &state, test.isPaused, testTime)
		if lag != test.lag || behind.Seconds() != test.seconds {
			t.Errorf("%s: got %d offsets and %v, want %d and %v s", test.name, lag, behind, test.lag, test.seconds)
		}
	}
}

func TestANewLeaderCountsFromTheNewestRecordWithinWhatIsPossible(t *testing.T) {
	progress := copier.Progress{CaughtUpAt: ago(1000), SyncedAt: ago(10)}
	for name, test := range map[string]struct{ newest, want time.Time }{
		"not read yet":           {time.Time{}, ago(10)},
		"before the election":    {ago(500), ago(500)},
		"older than the mirror":  {ago(5000), ago(1000)},
		"a time in the future":   {ago(-5000), ago(10)},
		"a batch without a time": {time.UnixMilli(-1), ago(1000)},
	} {
		if got := syncedBefore(&progress, test.newest); !got.Equal(test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

func TestOnlyATransactionThatTheSourceHasEndedLacksItsMarker(t *testing.T) {
	state := replica.MirrorState{Stable: 4, HighWatermark: 10, End: 10}
	for _, test := range []struct {
		name     string
		progress copier.Progress
		want     bool
	}{
		{"open at the source too", copier.Progress{SourceStable: 4, SourceEnd: 10}, false},
		{"the marker is not copied yet", copier.Progress{SourceStable: 11, SourceEnd: 11}, false},
		{"the marker came during the answer", copier.Progress{SourceStable: 11, SourceEnd: 10}, false},
		{"the marker is gone", copier.Progress{SourceStable: 10, SourceEnd: 10}, true},
	} {
		if got := errorOf(&test.progress, &state); strings.Contains(got, "transaction at offset 4") != test.want {
			t.Errorf("%s: got the error %q", test.name, got)
		}
	}
}
