package zk

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"

	"gregor/internal/controller/journal/zk/zkdata"

	gozk "github.com/go-zookeeper/zk"
)

// Phase is the progress of a migration from Apache Kafka to gregor.
type Phase string

// A migration passes through these phases in this order.
const (
	PhaseNone    Phase = "none"    // ZooKeeper contains no znodes of gregor
	PhaseWaiting Phase = "waiting" // gregor's brokers may wait on standby; Apache Kafka runs as usual
	PhaseFrozen  Phase = "frozen"  // Apache Kafka's controller is fenced, and its brokers cannot start
	PhaseDone    Phase = ""        // the cluster belongs to gregor
)

// migrationController is the broker id in /controller while the migration has fenced Kafka's
// controller. It is not -1, which Apache Kafka would read as "no controller".
const migrationController = math.MaxInt32

var (
	// ErrMigrated is returned by operations such as Rollback once gregor has taken over the
	// cluster.
	ErrMigrated = errors.New("the cluster already belongs to gregor")
	// ErrOvertaken is returned if the state in ZooKeeper has changed since the previous step of the
	// migration.
	ErrOvertaken = errors.New(
		"the session with ZooKeeper has ended, another command has changed the migration, or a controller was elected")
)

// Migration is a connection for taking over a cluster of Apache Kafka. All its state is in
// ZooKeeper, and each step is one multi operation, so the calling process may be killed at any
// time.
type Migration struct{ c *Client }

// OpenMigration connects to ZooKeeper and changes nothing. The caller must call Close.
func OpenMigration(ctx context.Context, o Options) (*Migration, error) {
	c, err := connect(ctx, o, func(*Client, context.Context) error { return nil })
	if err != nil {
		return nil, err
	}
	return &Migration{c}, nil
}

// Close ends the ZooKeeper session. If Freeze has fenced Apache Kafka's controller, and Import has
// not taken over the cluster, Kafka then elects a new controller.
func (m *Migration) Close() { m.c.Close() }

// MigrationState is the state of a migration at one moment.
type MigrationState struct {
	Phase Phase
	// Step is the zxid of the last change of Phase. If two states have the same Phase but a
	// different Step, the migration has left that phase and entered it again.
	Step      int64
	ClusterID string // "" if there is no cluster

	s                      *session
	own, epoch, controller znode
}

// State reads the current state of the migration from ZooKeeper.
func (m *Migration) State(ctx context.Context) (st MigrationState, err error) {
	err = m.c.inSession(ctx, func(s *session) (err error) {
		st = MigrationState{Phase: PhaseNone, s: s}
		var id znode
		// Read /controller_epoch before /controller. A later ZooKeeper transaction may delete
		// /controller, but only if the epoch is still as read here. Any election from now on
		// changes the epoch, so the transaction cannot delete the znode of a newer controller.
		into := []*znode{&st.own, &st.epoch, &st.controller, &id}
		for i, p := range []string{ownPath, controllerEpochPath, controllerPath, clusterIDPath} {
			if *into[i], err = s.find(ctx, p); err != nil {
				return err
			}
		}
		if st.own.stat != nil {
			st.Phase, st.Step = phaseOf(st.own.data), st.own.stat.Mzxid
		}
		if id.stat != nil {
			st.ClusterID, err = zkdata.ParseClusterID(id.data)
		}
		return err
	})
	return st, err
}

// Frozen reports whether this connection has fenced Apache Kafka's controller with Freeze, and no
// controller was elected since.
func (st MigrationState) Frozen() bool {
	return st.Phase == PhaseFrozen && st.controller.stat != nil && st.controller.stat.EphemeralOwner == st.s.id()
}

// controllerEpoch returns the number in /controller_epoch.
func (st MigrationState) controllerEpoch() (int32, error) {
	epoch, err := strconv.ParseUint(string(st.epoch.data), 10, 30)
	if err != nil {
		return 0, fmt.Errorf("znode %s has no valid epoch: %q", st.s.c.path(controllerEpochPath), st.epoch.data)
	}
	return int32(epoch), nil
}

// maxConflicts is how many times an operation is attempted while other clients keep changing its
// znodes.
const maxConflicts = 20

// change brings ZooKeeper to a desired state. It reads the migration's state, asks the plan
// callback for operations, and sends them. It repeats this until the callback returns no
// operations. Each attempt starts from a fresh state, so a lost response does no harm.
func (m *Migration) change(ctx context.Context, plan func(MigrationState) (ops, error)) (st MigrationState, err error) {
	for range maxConflicts {
		if st, err = m.State(ctx); err != nil {
			return st, err
		}
		var o ops
		if o, err = plan(st); err != nil || len(o) == 0 {
			return st, err
		}
		if _, err = st.s.try(ctx, o); err == nil {
			// The write has succeeded, and the next iteration verifies the result. This error is
			// returned only if the loop runs out of attempts first.
			err = ErrOvertaken
		}
	}
	return st, fmt.Errorf("cannot change the znodes below %s: %w", m.c.path("/"), err)
}

