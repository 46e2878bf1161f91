package console

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"gregor/internal/cli/client"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// deletionOptions returns the client's options for a topic that is deleted while the tool runs.
func deletionOptions(props map[string]string) []kgo.Opt {
	// Like Kafka's producer, retry for delivery.timeout.ms while the topic is missing.
	opts := []kgo.Opt{kgo.UnknownTopicRetries(-1)}
	// Without acknowledgements only the metadata shows a deletion, so read it more often.
	maxAge, _ := client.Duration(props, "metadata.max.age.ms", time.Hour) // client.New reports an invalid value
	if strings.TrimSpace(props["acks"]) == "0" && maxAge > time.Second {
		opts = append(opts, kgo.MetadataMaxAge(time.Second))
	}
	return opts
}

// unsentRecords collects the records that have failed because their topic was deleted.
//
// Kafka's producer follows a topic's name, so it goes on in a topic that is created again. Our
// client library follows the topic's id. Once it sees another id, it fails every record, so no
// later record can overtake these.
type unsentRecords struct {
	arrived chan struct{} // has a value when a record was added

	mu      sync.Mutex
	records []*kgo.Record
}

func (u *unsentRecords) add(r *kgo.Record) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.records = append(u.records, &kgo.Record{Topic: r.Topic, Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp})
	select {
	case u.arrived <- struct{}{}:
	default:
	}
}

func (u *unsentRecords) take() []*kgo.Record {
	u.mu.Lock()
	defer u.mu.Unlock()
	records := u.records
	u.records = nil
	return records
}

// keepOrLog receives the result of a record's first attempt.
func (p *consoleProducer) keepOrLog(r *kgo.Record, err error) {
	if errors.Is(err, kerr.UnknownTopicID) {
		p.unsent.add(r)
		return
	}
	p.log(r, err)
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
		p.sender.Send(r, p.log)
	}
	return p.sender.Flush()
}

func (p *consoleProducer) reconnect(ctx context.Context, topic string) error {
	p.warn("WARN The topic %s was deleted. The next records go to the topic that now has this name.\n", topic)
	p.sender.Close()
	if err := p.connect(ctx); err != nil {
		return err
	}
	return p.waitForTopic(ctx, topic)
}
