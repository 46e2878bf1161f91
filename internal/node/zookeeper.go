package node

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/journal"
	"gregor/internal/journal/zk"
	"gregor/internal/log"
	"gregor/internal/metadata"
	"gregor/internal/peer"
	zksecure "gregor/internal/zookeeper/secure"
)

// onZooKeeper sets the node id of a node on ZooKeeper, or noNodeID if ZooKeeper has to generate one.
func (id identity) onZooKeeper(v *config.Values, nodeID int32, haveNode bool) (identity, error) {
	z := v.ZooKeeper()
	if said, ok := v.NodeID(); ok && z.GenerateBrokerID && said > z.ReservedMaxID {
		return id, fmt.Errorf("broker.id=%d is above reserved.broker.max.id=%d, in the range of generated ids; use a smaller number, raise reserved.broker.max.id, "+
			"or set broker.id.generation.enable=false", said, z.ReservedMaxID)
	}
	if id.nodeID = noNodeID; haveNode {
		id.nodeID = nodeID
	}
	return id, nil
}

// joinZooKeeper connects to ZooKeeper, waiting for it if necessary. It gets the cluster id from there, and the node
// id if neither the configuration nor a directory has one.
func (n *Node) joinZooKeeper(ctx context.Context, v *config.Values) (*config.Values, error) {
	z := v.ZooKeeper()
	var err error
	if n.zoo, err = n.connectZooKeeper(ctx, v); err != nil {
		return v, err
	}
	if n.id.clusterID, err = n.clusterInZooKeeper(ctx, v, z); err != nil {
		return v, err
	}
	if n.id.nodeID == noNodeID {
		if n.id.nodeID, err = n.zoo.GenerateBrokerID(ctx, z.ReservedMaxID); err != nil {
			return v, fmt.Errorf("cannot get a broker id from ZooKeeper: %w", err)
		}
		n.log.Info("ZooKeeper generated an id for this broker; it is stored in the log directories", "broker_id", n.id.nodeID)
	}
	if v, err = n.id.applyTo(v); err != nil {
		return v, err
	}
	n.live = config.NewLive(v) // the old value has no subscribers yet
	n.updateIdentity(func(who *peer.Identity) { who.ClusterID, who.NodeID = n.id.clusterID, n.id.nodeID })
	return v, nil
}

// clusterInZooKeeper returns the cluster id in ZooKeeper. The first node creates it. It refuses directories that
// belong to another cluster. It also refuses directories of a cluster that an empty ZooKeeper does not know, because
// that would start a new, empty cluster on top of their data.
func (n *Node) clusterInZooKeeper(ctx context.Context, v *config.Values, z config.ZooKeeper) (string, error) {
	from := "the configuration (cluster.id)"
	for _, dir := range v.LogDirs() {
		if m, err := log.ReadMetaProperties(n.disk, dir); err == nil && m != nil && m.ClusterID != "" {
			from = log.MetaPropertiesPath(dir)
		}
	}
	asking, cancel := context.WithCancel(ctx)
	defer cancel()
	lost := false
	found, err := n.zoo.ClusterID(asking, func() string {
		if n.id.clusterID == "" {
			return metadata.NewUUID().String()
		}
		if from = strings.TrimSpace(from); v.String("cluster.id") != n.id.clusterID {
			lost = true
			cancel()
		}
		return n.id.clusterID
	})
	switch {
	case lost:
		return "", fmt.Errorf("%w: %s belongs to cluster %s, but ZooKeeper at %s has no cluster: correct zookeeper.connect; "+
			"or, if ZooKeeper has lost its data, restore it: the list of topics exists only there", ErrIdentity, from, n.id.clusterID, z.Connect)
	case err != nil:
		return "", fmt.Errorf("cannot get the cluster id from ZooKeeper: %w", err)
	case n.id.clusterID != "" && n.id.clusterID != found:
		return "", fmt.Errorf("%w: %s says cluster %s, but ZooKeeper at %s holds cluster %s; correct zookeeper.connect, use another directory in log.dirs, "+
			"or empty this one if its data is not needed", ErrIdentity, from, n.id.clusterID, z.Connect, found)
	}
	return found, nil
}

