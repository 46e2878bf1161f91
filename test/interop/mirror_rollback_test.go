package interop

import (
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// TestKafkaTakesOverAFormerMirror starts Apache Kafka on a directory whose topics were mirrored and
// then opened by a failover, and gregor again after it.
func TestKafkaTakesOverAFormerMirror(t *testing.T) {
	t.Parallel()
	const transactions, emptied, group = "former-transactions", "former-emptied", "former-group"
	f := newFollowing(t, kit.Start(t, kit.Options{Ours: true, Extra: withACLs}).Addr, withACLs...)
	f.writeTransactions(transactions)
	f.createAtSource(emptied, 1)
	kit.Produce(t, manualProducer(t, f.source), numbered(emptied, 0, 30)...)
	f.deleteAtSource(emptied, 30)
	commitAt(t, f.theirs, group, kadm.Offset{Topic: transactions, At: 2, Metadata: "text"})
	changeACLs(t, f.source, "ann", "--add --allow-principal --operation Read --topic "+emptied)
	f.create("former-")
	f.awaitCopy(transactions, emptied)
	awaitCommit(t, f.ours, group, transactions, 2)
	f.must("failover", "--execute")

	running, ends := f.target, int64(30)
	for _, apache := range []bool{true, false} {
		kit.Must(t, running.Stop())
		running = kit.Start(t, kit.Options{
			Apache: apache, Ours: !apache, Dir: f.target.Dir, Port: f.target.Port, Extra: append(briskGroups(), withACLs...),
		})
		kit.Eventually(t, func() error { return kit.Whole(kit.Context(t), f.ours, 1) })
		if got := awaitCommit(t, f.ours, group, transactions, 2); got.Metadata != "text" {
			t.Errorf("the copied commit is %+v, want the source's metadata", got)
		}
		f.awaitACLs("ann", "ALLOW READ LITERAL TOPIC "+emptied+" *")
		var committed []*kgo.Record
		readCommitted(t, running.Addr, transactions, func(r *kgo.Record) { committed = append(committed, r) })
		kit.SameRecords(t, kit.ReadPartition(t, f.source, transactions, 0, 2)[:2], committed)
		next := numbered(emptied, 0, 1)[0]
		kit.Produce(t, manualProducer(t, running.Addr), next)
		if next.Offset != ends {
			t.Errorf("a new record has the offset %d, want %d", next.Offset, ends)
		}
		ends++
	}
	kit.Must(t, running.Stop())
	dumpCompacted(t, filepath.Join(running.Dir, transactions+"-0"))
}
