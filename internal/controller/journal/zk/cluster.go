package zk

import (
	"context"
	"errors"
	"fmt"
	"path"

	"gregor/internal/controller/journal/zk/zkdata"

	gozk "github.com/go-zookeeper/zk"
)

// kafkaPaths are the persistent znodes that Kafka 3.9 creates at startup: ZkData.PersistentZkPaths,
// including a parent below /config for each entity type.
var kafkaPaths = []string{
	"/consumers", brokerIDsPath, topicsPath, changesPath, deleteTopicsPath, seqIDPath, "/isr_change_notification",
	"/latest_producer_id_block", "/log_dir_event_notification",
	topicConfigsPath, "/config/clients", usersPath, brokerConfigsPath, "/config/ips",
}

const (
	configsPath         = "/config"
	usersPath           = configsPath + "/users"
	brokerConfigsPath   = configsPath + "/brokers"
	topicConfigsPath    = configsPath + "/topics"
	brokerIDsPath       = "/brokers/ids"
	topicsPath          = "/brokers/topics"
	seqIDPath           = "/brokers/seqid"
	clusterIDPath       = "/cluster/id"
	controllerPath      = "/controller"
	controllerEpochPath = "/controller_epoch"
)

// prepare creates missing znodes: the chroot, an empty log for a new cluster, and the parents of
// Kafka's znodes.
func (c *Client) prepare(ctx context.Context) error {
	s, err := c.live(ctx)
	if err != nil {
		return err
	}
	if err := c.check(ctx, s); err != nil {
		return err
	}
	if c.chroot != "" {
		if err := s.ensure(ctx, "/", nil); err != nil {
			return fmt.Errorf("cannot create the path %s in ZooKeeper: %w", c.chroot, err)
		}
	}
	if err := c.prepareLog(ctx, s); err != nil {
		return err
	}
	if err := s.refuseMoved(ctx); err != nil {
		return err
	}
	// Read the ACL of the metadata log's znode again, because another broker may have just created
	// that znode.
	if err := s.readOwners(ctx); err != nil {
		return err
	}
	if err := s.refuseSeparateServers(ctx); err != nil {
		return err
	}
	if c.o.OwnZnodes {
		if err := s.checkEnforcement(ctx); err != nil {
			return err
		}
	}
	for _, p := range kafkaPaths {
		if err := s.ensureAtStart(ctx, p); err != nil {
			return fmt.Errorf("znode %s: %w", c.path(p), err)
		}
	}
	return nil
}

// Cluster describes the cluster that is stored below the path in zookeeper.connect.
type Cluster struct {
	// ID is the cluster id, or "" if none is stored.
	ID string
	// HasLog is true if the znode /gregor, which contains the metadata log, exists.
	HasLog bool
}

// check reads the cluster id from ZooKeeper, and whether a metadata log exists there. It passes
// both to Options.Check.
func (c *Client) check(ctx context.Context, s *session) error {
	if c.o.Check == nil {
		return nil
	}
	var found Cluster
	n, err := s.get(ctx, clusterIDPath)
	if err == nil {
		found.ID, err = zkdata.ParseClusterID(n.data)
	}
	if err != nil && !errors.Is(err, gozk.ErrNoNode) {
		return fmt.Errorf("znode %s: %w", c.path(clusterIDPath), err)
	}
	stat, err := s.exists(ctx, ownPath)
	if err != nil {
		return fmt.Errorf("znode %s: %w", c.path(ownPath), err)
	}
	found.HasLog = stat != nil
	return c.o.Check(found)
}

