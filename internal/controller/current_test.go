package controller

import (
	"testing"

	"gregor/internal/tagged"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestControllerProvesAtMostTwiceASecondThatItIsActive(t *testing.T) {
	m := newScenario(t, nil).m
	for _, step := range []struct {
		nowMs   int64
		records int
	}{{1000, 1}, {1499, 0}, {1500, 1}} {
		offset, records := m.currentOffset(env{nowMs: step.nowMs}, nil)
		if len(records) != step.records || offset != m.hard.image.Offset()+int64(step.records) {
			t.Errorf("%+v: got offset %d and the records %v", step, offset, records)
		}
	}
}

// Its disk may be full, and may need the remote store to become free.
func TestOnlyVoterNamesItsOffsetWithoutWriting(t *testing.T) {
	c := openAt(t, t.TempDir())
	beat := &kmsg.BrokerHeartbeatRequest{BrokerID: 1, BrokerEpoch: registerOne(t, c)}
	tagged.SetMetadataOffset(&beat.UnknownTags, 0)
	want := c.Committed().Offset()
	resp := do[*kmsg.BrokerHeartbeatResponse](t, c, beat)
	if got := tagged.MetadataOffset(&resp.UnknownTags); got != want {
		t.Errorf("got offset %d, want %d", got, want)
	}
}
