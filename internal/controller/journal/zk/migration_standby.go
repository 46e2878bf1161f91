package zk

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
)

// Standby is a gregor broker that waits to take over the log directories of a running Apache Kafka
// broker.
type Standby struct {
	ID          int32         `json:"id"`
	Incarnation metadata.UUID `json:"incarnation"`

	// Released is non-zero once Apache Kafka's broker has unlocked its log directories. The value
	// identifies the migration attempt in which that happened. It is the zxid at which the attempt
	// fenced Apache Kafka's controller (MigrationState.Step).
	Released int64 `json:"released"`
	// Clean is true if Apache Kafka's broker has flushed and closed all its logs.
	Clean bool `json:"clean"`
	// Endpoints are set once all brokers of Apache Kafka have released their directories, and this
	// standby has opened its ports.
	Endpoints []metadata.RecordEndpoint `json:"endpoints"`
}

func (b Standby) path() string { return standbysPath + "/" + b.Incarnation.String() }

// Announce publishes the state of b, a gregor broker that waits to take over from Apache Kafka, in
// an ephemeral znode. It returns the state of the migration. It writes nothing if the migration has
// not begun, or is already done.
func (m *Migration) Announce(ctx context.Context, b Standby) (MigrationState, error) {
	data, err := json.Marshal(b)
	if err != nil {
		return MigrationState{}, err
	}
	var st MigrationState
	err = m.c.inSession(ctx, func(*session) (err error) {
		st, err = m.change(ctx, func(st MigrationState) (ops, error) {
			if st.Phase == PhaseNone || st.Phase == PhaseDone {
				return nil, nil
			}
			old, err := st.s.find(ctx, b.path())
			create := st.s.create(b.path(), data, gozk.FlagEphemeral)
			switch {
			case old.stat == nil:
				return ops{create}, err
			case !bytes.Equal(old.data, data):
				return ops{st.s.delete(b.path(), anyVersion), create}, nil
			}
			return nil, nil
		})
		return err
	})
	return st, err
}

// Standbys returns, by broker id, the gregor brokers that wait to take over from Apache Kafka. One
// id can have two znodes, because the znode of a killed process stays until its session expires.
// The znode that was written last wins.
func (m *Migration) Standbys(ctx context.Context) (all map[int32]Standby, err error) {
	err = m.c.inSession(ctx, func(s *session) error {
		all = map[int32]Standby{}
		written := map[int32]int64{}
		names, err := s.list(ctx, standbysPath)
		for _, name := range names {
			n, err := s.find(ctx, standbysPath+"/"+name)
			if err != nil {
				return err
			}
			if n.stat == nil {
				continue
			}
			var b Standby
			if err := json.Unmarshal(n.data, &b); err != nil {
				return fmt.Errorf("znode %s/%s: %w", m.c.path(standbysPath), name, err)
			}
			if n.stat.Mzxid > written[b.ID] {
				all[b.ID], written[b.ID] = b, n.stat.Mzxid
			}
		}
		return err
	})
	return all, err
}

// HasStarted reports whether b, a gregor process that replaces an Apache Kafka broker, has finished
// starting. By then b has removed its znode at b.path(), and has registered as a broker.
func (m *Migration) HasStarted(ctx context.Context, b Standby) (started bool, err error) {
	err = m.c.inSession(ctx, func(s *session) error {
		if stat, err := s.exists(ctx, b.path()); err != nil || stat != nil {
			return err
		}
		process, err := s.exists(ctx, processPath(b.ID))
		if err != nil || process == nil {
			return err
		}
		broker, err := s.exists(ctx, brokerPath(b.ID))
		// The broker's registration znode may still be from the Apache Kafka broker that had this
		// id. A gregor broker creates the znode at processPath before it registers. So the
		// registration is gregor's only if it is the newer of the two znodes.
		started = broker != nil && broker.Czxid > process.Czxid
		return err
	})
	return started, err
}
