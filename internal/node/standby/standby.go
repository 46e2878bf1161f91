package standby

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/metadata"
	"gregor/internal/network/listeners"
	"gregor/internal/node/membership"
	"gregor/internal/protocol/ident"
)

// The intervals at which a standby polls ZooKeeper. It polls faster while Apache Kafka's brokers
// are being stopped (the freeze), because each delay then prolongs the outage for clients.
const (
	standbyInterval       = 200 * time.Millisecond
	frozenStandbyInterval = 25 * time.Millisecond
)

// Options are the arguments of Wait.
type Options struct {
	Config    *config.Values
	Disk      vfs.FS
	ID        membership.Identity
	Listeners *listeners.Set // must not be open yet
	ZooKeeper zk.Options
	Logger    *slog.Logger
}

// Standby is a broker that waits to replace a broker of Apache Kafka during a migration.
type Standby struct {
	// Incarnation is the incarnation id that the migration has registered for this process. It is
	// zero if the migration had ended before the process started.
	Incarnation metadata.UUID

	o         Options
	migration *zk.Migration
	listening bool
}

// Needed reports whether Apache Kafka on ZooKeeper may have been the last to use a broker's
// directories.
func Needed(disk vfs.FS, v *config.Values) bool {
	return v.OnZooKeeper() && usedByApache(disk, v.LogDirs())
}

// Wait waits until the metadata has been migrated from Apache Kafka, and opens the listeners. The
// caller must close the Standby once the node has started, or has failed to start.
func Wait(ctx context.Context, o Options) (*Standby, error) {
	m, err := zk.OpenMigration(ctx, o.ZooKeeper)
	if err != nil {
		return nil, err
	}
	s := &Standby{o: o, migration: m}
	err = s.standBy(ctx, o.Config, m)
	if err == nil && !s.listening {
		err = o.Listeners.Open(ctx)
	}
	if err != nil {
		o.Listeners.CloseBroker()
		m.Close()
		return nil, err
	}
	return s, nil
}

// Close ends the ZooKeeper session of the standby.
func (s *Standby) Close() { s.migration.Close() }

// standBy waits until `gregor migrate zookeeper` has imported Apache Kafka's metadata. Meanwhile it
// changes nothing that Apache Kafka reads.
func (s *Standby) standBy(ctx context.Context, v *config.Values, m *zk.Migration) error {
	st, err := m.State(ctx)
	switch {
	case err != nil:
		return err
	case st.Phase == zk.PhaseDone, st.ClusterID != s.o.ID.ClusterID:
		return nil // Continue with the normal startup, which rejects a wrong cluster id.
	case st.Phase == zk.PhaseNone:
		return fmt.Errorf("%w: to take it over, run gregor migrate zookeeper first", zk.ErrForeign)
	}
	if err := errors.Join(CheckDirs(s.o.Disk, v, st.ClusterID)...); err != nil {
		return err
	}
	s.o.Logger.Info("standing by: this broker starts when all brokers of Apache Kafka have stopped; follow gregor migrate zookeeper",
		"broker_id", s.o.ID.NodeID)
	self := zk.Standby{ID: s.o.ID.NodeID, Incarnation: ident.NewUUID()}
	for said := ""; ; {
		st, err := m.Announce(ctx, self)
		switch {
		case err != nil:
			return err
		case st.Phase == zk.PhaseNone:
			return errors.New("the migration was rolled back; the cluster stays with Apache Kafka")
		case st.Phase == zk.PhaseDone:
			s.Incarnation = self.Incarnation
			return nil
		case self.Released != 0 && self.Released != st.Step:
			// The switch from Apache Kafka to gregor was canceled. Close the listeners, because the
			// Kafka broker may need their ports again.
			s.o.Listeners.CloseBroker()
			s.listening, self.Released, self.Endpoints = false, 0, nil
			continue
		case !s.listening && st.Phase == zk.PhaseFrozen:
			if err := s.takePlace(ctx, v, m, st.Step, &self); err == nil {
				continue
			} else if err.Error() != said {
				said = err.Error()
				s.o.Logger.Info("waiting for Apache Kafka to stop", "reason", said)
			}
		}
		interval := standbyInterval
		if st.Phase == zk.PhaseFrozen {
			interval = frozenStandbyInterval
		}
		if !clock.Sleep(ctx, interval) {
			return ctx.Err()
		}
	}
}

// takePlace takes over from Apache Kafka's broker. It must be called twice. The first call records
// that Kafka has unlocked the log directories, and the second opens the listeners. After an error,
// the call must be repeated later.
//
// The listeners must not open before all Apache Kafka brokers have stopped. A Kafka broker could
// otherwise send its controlled shutdown request here, and wait 30 seconds for a response. But they
// must open before the metadata is imported, because a controller fences a broker whose address
// refuses connections.
func (s *Standby) takePlace(ctx context.Context, v *config.Values, m *zk.Migration, freeze int64, self *zk.Standby) (err error) {
	if self.Released == 0 {
		if self.Clean, err = releasedByApache(s.o.Disk, v.LogDirs()); err == nil {
			self.Released = freeze
		}
		return err
	}
	all, err := m.Standbys(ctx)
	if err != nil {
		return err
	}
	for _, b := range all {
		if b.Released != freeze {
			return errors.New("other brokers still run")
		}
	}
	if err := s.o.Listeners.Open(ctx); err != nil {
		return err
	}
	s.listening = true
	for _, a := range s.o.Listeners.Advertised() {
		self.Endpoints = append(self.Endpoints, metadata.RecordEndpoint{
			Name:             a.Name,
			Host:             a.Host,
			Port:             uint16(a.Port),
			SecurityProtocol: int16(listeners.SecurityProtocol(a)),
		})
	}
	return nil
}
