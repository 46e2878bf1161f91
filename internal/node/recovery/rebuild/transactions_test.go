package rebuild

import (
	"slices"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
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
	coordinator := logOf(ident.TransactionsTopic, 0)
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
			r := mustRebuild(t, Settings{WithStrays: true},
				[]*Directory{dirOf(2, seen, c.on2), dirOf(3, seen, c.on3)}, h.copy("", Replaced))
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

func TestAPartitionOnAnUnseenBrokerWaitsWithItsTopic(t *testing.T) {
	second := &metadata.PartitionRecord{TopicID: idOf("orders"), PartitionID: 1, Replicas: []int32{3}, ISR: []int32{3}, Leader: 3}
	h := newHistory(2, 3).with(1, 2000, append(topicRecords("orders", 2), second)...)
	for _, isStray := range []bool{false, true} {
		l := logOf("orders", 0)
		l.Stray = isStray
		p := mustRebuild(t, Settings{}, []*Directory{dirOf(2, h.mark(), l)}, h.copy("", Replaced)).Image.Partition("orders", 1)
		if p.IsComingBack() != isStray || isStray && p.Comeback.LeaderEpoch != p.LeaderEpoch {
			t.Errorf("beside a stray log (%t) the partition has %+v in epoch %d", isStray, p.Comeback, p.LeaderEpoch)
		}
	}
}

func TestTheTransactionsOfATopicThatWasDeletedAgainCount(t *testing.T) {
	id := idOf("orders")
	h := newHistory(2).with(1, 2000, topicRecords("orders", 2)...).with(1, 3000, &metadata.RemoveTopicRecord{TopicID: id, ExpiresMs: 9000})
	l := Replica{Topic: "orders", TopicID: id, LatestEpoch: 100, Stray: true, Trashed: true, HasOpenTxn: true}
	r := mustRebuild(t, Settings{}, []*Directory{dirOf(2, h.mark(), l)}, h.copy("", Replaced))
	if c := r.Image.KeptPartition(id, 0).Comeback; c.LeaderEpoch <= l.LatestEpoch {
		t.Errorf("the partition has %+v, want an epoch above that of its log", c)
	}
	expectText(t, r.Losses, "deleted topic orders has open transactions")
}

func TestThePlanSaysWhatBecomesOfOpenTransactions(t *testing.T) {
	h := newHistory(2).with(1, 2000, topicRecords("orders", 2)...)
	losses := func(logs ...Replica) []string {
		seen := h.with(1, 3000, noOps(1)...).mark()
		return mustRebuild(t, Settings{}, []*Directory{dirOf(2, seen, logs...)}, h.copy("", Replaced)).Losses
	}
	orders := logOf("orders", 0)
	expectText(t, losses(orders), "!open transactions")
	orders.HasOpenTxn = true
	expectText(t, losses(orders, logOf(ident.TransactionsTopic, 0)), "Those that still run go on", "!no source has")
	expectText(t, losses(orders), "no source has __transaction_state")
}
