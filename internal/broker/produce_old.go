package broker

import (
	"context"
	"errors"
	"time"

	"gregor/internal/broker/convert"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
)

// produceWithBatches is the first version of Produce that must contain record batches. Earlier
// versions usually contain messages of format 0 or 1.
const produceWithBatches = 3

// maxConverting is the time after which a request's remaining compressed sets get
// REQUEST_TIMED_OUT. While the request waits, it holds memory that other producers may need.
const maxConverting = 10 * time.Second

// convert returns the records of one partition of an old Produce request as a batch, or nil if
// there are none. The batch then takes the same way as any other. The connection's later requests
// wait for the conversion, which keeps the records in order.
func (p *produceState) convert(part *replica.Partition, records []byte) (record.Batch, error) {
	if len(records) == 0 {
		return nil, nil
	}
	if _, _, err := record.Next(records); !errors.Is(err, record.ErrOldMagic) {
		return checkProduced(p.Version, records, nil)
	}
	began := time.Now()
	defer func() { p.converting += time.Since(began) }()
	ctx, cancel := context.WithTimeout(p.request.Conn.Context(), maxConverting-p.converting)
	defer cancel()
	client := &convert.Client{Context: ctx, Block: p.request.HoldConn}
	return p.b.converter.Up(client, records, part.Config().Log.MaxMessageBytes)
}

// replaceStorageErrors replaces KAFKA_STORAGE_ERROR, which old producers do not know and would not
// retry, with an error that makes them look for the leader.
func (p *produceState) replaceStorageErrors() {
	for _, t := range p.resp.Topics {
		for i := range t.Partitions {
			if t.Partitions[i].ErrorCode == kerr.KafkaStorageError.Code {
				t.Partitions[i].ErrorCode = kerr.NotLeaderForPartition.Code
			}
		}
	}
}
