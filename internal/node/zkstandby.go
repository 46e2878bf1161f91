package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/config"
	"gregor/internal/journal/zk"
	"gregor/internal/metadata"
)

// How often a standby looks at ZooKeeper. During the freeze the time adds to the pause of the clients.
const (
	standbyInterval       = 200 * time.Millisecond
	frozenStandbyInterval = 25 * time.Millisecond
)

// listenAfterMigration opens the listeners. A broker whose directories are those of Apache Kafka on ZooKeeper first
// waits for `gregor migrate zookeeper`. The caller must call started when the start has succeeded or failed.
func (n *Node) listenAfterMigration(ctx context.Context, v *config.Values) (started func(), err error) {
	if !v.OnZooKeeper() || !usedByApache(n.disk, v.LogDirs()) {
		return func() {}, n.listen(ctx, Directories(v))
	}
	o, err := ZooKeeperOptions(v, n.dial)
	if err != nil {
		return nil, err
	}
	o.Logger = n.logs.Part("zookeeper")
	m, err := zk.OpenMigration(ctx, o)
	if err != nil {
		return nil, err
	}
	if err = n.standBy(ctx, v, m); err == nil && n.bound == nil {
		err = n.listen(ctx, Directories(v))
	}
	if err != nil {
		closeAll(n.bound)
		m.Close()
		return nil, err
	}
	return m.Close, nil
}

// standBy waits until the metadata is imported. Until then it changes nothing that Apache Kafka reads.
func (n *Node) standBy(ctx context.Context, v *config.Values, m *zk.Migration) error {
	st, err := m.State(ctx)
	switch {
	case err != nil:
		return err
	case st.Phase == zk.PhaseDone, st.ClusterID != n.id.clusterID:
		return nil // the usual start refuses another cluster
	case st.Phase == zk.PhaseNone:
		return fmt.Errorf("%w: to take it over, run gregor migrate zookeeper first", zk.ErrForeign)
	}
	if err := errors.Join(CheckApacheDirs(n.disk, v, st.ClusterID)...); err != nil {
		return err
	}
	n.log.Info("standing by: this broker starts when all brokers of Apache Kafka have stopped; follow gregor migrate zookeeper", "broker_id", n.id.nodeID)
	self := zk.Standby{ID: n.id.nodeID, Incarnation: metadata.NewUUID()}
	for said := ""; ; {
		st, err := m.Announce(ctx, self)
		switch {
		case err != nil:
			return err
		case st.Phase == zk.PhaseNone:
			return errors.New("the migration was rolled back; the cluster stays with Apache Kafka")
		case st.Phase == zk.PhaseDone:
			n.imported = self.Incarnation
			return nil
		case self.Released != 0 && self.Released != st.Step: // Apache Kafka's broker may be started again
			closeAll(n.bound)
			n.bound, self.Released, self.Endpoints = nil, 0, nil
			continue
		case n.bound == nil && st.Phase == zk.PhaseFrozen:
			if err := n.takePlace(ctx, v, m, st.Step, &self); err == nil {
				continue
			} else if err.Error() != said {
				said = err.Error()
				n.log.Info("waiting for Apache Kafka to stop", "reason", said)
			}
		}
		interval := standbyInterval
		if st.Phase == zk.PhaseFrozen {
			interval = frozenStandbyInterval
		}
		if !pause(ctx, interval) {
			return ctx.Err()
		}
	}
}

// takePlace takes the next step during a freeze, or returns why it must wait. The listeners must be open before the
// import, because a controller fences a broker whose address refuses connections. But they must stay closed while a broker
// of Apache Kafka runs: each try of its controlled shutdown would wait 30 seconds for an answer.
func (n *Node) takePlace(ctx context.Context, v *config.Values, m *zk.Migration, freeze int64, self *zk.Standby) (err error) {
	if self.Released == 0 {
		if self.Clean, err = releasedByApache(n.disk, v.LogDirs()); err == nil {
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
	if err := n.listen(ctx, Directories(v)); err != nil {
		return err
	}
	for _, a := range n.advertised() {
		self.Endpoints = append(self.Endpoints, metadata.RecordEndpoint{Name: a.Name, Host: a.Host, Port: uint16(a.Port), SecurityProtocol: int16(securityProtocols[a.Protocol])})
	}
	return nil
}
