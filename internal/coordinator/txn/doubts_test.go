package txn

import (
	"math"
	"strings"
	"testing"

	"gregor/internal/protocol/ident"
)

// A partition leader has an open transaction whose marker may be missing from its log, and asks the
// coordinator for the outcome.
//
// Each case starts with a transaction that has written to topic "t", and then runs the listed
// steps. By default the leader asks because the topic was deleted and restored from the trash. The
// steps "recover" and "unclean" change the reason to a recovery or an unclean election.
func TestRulingsFollowTheHistoryOfTheProducer(t *testing.T) {
	for _, c := range []struct {
		version int16
		story   string
		want    Ruling
		state   State
	}{
		{2, "recover", RuledRunning, Ongoing},
		{2, "", RuledRunning, Ongoing},
		{2, "exhaust commit done recover", RuledCommit, CompleteCommit},
		{2, "exhaust abort done recover", RuledAbort, CompleteAbort},
		{2, "rename", RuledAbort, PrepareAbort},
		{2, "commit", RuledCommit, PrepareCommit},
		{2, "commit done recover", RuledCommit, CompleteCommit},
		{2, "abort done recover", RuledAbort, CompleteAbort},
		{2, "abort done t recover", RuledAbort, Ongoing},
		{2, "abort done t commit recover", RuledAbort, PrepareCommit},
		{2, "unclean", RuledRunning, Ongoing},
		{2, "commit done t write forget unclean", RuledAbort, CompleteAbort},
		{2, "abort unclean", RuledAborting, PrepareAbort},
		{2, "commit done t abort unclean", RuledCommit, PrepareAbort},
		{2, "commit done t commit done init unclean", RuledCommit, Empty},
		{2, "commit done t write abort done t commit done unclean", RuledAbort, CompleteCommit},
		{2, "commit strip unclean", RuledCommit, PrepareCommit},
		{2, "downgrade commit unclean", RuledCommit, PrepareCommit},
		{2, "commit done t exhaust abort done t write unclean", RuledRunning, Ongoing},
		{2, "commit done exhaust init t write unclean", RuledRunning, Ongoing},
		{0, "commit reported u commit elsewhere reported unclean", RuledCommitV1, CompleteCommit},
		{0, "init done init t commit reported unclean", RuledAbort, CompleteCommit},
		{0, "abort done recover t commit reported", RuledAbort, CompleteAbort},
		{0, "commit reported t write forget recover", RuledAbort, CompleteAbort},
		{0, "abort done init t commit unclean", RuledAbort, PrepareCommit},
		{2, "downgrade commit strip unclean", RuledCommit, PrepareCommit},
		{0, "commit reported t write unclean", RuledRunning, Ongoing},
		{0, "commit reported t write forget unclean", RuledAbort, CompleteAbort},
		{0, "abort reported init t commit reported unclean", RuledAbort, CompleteCommit},
		{0, "abort recover", RuledAbort, PrepareAbort},
		{0, "forget unclean", RuledAbort, CompleteAbort},
		{0, "commit unclean", RuledCommitV1, PrepareCommit},
		{0, "commit done t unclean", RuledRunning, Ongoing},
		{0, "abort reported t recover", RuledAbort, Ongoing},
		{0, "abort reported t commit done t commit unclean", RuledAbort, PrepareCommit},
		{0, "abort reported u abort elsewhere reported t unclean", RuledAbort, Ongoing},
		{0, "abort reported t write commit recover", RuledCommitV1, PrepareCommit},
		{0, "abort reported t write abort reported t unclean", RuledAbort, Ongoing},
		{0, "abort reported truncate t write unclean", RuledRunning, Ongoing},
		{0, "write truncate abort reported t unclean", RuledAbort, Ongoing},
		{0, "abort reported recreate t write unclean", RuledRunning, Ongoing},
		{0, "recover", RuledRunning, Ongoing},
		{0, "recover elect u", RuledRunning, Ongoing},
		{0, "recover commit elect", RuledCommitV1, PrepareCommit},
		{0, "recover u elect", RuledRunning, Ongoing},
		{0, "recreate write commit recover", RuledCommitV1, PrepareCommit},
		{0, "strip recover u", RuledRunning, Ongoing},
		{0, "recreate abort done t recover", RuledAbort, PrepareAbort},
		{0, "recreate abort done t commit recover", RuledAbort, PrepareCommit},
		{0, "abort done recover t recover", RuledAbort, Ongoing},
		{0, "", RuledAbort, PrepareAbort},
		{0, "abort done t commit", RuledAbort, PrepareCommit},
		{0, "abort done u recover", RuledAbort, PrepareAbort},
		{0, "abort done u recover t", RuledAbort, Ongoing},
		{0, "abort done recover t", RuledAbort, Ongoing},
		{0, "abort recover done t", RuledAbort, Ongoing},
		{0, "abort done recover t elect", RuledAbort, Ongoing},
		{0, "abort done init t recover", RuledAbort, Ongoing},
	} {
		w := endingWorld{world: newWorld()}
		d := w.play(c.version, "t "+c.story)
		stranger := Doubt{Producer: Producer{ID: 7}}
		before := len(w.log)
		got := w.answered[w.submit(&askRulings{[]Doubt{stranger, d, d}})].(map[int]Ruling)
		limit := before + 1
		if c.state == CompleteAbort {
			limit++ // without partitions, CompleteAbort is written at once too
		}
		if state := w.m.txns["a"].state; got[0] != RuledNothing || got[1] != c.want ||
			got[2] != c.want || state != c.state || len(w.log) > limit {
			t.Errorf("version %d, %q: the rulings are %v, with %d records and the state %v; want %v and %v",
				c.version, c.story, got, len(w.log)-before, state, c.want, c.state)
		}
	}
}