// BootstrapOnZooKeeper returns the first records of an empty metadata log in ZooKeeper: the usual ones without
// eligible leader replicas, which Apache Kafka has only with a quorum of controllers (KIP-966).
func BootstrapOnZooKeeper() (records []metadata.Versioned) {
	for _, r := range controller.BootstrapRecords() {
		if f, ok := r.Record.(*metadata.FeatureLevelRecord); ok && f.Name == metadata.ELRVersionFeature {
			continue
		}
		records = append(records, r)
	}
	return records
}

// connectZooKeeper starts the session. It waits for ZooKeeper, which may be started after the brokers.
func (n *Node) connectZooKeeper(ctx context.Context, v *config.Values) (*zk.Client, error) {
	o, err := ZooKeeperOptions(v, n.dial)
	if err != nil {
		return nil, err
	}
	o.Logger, o.Now = n.logs.Part("zookeeper"), n.now
	return zk.Connect(ctx, o)
}

// ZooKeeperOptions returns how a broker with these settings connects to ZooKeeper. dial is nil for TCP.
func ZooKeeperOptions(v *config.Values, dial peer.Dialer) (zk.Options, error) {
	dialer, err := zooKeeperDialer(v)
	if err != nil {
		return zk.Options{}, err
	}
	if dialer.TCP = dial; dial == nil {
		dialer.TCP = peer.DialTCP
	}
	z := v.ZooKeeper()
	return zk.Options{
		Connect:           z.Connect,
		SessionTimeout:    z.SessionTimeout,
		ConnectionTimeout: z.ConnectionTimeout,
		MaxInFlight:       z.MaxInFlight,
		OwnZnodes:         v.Bool("zookeeper.set.acl"),
		Dial:              dialer.Dial,
	}, nil
}

// zooKeeperDialer reads how this node connects to ZooKeeper: TLS and a login.
func zooKeeperDialer(v *config.Values) (*zksecure.Dialer, error) {
	settings := zksecure.Settings{Section: v.String("zookeeper.sasl.clientconfig"), Value: func(key string) (string, bool) {
		if v.Source(key) == config.SourceDefault {
			return "", false
		}
		return v.Text(key)
	}}
	if v.Bool("zookeeper.sasl.client") {
		settings.LoginConfig = v.String("java.security.auth.login.config")
	}
	dialer, err := zksecure.NewDialer(settings)
	if err == nil && v.Bool("zookeeper.set.acl") && !dialer.Authenticates() {
		err = errors.New("zookeeper.set.acl=true needs a user or a certificate that owns the znodes: add a section Client to the login configuration, or set zookeeper.ssl.keystore.location")
	}
	return dialer, err
}

// openZooKeeper opens the metadata log in ZooKeeper. Other brokers reach the active controller through its
// inter-broker listener.
func (n *Node) openZooKeeper() (journal.Journal, error) {
	return zk.Open(n.zoo, zk.EngineOptions{
		NodeID:    n.id.nodeID,
		Endpoint:  n.Addr(n.ls.ControlPlane),
		Directory: n.lockedDirectory(),
		Logger:    n.logs.Part("journal"),
		Now:       n.now,
	})
}

// registerInZooKeeper creates the znode of this broker in /brokers/ids. It fails if another process has the same id.
func (n *Node) registerInZooKeeper(ctx context.Context, v *config.Values) error {
	info := zk.BrokerInfo{ID: n.id.nodeID, Rack: v.String("broker.rack")}
	for _, a := range n.advertised() {
		info.Endpoints = append(info.Endpoints, metadata.Endpoint{Name: a.Name, Host: a.Host, Port: uint16(a.Port), SecurityProtocol: securityProtocols[a.Protocol]})
	}
	info.Directory = n.lockedDirectory()
	err := n.zoo.Register(ctx, info)
	if errors.Is(err, zk.ErrInUse) {
		return fmt.Errorf("%w: %w", errNodeInUse, err)
	}
	return err
}

// lockedDirectory returns the id of a log directory that this process has locked. An older process that registered
// with the same directory must be dead.
func (n *Node) lockedDirectory() string {
	for _, d := range n.dirs.Dirs() {
		if d.Err == nil && d.ID != [16]byte{} {
			return metadata.UUID(d.ID).String()
		}
	}
	return ""
}
