package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/controller/journal/zk"
	"gregor/internal/metadata"
	"gregor/internal/network/listeners"
	"gregor/internal/protocol/ident"
)

// JoinZooKeeper connects to ZooKeeper, waiting until it is reachable. It creates no znode unless
// the startup checks pass (see [Decide]). It obtains the cluster id from ZooKeeper, and also the
// node id if neither the configuration nor a log directory has one.
//
// The caller must close a non-nil client, even if there is an error.
func (m *Member) JoinZooKeeper(ctx context.Context, o zk.Options) (*zk.Client, error) {
	began := time.Now()
	o.BeginAnew = m.BeginAnew()
	o.Check = func(found zk.Cluster) error {
		m.facts.ZooKeeper = &found
		return m.decide(ctx, func() {})
	}
	m.waits.begin(forZooKeeper, "waiting for ZooKeeper at "+o.Connect)
	zoo, err := zk.Connect(ctx, o)
	m.waits.end()
	if err != nil {
		return nil, err
	}
	found, err := zoo.ClusterID(ctx, func() string { return cmp.Or(m.plan.ClusterID, ident.NewUUID().String()) })
	if err != nil {
		return zoo, fmt.Errorf("cannot get the cluster id from ZooKeeper: %w", err)
	}
	// Check again whether this node may start. Another broker may have created the cluster first,
	// with a different id.
	if err := o.Check(zk.Cluster{ID: found, HasLog: true}); err != nil {
		return zoo, err
	}
	v := m.o.Live.Load()
	if m.id.NodeID == noNodeID {
		if m.id.NodeID, err = zoo.GenerateBrokerID(ctx, v.ZooKeeper().ReservedMaxID); err != nil {
			return zoo, fmt.Errorf("cannot get a broker id from ZooKeeper: %w", err)
		}
		m.o.Logger.Info("ZooKeeper generated an id for this broker; it is stored in the log directories", "broker_id", m.id.NodeID)
	}
	if v, err = m.id.ApplyTo(v); err != nil {
		return zoo, err
	}
	m.o.Live.SetStatic(v)
	m.joined(found)
	m.joiningTook = time.Since(began)
	return zoo, nil
}

// RegisterInZooKeeper creates the znode of this broker in /brokers/ids. It fails if another process
// has the same id. directory is the id of a log directory that this process has locked.
func (m *Member) RegisterInZooKeeper(ctx context.Context, zoo *zk.Client, directory string) error {
	info := zk.BrokerInfo{ID: m.id.NodeID, Rack: m.o.Live.Load().String("broker.rack"), Directory: directory, Dial: m.o.Dial}
	for _, a := range m.o.Listeners.Advertised() {
		info.Endpoints = append(info.Endpoints, metadata.Endpoint{
			Name:             a.Name,
			Host:             a.Host,
			Port:             uint16(a.Port),
			SecurityProtocol: listeners.SecurityProtocol(a),
		})
	}
	m.waits.begin(forZooKeeper, "waiting until ZooKeeper answers, and has ended the session of an earlier process with this broker.id")
	defer m.waits.end()
	err := zoo.Register(ctx, info)
	if errors.Is(err, zk.ErrInUse) {
		return fmt.Errorf("%w: %w", ErrNodeInUse, err)
	}
	return err
}
