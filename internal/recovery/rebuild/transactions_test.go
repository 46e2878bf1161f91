package rebuild

import (
	"slices"
	"testing"

	"gregor/internal/metadata"
)

func TestWhichPartitionsMayHaveMissedMarkers(t *testing.T) {
	open := logOf("orders", 0)
	open.HasOpenTxn = true
	later := open
	later.LatestEpoch++
	longer := open
	longer.EndOffset++
	restored := later
	restored.EndOffset++
	stray := func(r Replica) Replica {
		r.Stray = true
		return r
	}
	trashed := func(r Replica) Replica {
		r.Trashed = true
		return stray(r)
	}
	coordinator := logOf(transactionTopic, 0)
	for name, c := range map[string]struct {
		on2, on3 Replica
		waits    bool
	}{
		"served all the time":                       {open, coordinator, false},
		"in the trash":                              {trashed(open), stray(coordinator), true},
		"without an open transaction":               {trashed(logOf("orders", 0)), coordinator, false},
		"on a leader that has missed the deletion":  {longer, trashed(logOf("orders", 0)), true},
		"while only another partition shows it":     {open, trashed(logOf("orders", 1)), true},
		"restored while a broker was away":          {trashed(open), restored, false},
		"on a leader whose epoch has no records":    {trashed(open), later, true},
		"set aside":                                 {stray(open), coordinator, true},
		"set aside together with the coordinators":  {stray(open), stray(coordinator), false},
		"set aside because the replica was removed": {stray(open), longer, false},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHistory(2, 3).with(1, 2000, topicRecords("orders", 2, 3)...)
			seen := h.with(1, 3000, noOps(1)...).mark()
			r := mustRebuild(t, Settings{WithStrays: true}, []*Directory{dirOf(2, seen, c.on2), dirOf(3, seen, c.on3)}, h.copy("", Replaced))
			topic := r.Image.Topic("orders")
			p := topic.Partitions[0]
			if p.IsComingBack() != c.waits || (topic.Comeback != nil) != c.waits {
				t.Fatalf("the topic has %+v and the partition %+v, want them to wait: %t", topic.Comeback, p.Comeback, c.waits)
			}
			if c.waits && (p.Comeback.Result(metadata.OpenTxn{}) != metadata.TxnUnknown || !slices.Equal(p.Comeback.Unlisted, p.Replicas)) {
				t.Errorf("the partition has %+v, want unknown results, and all lists missing", p.Comeback)
			}
		})
	}
}
