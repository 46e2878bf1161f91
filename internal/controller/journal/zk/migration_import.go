package zk

import (
	"context"
	"errors"
	"fmt"

	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
)

// Import stores records as the first snapshot of the metadata log, and so completes the migration.
// The frozen argument is the result of Freeze.
//
// The import takes effect in one ZooKeeper transaction, which creates /gregor/head. The transaction
// fails if Freeze has been undone, or if one of the gregor brokers that wait to take over has
// stopped.
//
// Import leaves /controller in place, and a gregor broker replaces it later. If the znode were
// deleted, an Apache Kafka broker could become the controller, even one that has already closed its
// logs.
func (m *Migration) Import(ctx context.Context, frozen MigrationState, standbys map[int32]Standby, records []metadata.Versioned) error {
	epoch, err := frozen.controllerEpoch()
	if err != nil {
		return err
	}
	s, end := frozen.s, int64(len(records))
	f := &fence{s: s, epoch: epoch, epochVersion: frozen.epoch.stat.Version}
	// The random suffix avoids a collision with the snapshot znodes of an earlier attempt. Those
	// znodes are deleted after the next snapshot.
	ref := &snapshotRef{
		Name:        fmt.Sprintf("%019d-%010d-%s", end, epoch, randomID()),
		LastOffset:  end - 1,
		Epoch:       epoch,
		TimestampMs: m.c.o.Now().UnixMilli(),
	}
	err = f.writeChunks(ctx, ref, journal.Snapshot{Values: func(yield func([]byte, error) bool) {
		for _, r := range records {
			if !yield(r.Append(nil), nil) {
				return
			}
		}
	}})
	if errors.Is(err, errLeadershipLost) || errors.Is(err, errSessionOver) {
		return ErrOvertaken
	} else if err != nil {
		return fmt.Errorf("znode %s: %w", m.c.path(snapshotPath(ref.Name)), err)
	}
	// Start the empty log at znode number 2. If it started at 1, readers would assume that it
	// contains all records, and would not load the snapshot.
	h := head{Epoch: epoch, Leader: -1, First: 2, Last: 1, EndOffset: end, Snapshot: ref}
	_, err = m.change(ctx, func(st MigrationState) (ops, error) {
		if st.Phase == PhaseDone {
			return nil, nil
		}
		if !st.Frozen() || st.Step != frozen.Step {
			return nil, ErrOvertaken
		}
		o := ops{
			f.check(), s.set(ownPath, aboutJSON(PhaseDone), frozen.own.stat.Version),
			s.create(logPath, nil, 0), s.create(processesPath, nil, 0), s.create(headPath, h.encode(), 0),
		}
		for _, b := range standbys {
			if stat, err := s.exists(ctx, b.path()); err != nil {
				return nil, err
			} else if stat == nil {
				return nil, fmt.Errorf("gregor's broker %d has stopped; start it again", b.ID)
			}
			o = append(o, s.check(b.path(), anyVersion))
		}
		return o, nil
	})
	return err
}
