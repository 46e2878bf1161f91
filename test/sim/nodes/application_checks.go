package nodes

import (
	"fmt"
	"slices"
	"strconv"

	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// mustWork reports whether the application's transactions are expected to commit now. They are if
// all partitions involved are expected to be available, except in two cases:
//   - A broker has a slow disk. It stays the leader, but its fsyncs can exceed the application's
//     timeout.
//   - Other brokers cannot connect to a leader. It still accepts records. But as in Kafka, a
//     transaction needs connections in both directions between the coordinator and the leaders.
func (a *application) mustWork() bool {
	if a.world.known.leaderStays {
		return false
	}
	for _, m := range a.world.brokers() {
		if f := m.diskFault.Load(); f != nil && f.longest == slowestCall {
			return false
		}
	}
	return !slices.ContainsFunc(a.neededPartitions(), func(name partitionName) bool {
		return !a.world.mustServe(name, a.topic.replicas[0], a.topic.minISR)
	})
}

// neededPartitions returns the partitions of the output topic and of the coordinators.
func (a *application) neededPartitions() []partitionName {
	names := a.partitions()
	for _, topic := range coordinatorTopics {
		names = append(names, partitionName{topic, 0})
	}
	return names
}

// awaitCommit waits until one more transaction is committed.
func (a *application) awaitCommit() {
	before := a.commits.Load()
	a.world.await("no transaction is committed", func() error {
		if a.commits.Load() == before {
			return *a.lastErr.Load()
		}
		return nil
	})
}

// finish stops the application, and checks the result. A read_committed consumer must see each
// committed transaction in full, once and in order, and nothing of an aborted transaction. The
// group's offset must be that of the last committed transaction.
func (a *application) finish() {
	w := a.world
	a.awaitCommit()
	a.stop()
	<-a.stopped
	a.producer = nil
	w.await("the last transaction does not end", a.initProducer)
	var visible []int
	for i, name := range a.partitions() {
		var numbers []int
		w.await("committed records cannot be read", func() (err error) {
			numbers, err = a.readCommitted(name)
			return err
		})
		if i > 0 && !slices.Equal(numbers, visible) {
			w.fail("a transaction is not atomic: one partition shows %v, and another %v", visible, numbers)
		}
		visible = numbers
	}
	var want []int
	for number, known := range a.outcomes {
		if known == committed || known == undecided && slices.Contains(visible, number) {
			want = append(want, number)
		}
	}
	if !slices.Equal(visible, want) {
		w.fail("read_committed shows the transactions %v, want %v", visible, want)
	}
	a.checkOffset(int64(want[len(want)-1]))
}

// readCommitted returns the numbers of the transactions that a consumer sees in a partition. An
// open transaction is an error.
func (a *application) readCommitted(name partitionName) (numbers []int, err error) {
	v, err := a.world.anyView()
	if err != nil {
		return nil, err
	}
	addr, epoch, err := v.leader(name)
	if err != nil {
		return nil, err
	}
	for next, end := int64(0), int64(1); next < end; {
		req := fetchRequest(name, epoch, next)
		req.IsolationLevel = 1
		resp, err := askBroker[*kmsg.FetchResponse](a.client, addr, req)
		if err != nil {
			return nil, err
		}
		got := resp.Topics[0].Partitions[0]
		end = got.HighWatermark
		if len(got.RecordBatches) == 0 {
			return nil, fmt.Errorf("%v is stable up to offset %d of %d", name, got.LastStableOffset, end)
		}
		for batch, rest, err := record.Next(got.RecordBatches); err == nil; batch, rest, err = record.Next(rest) {
			next = batch.NextOffset()
			covers := func(t kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
				return t.ProducerID == batch.ProducerID() && t.FirstOffset < next
			}
			if batch.IsControl() {
				got.AbortedTransactions = slices.DeleteFunc(got.AbortedTransactions, covers)
			} else if !slices.ContainsFunc(got.AbortedTransactions, covers) {
				for _, value := range recordsOf(batch) {
					number, _ := strconv.Atoi(value)
					numbers = append(numbers, number)
				}
			}
		}
	}
	return numbers, nil
}

func (a *application) checkOffset(want int64) {
	topics := []kmsg.OffsetFetchRequestGroupTopic{{Topic: a.topic.name, Partitions: []int32{0}}}
	req := &kmsg.OffsetFetchRequest{Version: 9, RequireStable: true}
	req.Groups = []kmsg.OffsetFetchRequestGroup{{Group: applicationGroup, MemberEpoch: -1, Topics: topics}}
	a.world.await("offsets cannot be fetched", func() error {
		resp, err := askCoordinator[*kmsg.OffsetFetchResponse](a.client, applicationGroup, req)
		if err != nil {
			return err
		}
		if got := resp.Groups[0].Topics[0].Partitions[0].Offset; got != want {
			a.world.fail("a transaction is not atomic: the group has the offset of transaction %d, but the last committed one is %d",
				got, want)
		}
		return nil
	})
}
