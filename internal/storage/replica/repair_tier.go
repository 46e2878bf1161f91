package replica

import (
	"context"
	"fmt"

	"gregor/internal/storage/log"
)

// repairFromTier overwrites a damaged range of the local log with the same records from tiered
// storage. The remote records were verified during their upload. For a partition with one replica,
// they are the only other copy.
func (m *Manager) repairFromTier(ctx context.Context, p *Partition, l *log.Log, d log.Damage) error {
	ctx, cancel := context.WithTimeout(ctx, repairTimeout)
	defer cancel()
	var records []byte
	for next := d.Offset; len(records) <= maxRepair; {
		got, err := m.copiedRecords(ctx, l, next)
		if err != nil {
			return p.tierFailed(err)
		}
		records = append(records, got...)
		more, err := l.Repair(d, records)
		if err != nil {
			return err
		}
		if !more {
			m.logger.Info("damaged records copied from the remote tier", "topic", p.topic, "partition", p.index, "file", d.File,
				"offset", d.Offset, "end_offset", d.EndOffset)
			return nil
		}
		if len(got) == 0 {
			return fmt.Errorf("the remote tier has only %d bytes from offset %d on", len(records), d.Offset)
		}
		next = endOf(got, next)
	}
	return fmt.Errorf("%w: more than %d bytes", log.ErrNoFit, maxRepair)
}

// copiedRecords reads the next batches from the remote tier, and waits for the download. It returns
// nil if offset has not been copied to the tier.
func (m *Manager) copiedRecords(ctx context.Context, l *log.Log, offset int64) ([]byte, error) {
	for offset < l.Copied() {
		got, err := m.o.Tier.Read(l, log.RemoteRead{Offset: offset, Limit: l.Copied(), MaxBytes: repairBytes, AtLeastOne: true})
		if err != nil {
			return nil, err
		}
		if got.Pending == nil {
			batches, err := got.Slice.Bytes()
			got.Slice.Close()
			return batches, err
		}
		if err := log.Await(ctx, got.Pending); err != nil {
			return nil, err
		}
	}
	return nil, nil
}
