package fetch

import (
	"testing"

	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A fetch session must include a partition in the first response after an error, even if it has no
// records and unchanged offsets. That happens when all records are in remote storage. A follower on
// a new disk needs this error-free response before it can join the ISR.
func TestFirstAnswerAfterAnErrorIsSent(t *testing.T) {
	var p sessionPartition
	answer := wire.FetchPartition{ErrorCode: kerr.OffsetMovedToTieredStorage.Code, HighWatermark: 16, PreferredReadReplica: -1}
	p.noteAnswer(&answer)
	answer.ErrorCode = 0
	if !p.noteAnswer(&answer) {
		t.Error("the first answer after the error is left out")
	}
	if p.noteAnswer(&answer) {
		t.Error("the same answer is sent twice")
	}
}

func TestOffsetsAreSentAgainAfterADivergingEpoch(t *testing.T) {
	var p sessionPartition
	answer := wire.FetchPartition{HighWatermark: 5, PreferredReadReplica: -1, Diverging: &wire.EpochEnd{EndOffset: 5}}
	p.noteAnswer(&answer)
	answer.Diverging = nil
	if !p.noteAnswer(&answer) {
		t.Error("a follower that has truncated its log does not get the high watermark")
	}
	if p.noteAnswer(&answer) {
		t.Error("the same offsets are sent a third time")
	}
}