// Begin puts the migration into PhaseWaiting, in which Apache Kafka still runs the cluster. If
// Freeze has fenced Kafka's controller, Begin lifts the fence. Kafka then elects a controller, and
// Kafka's brokers can start again.
func (m *Migration) Begin(ctx context.Context) error {
	_, err := m.change(ctx, func(st MigrationState) (ops, error) {
		s := st.s
		switch st.Phase {
		case PhaseDone:
			return nil, ErrMigrated
		case PhaseNone:
			return ops{s.create(ownPath, aboutJSON(PhaseWaiting), 0), s.create(snapshotsPath, nil, 0), s.create(standbysPath, nil, 0)}, nil
		}
		return st.thaw(), nil
	})
	return err
}

// Freeze takes the place of Apache Kafka's controller, as a KRaft controller does in KIP-866. It
// raises /controller_epoch. Every write of Kafka's controller checks the version of that znode, and
// now fails. So leaders and ISRs no longer change. Running brokers keep serving.
func (m *Migration) Freeze(ctx context.Context) (MigrationState, error) {
	return m.change(ctx, func(st MigrationState) (ops, error) {
		if st.Frozen() {
			return nil, nil
		}
		if st.Phase != PhaseWaiting {
			return nil, ErrOvertaken
		}
		epoch, err := st.controllerEpoch()
		if err != nil {
			return nil, err
		}
		s := st.s
		o := ops{
			s.set(ownPath, aboutJSON(PhaseFrozen), st.own.stat.Version),
			s.set(controllerEpochPath, strconv.AppendInt(nil, int64(epoch)+1, 10), st.epoch.stat.Version),
			s.set(clusterIDPath, zkdata.GuardedClusterIDJSON(st.ClusterID), anyVersion),
		}
		if st.controller.stat != nil {
			o = append(o, s.delete(controllerPath, anyVersion))
		}
		return append(o,
			s.create(controllerPath, zkdata.ControllerJSON(migrationController, m.c.o.Now().UnixMilli()), gozk.FlagEphemeral)), nil
	})
}

// Thaw undoes a call of Freeze, so that Apache Kafka can elect a controller again. The frozen
// argument is the result of that call. Thaw changes nothing if the phase has changed since. It
// returns the resulting state.
func (m *Migration) Thaw(ctx context.Context, frozen MigrationState) (MigrationState, error) {
	return m.change(ctx, func(st MigrationState) (ops, error) {
		if st.Step != frozen.Step && !st.Frozen() {
			return nil, nil
		}
		return st.thaw(), nil
	})
}

// thaw returns the ZooKeeper operations that undo Freeze, so that Apache Kafka can elect a
// controller again. It returns nil unless the migration is in PhaseFrozen.
func (st MigrationState) thaw() ops {
	if st.Phase != PhaseFrozen {
		return nil
	}
	s := st.s
	o := ops{
		s.set(ownPath, aboutJSON(PhaseWaiting), st.own.stat.Version), s.set(clusterIDPath, zkdata.ClusterIDJSON(st.ClusterID), anyVersion),
	}
	if zkdata.ParseController(st.controller.data) == migrationController {
		o = append(o, s.delete(controllerPath, anyVersion))
	}
	return o
}

// Rollback removes everything that the migration has written to ZooKeeper. It returns ErrMigrated
// if gregor has already taken over the cluster.
func (m *Migration) Rollback(ctx context.Context) error {
	_, err := m.change(ctx, func(st MigrationState) (ops, error) {
		switch st.Phase {
		case PhaseNone:
			return nil, nil
		case PhaseDone:
			return nil, ErrMigrated
		case PhaseFrozen:
			return st.thaw(), nil
		}
		return st.s.appendDeletes(ctx, ops{st.s.check(ownPath, st.own.stat.Version)}, ownPath)
	})
	return err
}

// appendDeletes appends to o the operations that delete the znode p and all its descendants.
func (s *session) appendDeletes(ctx context.Context, o ops, p string) (ops, error) {
	names, err := s.list(ctx, p)
	for i := 0; err == nil && i < len(names); i++ {
		o, err = s.appendDeletes(ctx, o, p+"/"+names[i])
	}
	return append(o, s.delete(p, anyVersion)), err
}
