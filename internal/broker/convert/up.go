package convert

import (
	"errors"
	"fmt"

	"gregor/internal/protocol/record"
)

// Up converts a produced message set to one batch with the same codec. The offsets in the set are
// ignored. Records of format 0 get no timestamp. maxBytes is the topic's max.message.bytes.
//
// The caller must still validate the batch. The errors are those of package record.
func (c *Converter) Up(client *Client, set []byte, maxBytes int) (batch record.Batch, err error) {
	set, err = checkSet(set, maxBytes)
	if err != nil {
		return nil, err
	}
	codec := record.Message(set).Codec()
	err = c.run(client, codec, len(set), func(limit limits) error {
		builder := record.NewBuilder(record.BuilderOptions{Codec: codec})
		for rest := set; len(rest) > 0; {
			var m record.Message
			m, rest, _ = record.NextMessage(rest) // checkSet has read it before
			for inner, err := range m.MessagesWithin(limit.held) {
				if err != nil {
					return err
				}
				builder.Append(inner.Record.Timestamp, inner.Record.Key, inner.Record.Value)
			}
			if codec == record.None && builder.Len() > maxBytes {
				return tooLarge(builder.Len(), maxBytes)
			}
		}
		batch = builder.Build()
		return nil
	})
	return batch, err
}

// checkSet applies Kafka's rules for a produced set: it has either uncompressed messages of one
// format, or a single wrapper. It returns the set without an incomplete message at its end.
func checkSet(set []byte, maxBytes int) ([]byte, error) {
	first, _, err := record.NextMessage(set)
	if err != nil {
		return nil, err
	}
	if first.Codec() == record.Zstd || !first.Codec().Valid() {
		return nil, fmt.Errorf("%w: message format %d has no codec %s", record.ErrInvalidRecord, first.Magic(), first.Codec())
	}
	for end := 0; end < len(set); {
		m, _, err := record.NextMessage(set[end:])
		switch {
		case errors.Is(err, record.ErrTruncated):
			return set[:end], nil
		case err != nil:
			return nil, err
		case len(m) > maxBytes:
			return nil, tooLarge(len(m), maxBytes)
		case m.Magic() != first.Magic():
			return nil, fmt.Errorf("%w: a set has messages of two formats", record.ErrInvalidRecord)
		case end > 0 && (first.Codec() != record.None || m.Codec() != record.None):
			return nil, fmt.Errorf("%w: a compressed message must be the only one of its set", record.ErrInvalidRecord)
		}
		if err := m.CheckCRC(); err != nil {
			return nil, err
		}
		end += len(m)
	}
	return set, nil
}

func tooLarge(size, maxBytes int) error {
	return fmt.Errorf("%w: the messages have at least %d bytes, max.message.bytes is %d", record.ErrTooLarge, size, maxBytes)
}
