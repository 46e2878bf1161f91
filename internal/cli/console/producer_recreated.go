package console

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"gregor/internal/base/wake"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// unsentRecords collects the records that have failed because their topic was deleted.
//
// Kafka's producer follows a topic's name, so it goes on in a topic that is created again. Our
// client library follows the topic's id. Once it sees another id, it fails every record, so no
// later record can overtake these. A record also fails in this way if it runs out of retries at a
// broker that does not know the id yet. Later records may then succeed; see takeOvertaken.
type unsentRecords struct {
	arrived chan struct{} // has a value when a record was added

	mu      sync.Mutex
	records []unsentRecord
}

type unsentRecord struct {
	*kgo.Record
	position int64 // in the input
}

func (u *unsentRecords) add(r unsentRecord) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.records = append(u.records, r)
	wake.Up(u.arrived)
}

// take removes all records, and returns them in the order of the input. They do not fail in that
// order: the library starts to fail new records a moment before it fails the buffered ones.
func (u *unsentRecords) take() (records []*kgo.Record) {
	u.mu.Lock()
	defer u.mu.Unlock()
	slices.SortFunc(u.records, func(a, b unsentRecord) int { return cmp.Compare(a.position, b.position) })
	for _, r := range u.records {
		records = append(records, r.Record)
	}
	u.records = nil
	return records
}

// takeOvertaken removes the records that precede a written record in its partition. They cannot be
// sent again without changing the order.
func (u *unsentRecords) takeOvertaken(partition int32, position int64) (overtaken []*kgo.Record) {
	u.mu.Lock()
	defer u.mu.Unlock()
	kept := u.records[:0]
	for _, r := range u.records {
		if r.Partition == partition && r.position < position {
			overtaken = append(overtaken, r.Record)
		} else {
			kept = append(kept, r)
		}
	}
	u.records = kept
	return overtaken
}

// forNewClient copies a record without the state that the old client has stored in it.
func forNewClient(r *kgo.Record) *kgo.Record {
	return &kgo.Record{Topic: r.Topic, Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp}
}

// keepOrLog receives the result of the first attempt for the record at a position of the input. A
// success arrives after the results of the earlier records of its partition.
func (p *consoleProducer) keepOrLog(position int64, r *kgo.Record, err error) {
	switch {
	case err == nil:
		for _, overtaken := range p.unsent.takeOvertaken(r.Partition, position) {
			p.log(overtaken, kerr.UnknownTopicID)
		}
	case errors.Is(err, kerr.UnknownTopicID):
		p.unsent.add(unsentRecord{r, position})
	default:
		p.log(r, err)
	}
}

// sendAndWait sends a record for --sync, and sends it once more if its topic was deleted.
func (p *consoleProducer) sendAndWait(ctx context.Context, r *kgo.Record) error {
	send := func(r *kgo.Record) error {
		return p.sender.Wait(func(ctx context.Context) error { return p.client.ProduceSync(ctx, r).FirstErr() })
	}
	if err := send(r); !errors.Is(err, kerr.UnknownTopicID) {
		return err
	}
	if err := p.reconnect(ctx, r.Topic); err != nil {
		return err
	}
	return send(forNewClient(r))
}

// flush waits for the results of all records. It sends those whose topic was deleted once more.
//
// They go through a new client, which has a new producer id. The old client could be told to forget
// the topic, but would then number its batches from 0 again. If the topic had not really changed,
// the broker would take these batches for repetitions, and drop them.
func (p *consoleProducer) flush(ctx context.Context) error {
	err := p.sender.Flush()
	records := p.unsent.take()
	if len(records) == 0 {
		return err
	}
	if err == nil {
		err = p.reconnect(ctx, records[0].Topic)
	}
	if err != nil {
		for _, r := range records {
			p.log(r, kerr.UnknownTopicID)
		}
		return err
	}
	for _, r := range records {
		p.sender.Send(forNewClient(r), p.log)
	}
	return p.sender.Flush()
}

func (p *consoleProducer) reconnect(ctx context.Context, topic string) error {
	p.warn("WARN The topic %s was deleted. The next records go to the topic of this name, once it exists again.\n", topic)
	p.sender.Close()
	if err := p.connect(ctx); err != nil {
		return err
	}
	return p.waitForTopic(ctx, topic)
}
