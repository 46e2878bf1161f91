package controller

import (
	"testing"
	"testing/synctest"

	"gregor/internal/config"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestControllerProvesAtMostTwiceASecondThatItIsActive(t *testing.T) {
	m := newScenario(t, nil).m
	values, _, err := config.ParseBroker(map[string]string{"node.id": "1"})
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		nowMs   int64
		records int
	}{{1000, 1}, {1499, 0}, {1500, 1}} {
		var d decision
		end := m.proveMetadataEnd(env{nowMs: step.nowMs, config: values}, &d)
		if len(d.records) != step.records || end.Offset != m.hard.image.Offset()+int64(step.records) {
			t.Errorf("%+v: got %+v and the records %v", step, end, d.records)
		}
	}
}

// A controller that is the only voter must report the end of the metadata log without writing to
// it. The disk may be full, and the broker may need this answer before it can free space through
// tiered storage.
func TestOnlyVoterNamesItsOffsetWithoutWriting(t *testing.T) {
	c := openAt(t, t.TempDir())
	beat := &kmsg.BrokerHeartbeatRequest{BrokerID: 1, BrokerEpoch: registerOne(t, c)}
	logreport.AskForMetadataEnd(&beat.UnknownTags)
	want := logreport.MetadataEnd{Offset: c.Committed().Offset(), Epoch: c.Committed().Epoch()}
	resp := do[*kmsg.BrokerHeartbeatResponse](t, c, beat)
	if got := logreport.MetadataEndOf(&resp.UnknownTags); got == nil || *got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestNoHeartbeatWaitsForTheProof(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, j := shell(t, nil)
		beat := &kmsg.BrokerHeartbeatRequest{BrokerID: 1, BrokerEpoch: registerOne(t, c)}
		logreport.AskForMetadataEnd(&beat.UnknownTags)
		j.hold()
		for range 2 {
			resp := do[*kmsg.BrokerHeartbeatResponse](t, c, beat)
			if end := logreport.MetadataEndOf(&resp.UnknownTags); end == nil || end.Offset != c.Committed().Offset()+1 {
				t.Errorf("got %+v, want the offset after %d", end, c.Committed().Offset())
			}
		}
	})
}
