package membership

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/config"
	"gregor/internal/journal/zk"
	"gregor/internal/listeners"
	"gregor/internal/log"
	"gregor/internal/metadata"
	"gregor/internal/peer"
)

// JoinZooKeeper gets the cluster id from ZooKeeper, and the node id if neither the configuration nor a directory has one.
func (m *Member) JoinZooKeeper(ctx context.Context, zoo *zk.Client) error {
	v := m.o.Live.Load()
	z := v.ZooKeeper()
	var err error
	if m.id.ClusterID, err = m.clusterInZooKeeper(ctx, zoo, v, z); err != nil {
		return err
	}
	if m.id.NodeID == noNodeID {
		if m.id.NodeID, err = zoo.GenerateBrokerID(ctx, z.ReservedMaxID); err != nil {
			return fmt.Errorf("cannot get a broker id from ZooKeeper: %w", err)
		}
		m.o.Logger.Info("ZooKeeper generated an id for this broker; it is stored in the log directories", "broker_id", m.id.NodeID)
	}
	if v, err = m.id.ApplyTo(v); err != nil {
		return err
	}
	m.o.Live.SetStatic(v)
	m.updateIdentity(func(who *peer.Identity) { who.ClusterID, who.NodeID = m.id.ClusterID, m.id.NodeID })
	return nil
}

// clusterInZooKeeper returns the cluster id in ZooKeeper. The first node creates it. It refuses directories that
// belong to another cluster. It also refuses directories of a cluster that an empty ZooKeeper does not know, because
// that would start a new, empty cluster on top of their data.
func (m *Member) clusterInZooKeeper(ctx context.Context, zoo *zk.Client, v *config.Values, z config.ZooKeeper) (string, error) {
	from := "the configuration (cluster.id)"
	for _, dir := range v.LogDirs() {
		if m, err := log.ReadMetaProperties(m.o.Disk, dir); err == nil && m != nil && m.ClusterID != "" {
			from = log.MetaPropertiesPath(dir)
		}
	}
	asking, cancel := context.WithCancel(ctx)
	defer cancel()
	lost := false
	found, err := zoo.ClusterID(asking, func() string {
		if m.id.ClusterID == "" {
			return metadata.NewUUID().String()
		}
		if from = strings.TrimSpace(from); v.String("cluster.id") != m.id.ClusterID {
			lost = true
			cancel()
		}
		return m.id.ClusterID
	})
	switch {
	case lost:
		return "", fmt.Errorf("%w: %s belongs to cluster %s, but ZooKeeper at %s has no cluster: correct zookeeper.connect; "+
			"or, if ZooKeeper has lost its data, restore it: the list of topics exists only there", ErrIdentity, from, m.id.ClusterID, z.Connect)
	case err != nil:
		return "", fmt.Errorf("cannot get the cluster id from ZooKeeper: %w", err)
	case m.id.ClusterID != "" && m.id.ClusterID != found:
		return "", fmt.Errorf("%w: %s says cluster %s, but ZooKeeper at %s holds cluster %s; correct zookeeper.connect, use another directory in log.dirs, "+
			"or empty this one if its data is not needed", ErrIdentity, from, m.id.ClusterID, z.Connect, found)
	}
	return found, nil
}

// RegisterInZooKeeper creates the znode of this broker in /brokers/ids. It fails if another process has the same id.
// directory is the id of a log directory that this process has locked.
func (m *Member) RegisterInZooKeeper(ctx context.Context, zoo *zk.Client, directory string) error {
	info := zk.BrokerInfo{ID: m.id.NodeID, Rack: m.o.Live.Load().String("broker.rack"), Directory: directory}
	for _, a := range m.o.Listeners.Advertised() {
		info.Endpoints = append(info.Endpoints, metadata.Endpoint{Name: a.Name, Host: a.Host, Port: uint16(a.Port), SecurityProtocol: listeners.SecurityProtocol(a)})
	}
	err := zoo.Register(ctx, info)
	if errors.Is(err, zk.ErrInUse) {
		return fmt.Errorf("%w: %w", ErrNodeInUse, err)
	}
	return err
}
