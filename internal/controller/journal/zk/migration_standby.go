package zk

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
)

// Standby is one of our brokers that waits beside the broker of Apache Kafka whose directories it will use.
type Standby struct {
	ID          int32         `json:"id"`
	Incarnation metadata.UUID `json:"incarnation"`

	// Released is the Step of the freeze in which Apache Kafka's broker has released its directories, or 0.
	Released int64 `json:"released"`
	Clean    bool  `json:"clean"` // that broker has flushed and closed all logs
	// Endpoints are set when all standbys are released, and this one has opened its ports.
	Endpoints []metadata.RecordEndpoint `json:"endpoints"`
}

func (b Standby) path() string { return standbysPath + "/" + b.Incarnation.String() }

// Announce stores the state of a standby until the session ends, and returns that of the migration. It writes nothing
// before Begin and after Import.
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
				return ops{st.s.delete(b.path(), -1), create}, nil
			}
			return nil, nil
		})
		return err
	})
	return st, err
}

// Standbys returns the standbys by broker id. Of two with the same id it returns the one that wrote last: the session of
// a killed process lasts for a while.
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

// HasStarted reports whether a standby has become a broker. It stays a standby until its start has succeeded or failed.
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
		started = broker != nil && broker.Czxid > process.Czxid // an older one is Apache Kafka's
		return err
	})
	return started, err
}