// prepareLog atomically creates the znodes of an empty metadata log, unless the log already exists.
func (c *Client) prepareLog(ctx context.Context, s *session) error {
	for {
		if n, err := s.get(ctx, ownPath); err == nil && phaseOf(n.data) != PhaseDone {
			return fmt.Errorf(
				"%w, which is being migrated: correct log.dirs if this broker replaces one of Apache Kafka, or start it after the migration",
				ErrForeign)
		} else if err == nil {
			return nil
		} else if !errors.Is(err, gozk.ErrNoNode) {
			return fmt.Errorf("znode %s: %w", c.path(ownPath), err)
		}
		if err := c.refuseForeign(ctx, s); err != nil {
			return err
		}
		_, err := s.try(ctx, ops{
			s.create(ownPath, aboutJSON(PhaseDone), 0),
			s.create(logPath, nil, 0), s.create(snapshotsPath, nil, 0), s.create(processesPath, nil, 0),
			s.create(headPath, firstHead().encode(), 0),
		})
		switch {
		case err == nil:
			c.log.Info("created a new cluster in ZooKeeper", "path", c.path(ownPath))
			return nil
		case errors.Is(err, gozk.ErrNodeExists):
			return nil // another broker was faster
		case answered(err) || ended(err):
			return fmt.Errorf("znode %s: %w", c.path(ownPath), err)
		}
		if err := s.await(ctx); err != nil {
			return err
		}
	}
}

// refuseForeign returns an error if the path belongs to a cluster of Apache Kafka, whose znodes
// gregor would otherwise delete.
func (c *Client) refuseForeign(ctx context.Context, s *session) error {
	foreign := ""
	if stat, err := s.exists(ctx, controllerEpochPath); err != nil {
		return err
	} else if stat != nil {
		foreign = controllerEpochPath
	}
	for _, p := range []string{topicsPath, brokerIDsPath} {
		if names, err := s.children(ctx, p); err == nil && len(names) > 0 {
			foreign = path.Join(p, names[0])
		} else if err != nil && !errors.Is(err, gozk.ErrNoNode) {
			return err
		}
	}
	if foreign == "" {
		return nil
	}
	// The znode may belong to another gregor broker that has just started, rather than to Apache
	// Kafka. That broker would have created /gregor first, so look for /gregor again.
	if stat, err := s.exists(ctx, ownPath); err != nil || stat != nil {
		return err
	}
	return fmt.Errorf(
		"%w: ZooKeeper has %s but not %s at %s; take the cluster over with gregor migrate zookeeper, or use another path in zookeeper.connect, such as %s/gregor (if somebody deleted %s: the metadata was stored there)",
		ErrForeign, c.path(foreign), c.path(ownPath), c.o.Connect, c.o.Connect, c.path(ownPath))
}

// ErrForeign is returned if the path in ZooKeeper has data of Apache Kafka.
var ErrForeign = errors.New("this path in ZooKeeper belongs to a cluster of Apache Kafka")

// ClusterID returns the cluster id in /cluster/id. If there is none, it stores the result of
// propose. Brokers that start at the same time agree on one id.
func (c *Client) ClusterID(ctx context.Context, propose func() string) (string, error) {
	proposed := ""
	for {
		s, err := c.live(ctx)
		if err != nil {
			return "", err
		}
		n, err := s.get(ctx, clusterIDPath)
		if err == nil {
			return zkdata.ParseClusterID(n.data)
		}
		if errors.Is(err, gozk.ErrNoNode) {
			if proposed == "" {
				proposed = propose()
			}
			err = s.ensure(ctx, clusterIDPath, zkdata.ClusterIDJSON(proposed))
		}
		if err != nil && !errors.Is(err, errSessionOver) {
			return "", fmt.Errorf("znode %s: %w", c.path(clusterIDPath), err)
		}
	}
}

// GenerateBrokerID allocates a broker id for broker.id.generation.enable. It increments the version
// of /brokers/seqid, and adds it to reservedMax, the value of reserved.broker.max.id. An id may be
// skipped if a connection breaks.
func (c *Client) GenerateBrokerID(ctx context.Context, reservedMax int32) (int32, error) {
	for {
		s, err := c.live(ctx)
		if err != nil {
			return -1, err
		}
		stat, err := ask(ctx, s, func() (*gozk.Stat, error) { return s.conn.Set(c.path(seqIDPath), nil, anyVersion) })
		switch {
		case err == nil:
			return reservedMax + stat.Version, nil
		case errors.Is(err, gozk.ErrNoNode):
			err = s.ensure(ctx, seqIDPath, nil)
		}
		if err != nil && !errors.Is(err, errSessionOver) {
			return -1, fmt.Errorf("znode %s: %w", c.path(seqIDPath), err)
		}
	}
}
