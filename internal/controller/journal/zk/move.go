package zk

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/controller/journal"
)

// Move is the progress of `gregor migrate to-controllers`. It is stored in the znode /gregor/head.
// As long as it is there, no broker reads the metadata log in ZooKeeper, or is elected controller
// through ZooKeeper.
type Move struct {
	// Voters is the controller.quorum.voters with which the quorum began.
	Voters string `json:"voters"`
	// Seeded lists the voters that have received a copy of the metadata log from ZooKeeper. Each
	// voter is added to the list before it is able to start.
	Seeded []int32 `json:"seeded,omitempty"`

	// Returning is true once a rollback to ZooKeeper has begun.
	Returning bool `json:"returning,omitempty"`
	// Returned lists the voters that have completed the rollback to ZooKeeper. They can no longer
	// start as controllers, and ZooKeeper's metadata log is at least as new as theirs.
	Returned []int32 `json:"returned,omitempty"`
	// Quorum lists the voters during a rollback. The rollback copies each controller's metadata log
	// back to ZooKeeper, and Quorum comes from the newest log copied so far. It is empty until the
	// first log is copied.
	Quorum []int32 `json:"quorum,omitempty"`
}

// Err returns an error which explains that the cluster has moved from ZooKeeper to a controller
// quorum, or is moving back.
func (m *Move) Err() error {
	if m.Returning {
		return errors.New("this cluster is on its way back from controllers to ZooKeeper; " +
			"run gregor migrate to-controllers --rollback --execute --config FILE for each broker, until it says that ZooKeeper is open")
	}
	return fmt.Errorf("this cluster has moved from ZooKeeper to the controllers %s; tools need --bootstrap-server now, "+
		"and a broker moves with gregor migrate to-controllers --execute --config FILE", m.Voters)
}

// refuseMoved returns an error if the znode /gregor/head says that the cluster has migrated to a
// controller quorum. A missing, unreadable or invalid znode is not an error here. The code that
// reads the metadata log reports that.
func (s *session) refuseMoved(ctx context.Context) error {
	n, err := s.get(ctx, headPath)
	if err != nil && !answered(err) {
		return err
	}
	if h, _ := decodeHead(n.data); h.Move != nil {
		return h.Move.Err()
	}
	return nil
}

// MoveStep is one atomic change that `gregor migrate to-controllers` makes to the metadata log in
// ZooKeeper.
type MoveStep struct {
	// Move is the new state of the migration. If it is nil, the brokers may use the metadata log in
	// ZooKeeper again.
	Move *Move
	// Snapshot, if not nil, replaces the whole metadata log in ZooKeeper.
	Snapshot *journal.Snapshot
	// Epoch raises the epoch of the metadata log to at least this value. The next controller gets a
	// higher epoch.
	Epoch int32
}

// WriteMove atomically writes one step of the migration to ZooKeeper, and updates st. It returns
// ErrChanged if the znode /gregor/head has changed since st was read. Every election and every
// append to the metadata log changes that znode, so the migration cannot overlook either.
func (r *Rebuilder) WriteMove(ctx context.Context, st *Stored, step MoveStep) error {
	s, err := r.c.live(ctx)
	if err != nil {
		return err
	}
	h := st.head
	if step.Snapshot != nil {
		f, err := r.prepareReplace(ctx, s, 0)
		if err != nil {
			return err
		}
		if h, err = f.writeWholeLog(ctx, h, *step.Snapshot); err != nil {
			return err
		}
	}
	h.Move = step.Move
	h.Epoch = max(h.Epoch, st.head.Epoch, step.Epoch)
	results, err := s.try(ctx, ops{s.set(headPath, h.encode(), st.headVersion)})
	if errors.Is(lostIfRefused(err), errLeadershipLost) {
		return ErrChanged
	}
	if err != nil {
		return fmt.Errorf("znode %s: %w", r.c.path(headPath), err)
	}
	st.head, st.headVersion, st.headZxid = h, results[0].Stat.Version, results[0].Stat.Mzxid
	st.Move, st.End, st.Epoch = h.Move, h.EndOffset, max(st.Epoch, h.Epoch)
	return nil
}

// WaitingOrders returns the znode paths of the unfinished admin requests that tools have written to
// ZooKeeper. These are changes of users and settings, topic deletions and reassignments.
func (r *Rebuilder) WaitingOrders(ctx context.Context) (paths []string, err error) {
	s, err := r.c.live(ctx)
	if err != nil {
		return nil, err
	}
	for _, parent := range []string{changesPath, deleteTopicsPath} {
		names, err := s.list(ctx, parent)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			if p := parent + "/" + name; parent != changesPath || strings.HasPrefix(p, changePrefix) {
				paths = append(paths, r.c.path(p))
			}
		}
	}
	stat, err := s.exists(ctx, reassignPath)
	if stat != nil {
		paths = append(paths, r.c.path(reassignPath))
	}
	return paths, err
}