func TestStintsGiveWayToPartitions(t *testing.T) {
	w := endingWorld{world: newWorld()}
	add := &addPartitions{id: "a", producer: w.play(0, "t").Producer}
	for i := range int32(100) {
		add.partitions = append(add.partitions, ident.TopicPartition{Topic: "t", Partition: i})
	}
	w.config.MaxBatchBytes = 1000
	if err := w.answered[w.submit(add)].(addReply).err; err != nil || w.m.txns["a"].hasStints() {
		t.Errorf("a transaction that fits only without stints gets %v, and has %d bytes of them", err, len(w.m.txns["a"].stints))
	}
}

func TestAProducerKeepsFewPositionsOfAborts(t *testing.T) {
	for story, want := range map[string]int{
		"t abort reported t abort reported":                        1,
		"t abort reported init":                                    0,
		strings.Repeat("t abort elsewhere reported ", maxAborts+5): maxAborts,
	} {
		w := endingWorld{world: newWorld()}
		w.play(0, story)
		if got := len(w.m.txns["a"].history.aborts.decode()); got != want {
			t.Errorf("%.40q leaves %d positions, want %d", story, got, want)
		}
	}
}

func TestARulingWaitsUntilItsAbortIsCommitted(t *testing.T) {
	w := endingWorld{world: newWorld()}
	d := w.play(0, "t")
	w.hold = true
	if got := w.answered[w.submit(&askRulings{[]Doubt{d}})]; got != nil {
		t.Errorf("the answer %v comes while the next coordinator could still commit the transaction", got)
	}
}

// play runs the space-separated steps of a test case against the coordinator. It returns the
// question that a partition leader would ask about the outcome of the first transaction.
func (w endingWorld) play(version int16, story string) Doubt {
	p := w.answered[w.init("a")].(initReply).producer
	present := Stint{Topic: 1, Since: 3}
	d := Doubt{
		Producer: p, Partition: ident.TopicPartition{Topic: "t", Partition: 0},
		First: Position{Topic: 1, LeaderEpoch: 3}, MayBeSkipped: true, FromTrash: true,
	}
	end := Position{Topic: 1, LeaderEpoch: 3, Offset: 10}
	for step := range strings.FieldsSeq(story) {
		w.m.presentStint = func(ident.TopicPartition) Stint { return present }
		switch step {
		case "commit", "abort":
			p = w.answered[w.submit(&endTxn{id: "a", producer: p,
				commit: step == "commit", version: version, newID: 500})].(endReply).producer
		case "done":
			w.submit(&markersWritten{markers: w.m.txns["a"].sent})
		case "reported": // like "done", but with the log position of the marker
			w.submit(&markersWritten{w.m.txns["a"].sent, []Position{end}})
			end.Offset++
		case "downgrade":
			w.config.TransactionVersion = 0
		case "truncate":
			end.LeaderEpoch++
			end.Offset = 0
		case "elsewhere":
			end.Partition++
		case "unclean":
			d.FromTrash, d.MayBeSkipped = false, false
			w.elect()
		case "forget": // the coordinator's log loses its last record
			w.log = w.log[:len(w.log)-1]
		case "init":
			p = w.answered[w.submit(&initProducer{id: "a", timeoutMs: 60_000, newID: 500})].(initReply).producer
		case "recover":
			d.FromTrash = false
			present.Since++
			w.elect()
		case "recreate":
			present = Stint{Topic: 2}
			end = Position{Topic: 2}
		case "write": // produces records, and makes the leader ask about their transaction
			d.First, d.Producer = end, p
			end.Offset++
			w.submit(&addPartitions{id: "a", producer: p, partitions: []ident.TopicPartition{d.Partition}, verifyOnly: true})
		case "strip": // drop the last record's headers, as if an older release had written it
			w.log[len(w.log)-1].Headers = nil
		case "exhaust":
			p.Epoch = math.MaxInt16 - 1
			w.m.txns["a"].epoch = p.Epoch
			d.Producer = p
		case "elect":
			w.elect()
		case "rename":
			d.Renamed = true
		default:
			w.submit(&addPartitions{
				id: "a", producer: p, partitions: []ident.TopicPartition{{Topic: step, Partition: 0}}, version: version,
			})
		}
	}
	return d
}
