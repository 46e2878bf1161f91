package share

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/record"
	"gregor/internal/replica"
	"gregor/internal/share/flight"
)

// deadLetterSetting marks a topic that share groups may write to. Without it, whoever may configure a group could write to any topic.
const deadLetterSetting = "errors.deadletterqueue.group.enable"

// errNoQueue means that the settings do not allow the dead-letter queue. Trying again does not help.
var errNoQueue = errors.New("the dead-letter queue cannot be used")

// sendDeadLetters writes records to the dead-letter queue, and then archives them. While the queue is unavailable they stay in the window,
// so the group stops before it loses one. A record may be written twice.
func (p *partition) sendDeadLetters(dead []flight.Dead) {
	for pause := firstPause; len(dead) > 0 && p.ctx.Err() == nil; {
		err := p.sendRange(dead[0])
		if errors.Is(err, errNoQueue) {
			p.logger().Error("records are given up without a dead letter", "first_offset", dead[0].First, "last_offset", dead[0].Last, "error", err.Error())
		} else if err != nil {
			if pause = min(2*pause, 10*time.Second); pause > time.Second {
				p.logger().Warn("cannot write to the dead-letter queue; trying again", "queue", p.settings().DeadLetterTopic, "error", err.Error())
			}
			sleep(p.ctx, pause)
			continue
		}
		p.change(func(w *flight.Window) bool {
			w.Archive(dead[0].First, dead[0].Last)
			p.archiving = len(dead) > 1
			return true
		})
		dead, pause = dead[1:], firstPause
	}
}

// queue returns the dead-letter topic and the size of its largest batch.
func (p *partition) queue(s *Settings) (*metadata.Topic, int, error) {
	name := s.DeadLetterTopic
	if name == "" || strings.HasPrefix(name, "__") || !strings.HasPrefix(name, s.DeadLetterPrefix) {
		return nil, 0, fmt.Errorf("%w: its name %q must begin with errors.deadletterqueue.topic.name.prefix=%s", errNoQueue, name, s.DeadLetterPrefix)
	}
	topic := p.m.o.Image().Topic(name)
	switch {
	case topic != nil:
	case s.DeadLetterCreate:
		err := p.m.o.Create(p.ctx, name, map[string]string{deadLetterSetting: "true", "message.timestamp.type": "LogAppendTime"})
		return nil, 0, cmp.Or(err, replica.ErrUnknownPartition)
	default:
		return nil, 0, fmt.Errorf("%w: create the topic %s with %s=true", errNoQueue, name, deadLetterSetting)
	}
	v, err := p.m.o.TopicConfig(name)
	if err != nil || !v.Bool(deadLetterSetting) {
		return nil, 0, cmp.Or(err, fmt.Errorf("%w: set %s=true for the topic %s", errNoQueue, deadLetterSetting, name))
	}
	return topic, v.Int("max.message.bytes"), nil
}

func (p *partition) sendRange(d flight.Dead) error {
	s := p.settings()
	topic, maxBytes, err := p.queue(s)
	if err != nil {
		return err
	}
	batch := record.NewBuilder(record.BuilderOptions{})
	flush := func() error {
		if batch.Count() == 0 {
			return nil
		}
		defer batch.Reset(record.BuilderOptions{})
		return p.m.produce(p.ctx, topic, p.key.Partition%int32(len(topic.Partitions)), batch.Build())
	}
	err = p.eachRecord(d.First, d.Last, func(r record.Record) error {
		letter := record.Record{Key: r.Key, Value: r.Value, Headers: p.headers(r.Offset, d)}
		if !s.DeadLetterCopy || record.HeaderSize+sizeOf(letter) > maxBytes { // the headers say where the record is
			letter.Key, letter.Value = nil, nil
		}
		if record.HeaderSize+batch.Len()+sizeOf(letter) > maxBytes {
			if err := flush(); err != nil {
				return err
			}
		}
		batch.Append(time.Now().UnixMilli(), letter.Key, letter.Value, letter.Headers...)
		return nil
	})
	if err != nil {
		return err
	}
	return flush()
}

// headers returns Kafka's headers of a dead letter.
func (p *partition) headers(offset int64, d flight.Dead) []record.Header {
	why := "Offset delivery count exceeded the threshold."
	if d.Rejected {
		why = "Offset rejected by client."
	}
	h := func(name string, value any) record.Header {
		return record.Header{Key: "__dlq.errors." + name, Value: fmt.Append(nil, value)}
	}
	return []record.Header{
		h("topic", p.replica.Topic()), h("partition", p.key.Partition), h("offset", offset), h("group", p.key.Group), h("delivery.count", d.Deliveries), h("message", why),
	}
}

// sizeOf returns an upper limit for the size of a record in a batch.
func sizeOf(r record.Record) int {
	size := 32 + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += 10 + len(h.Key) + len(h.Value)
	}
	return size
}

// eachRecord calls f for the records from first to last. Of those that retention has deleted it passes only the offset.
func (p *partition) eachRecord(first, last int64, f func(record.Record) error) error {
	for ; first <= last && first < p.replica.StartOffset(); first++ {
		if err := f(record.Record{Offset: first}); err != nil {
			return err
		}
	}
	for first <= last {
		b, err := p.batchAt(first)
		if err != nil {
			return err
		}
		for r, err := range b.Records() {
			if err == nil && !b.IsControl() && r.Offset >= first && r.Offset <= last {
				err = f(r)
			}
			if err != nil {
				return err
			}
		}
		first = b.NextOffset()
	}
	return nil
}

func (p *partition) batchAt(offset int64) (record.Batch, error) {
	o := p.readOptions(offset, 1, true)
	o.Committed = false
	res, err := p.replica.Read(o)
	if err != nil || res.Slice.Len() == 0 { // a new leader does not know yet that the record is committed
		return nil, cmp.Or(err, replica.ErrOffsetNotAvailable)
	}
	defer res.Slice.Close()
	return res.Slice.Bytes()
}
