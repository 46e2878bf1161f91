package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/holder"
	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/metadata"
	"gregor/internal/node/membership"
	"gregor/internal/node/recovery/rebuild"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logfile"
)

// sources reads the directories and files from which lost metadata can be rebuilt, and collects
// what they contain. It changes nothing on disk.
type sources struct {
	rebuild.Evidence
	fs     vfs.FS
	nodeID int32                // the id of this node, or noNodeID if it is unknown
	own    []*rebuild.Directory // this node's directories, except empty or missing ones
	read   map[string]bool      // the paths that have been read
	notes  []string

	// The following fields come from this node's settings, and from the settings in the files that
	// other nodes have exported for the recovery.
	internal                  map[string]rebuild.InternalTopic
	authorizer, allowEveryone bool
}

const noNodeID = -1

func explainLock(dir string, err error) error {
	if locked, ok := errors.AsType[*vfs.LockedError](err); ok {
		return fmt.Errorf("%w: %s is held by %s; stop it first", ErrRunning, dir, holder.OfLock(locked.PID))
	}
	return err
}

// readOwn reads the log and metadata directories of the stopped node that v configures.
func readOwn(fsys vfs.FS, v *config.Values) (*sources, error) {
	s := &sources{fs: fsys, nodeID: noNodeID, read: map[string]bool{}, internal: map[string]rebuild.InternalTopic{}}
	s.authorizer = v.HasAuthorizer()
	s.allowEveryone = s.authorizer && v.Bool("allow.everyone.if.no.acl.found")
	for name, t := range v.InternalTopics() {
		isSet := v.Source(t.PartitionsKey) != config.SourceDefault
		s.internal[name] = rebuild.InternalTopic{
			Partitions: v.Int32(t.PartitionsKey), Setting: t.PartitionsKey, IsSet: isSet, Config: t.Config,
		}
	}
	if err := s.addRemoteLogTopic(v); err != nil {
		return nil, err
	}
	if id, ok := v.NodeID(); ok {
		s.nodeID = id
	}
	for _, dir := range v.Directories() {
		kind := rebuild.OtherLog
		if !v.OnZooKeeper() && filepath.Clean(dir) == filepath.Clean(v.MetadataDir()) {
			kind = rebuild.Replaced
		}
		d, err := s.readLogDir(dir, kind)
		switch {
		case errors.Is(err, ErrRunning):
			return nil, err
		case err != nil:
			return nil, fmt.Errorf("%w. If that disk is broken for good, take %s out of the properties file", err, dir)
		case d == nil:
			add(&s.notes, "%s: empty or missing. If its disk is just unmounted, mount it instead of recovering.", dir)
			continue
		case s.nodeID == noNodeID:
			s.nodeID = d.NodeID
		case d.NodeID != noNodeID && d.NodeID != s.nodeID:
			return nil, fmt.Errorf(
				"%s belongs to node %d, but this is node %d; correct the properties file, or mount the right disk. Directories of other nodes are given with --from",
				dir, d.NodeID, s.nodeID)
		}
		s.own = append(s.own, d)
	}
	if s.nodeID == noNodeID && v.IsAlone() {
		s.nodeID = 1 // the default node.id of a single-node cluster
		if q, _ := v.Quorum(); len(q.Voters) == 1 {
			s.nodeID = q.Voters[0].ID
		}
	}
	if s.nodeID == noNodeID && (!v.OnZooKeeper() || len(s.own) > 0) {
		return nil, errors.New("the id of this node is not known; set node.id (broker.id with ZooKeeper) to the id that it had")
	}
	for _, d := range s.own {
		d.NodeID = s.nodeID
	}
	return s, nil
}

// readPath reads one argument of --from.
func (s *sources) readPath(path string) error {
	path = filepath.Clean(path)
	info, err := s.fs.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("--from %s: no such file or directory", path)
	case err != nil:
		return fmt.Errorf("--from: %w", err)
	case s.read[path]:
		return nil
	case info.Mode().IsRegular():
		return s.readFile(path)
	case !info.IsDir():
		return fmt.Errorf("--from %s: this is a pipe or a device; copy its content to a file", path)
	}
	entries, err := s.fs.ReadDir(path)
	if err != nil {
		return fmt.Errorf("--from: %w", err)
	}
	if isMetadataLog(path, entries) {
		if err := vfs.CheckUnlocked(s.fs, logfile.LockPath(filepath.Dir(path))); err != nil {
			return explainLock(filepath.Dir(path), err)
		}
		return s.readMetadataLog(path, rebuild.OtherLog, s.around(path))
	}
	d, err := s.readLogDir(path, rebuild.OtherLog)
	switch {
	case err != nil:
		return err
	case d == nil:
		add(&s.notes,
			"%s: has no files of a node. --from takes a directory of log.dirs, which has meta.properties, and not one above or below it.",
			path)
	case d.NodeID == noNodeID && len(d.Replicas) > 0:
		return fmt.Errorf(
			"--from %s: no meta.properties tells which broker its partitions belong to; run `gregor recover --config FILE --export OUT` with that broker's properties, and give OUT",
			path)
	case d.NodeID == noNodeID:
		s.Directories = s.Directories[:len(s.Directories)-1]
	}
	return nil
}

func isMetadataLog(path string, entries []fs.DirEntry) bool {
	return strings.HasPrefix(filepath.Base(path), metalog.TopicDir) || slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return e.Name() == "quorum-state"
	})
}

// around returns the cluster, node and directory ids of the log directory that contains path. They
// are unset if the parent of path is not a log directory.
func (s *sources) around(path string) *rebuild.Directory {
	d, err := s.identify(filepath.Dir(path))
	if err != nil {
		return &rebuild.Directory{}
	}
	return d
}

// readLogDir reads a log directory. It returns nil if no node has used it.
func (s *sources) readLogDir(path string, logKind rebuild.Kind) (*rebuild.Directory, error) {
	path = filepath.Clean(path)
	s.read[path] = true
	entries, err := s.fs.ReadDir(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if err := vfs.CheckUnlocked(s.fs, logfile.LockPath(path)); err != nil {
		return nil, explainLock(path, err)
	}
	d, err := s.identify(path)
	if err != nil {
		return nil, err
	}
	copies := len(s.Copies)
	for _, e := range entries {
		name := filepath.Join(path, e.Name())
		topic, partition, isPartition := logfile.ParsePartitionDirName(e.Name())
		switch {
		case e.Name() == metalog.TopicDir:
			err = s.readMetadataLog(name, logKind, d)
		case e.Name() == membership.MetadataCopyFile:
			s.readSnapshot(name, d)
		case isPartition && !e.Type().IsRegular():
			err = s.readReplica(d, name, rebuild.Replica{Topic: topic, Partition: partition})
		}
		if err != nil {
			return nil, err
		}
	}
	if err := s.readSetAside(d); err != nil {
		return nil, err
	}
	if d.ClusterID == "" && d.NodeID == noNodeID && len(d.Replicas) == 0 && len(s.Copies) == copies {
		return nil, nil
	}
	s.Directories = append(s.Directories, d)
	return d, nil
}

// identify finds out which cluster and node a directory belongs to, from its meta.properties and
// gregor-node.json.
func (s *sources) identify(path string) (*rebuild.Directory, error) {
	d := &rebuild.Directory{Path: path, NodeID: noNodeID}
	meta, err := logfile.ReadMetaProperties(s.fs, path)
	if err != nil {
		return nil, err
	}
	m, err := membership.ReadNodeState(s.fs, path)
	if errors.Is(err, membership.ErrDamagedNodeState) {
		add(&s.notes, "Ignored: %v.", err)
	} else if err != nil {
		return nil, err
	}
	if m != nil {
		remember(d, m)
	}
	if meta == nil {
		return d, nil
	}
	if m != nil && (meta.ClusterID != "" && meta.ClusterID != m.ClusterID || meta.NodeID != noNodeID && meta.NodeID != m.NodeID) {
		return nil, fmt.Errorf(
			"%s says node %d of cluster %s, but the directory was last used by node %d of cluster %s; delete that file, and the old ids count again",
			logfile.MetaPropertiesPath(path), meta.NodeID, meta.ClusterID, m.NodeID, m.ClusterID)
	}
	d.ClusterID, d.NodeID, d.ZooKeeper = cmp.Or(meta.ClusterID, d.ClusterID), max(meta.NodeID, d.NodeID), meta.Version == 0
	d.ID = cmp.Or(meta.DirectoryID, d.ID)
	// A directory without an id comes from Apache Kafka in ZooKeeper mode. Do not read its broker
	// epoch, because in that mode the epoch is not an offset in the metadata log.
	if d.ID.IsZero() {
		return d, nil
	}
	epoch, _, err := logfile.ReadCleanShutdown(s.fs, path)
	d.BrokerEpoch = max(d.BrokerEpoch, epoch)
	return d, err
}

func remember(d *rebuild.Directory, m *membership.NodeState) {
	d.ClusterID, d.NodeID, d.ID, d.ZooKeeper = m.ClusterID, m.NodeID, metadata.UUID(m.DirectoryID), m.ZooKeeper
	d.Seen, d.NextProducerID, d.BrokerEpoch = m.Seen, m.NextProducerID, m.Registration.BrokerEpoch
	for _, known := range m.Directories {
		if known.BrokerEpoch == m.Registration.BrokerEpoch { // Skip directories that were gone before the last start.
			d.Siblings = append(d.Siblings, rebuild.Sibling{ID: metadata.UUID(known.ID), Path: known.Path})
		}
	}
	for _, v := range m.Voters {
		host, portText, _ := net.SplitHostPort(v.Address)
		if port, err := strconv.ParseUint(portText, 10, 16); err == nil {
			d.Voters = append(d.Voters, journal.Voter{ID: v.ID, Endpoints: []journal.Endpoint{{Host: host, Port: uint16(port)}}})
		}
	}
}

// addRemoteLogTopic adds __remote_log_metadata to the internal topics. The number of its partitions
// decides where brokers look for the remote segments of a topic.
func (s *sources) addRemoteLogTopic(v *config.Values) error {
	const key = "rlmm.config.remote.log.metadata.topic.num.partitions"
	plugins, err := v.Plugins()
	if err != nil {
		return err
	}
	s.internal[ident.RemoteLogTopic] = rebuild.InternalTopic{
		Partitions: plugins.Int32(key),
		Setting:    key,
		IsSet:      plugins.Source(key) != config.SourceDefault,
		Config: map[string]string{
			"cleanup.policy":                 "delete",
			"retention.ms":                   "-1",
			"retention.bytes":                "-1",
			"unclean.leader.election.enable": "false",
		},
	}
	return nil
}

func (s *sources) readReplica(d *rebuild.Directory, path string, r rebuild.Replica) error {
	in, err := logfile.Inspect(s.fs, path)
	if err != nil {
		return fmt.Errorf("cannot read a partition: %w", err)
	}
	r.TopicID, r.CreatedMs, r.LatestEpoch = in.TopicID, in.CreatedMs, in.LatestEpoch
	r.EndOffset, r.NextProducerID, r.SizeBytes = in.EndOffset, in.NextProducerID, in.SizeBytes
	r.HasOpenTxn = in.HasOpenTxn()
	r.Tiered = in.Tiered
	r.StartsEarlier = in.StartsEarlier
	if !r.TopicID.IsZero() || r.SizeBytes > 0 {
		d.Replicas = append(d.Replicas, r)
	}
	return nil
}

// readSetAside reads the logs that a node has kept in a directory but no longer uses: stray
// partitions and old metadata logs.
func (s *sources) readSetAside(d *rebuild.Directory) error {
	list, err := logfile.ListSetAside(s.fs, d.Path)
	for _, a := range list {
		path := filepath.Join(d.Path, a.Name)
		switch {
		case a.MetadataLog:
			err = s.readMetadataLog(path, rebuild.SetAsideLog, d)
		case a.ComesBack:
			err = s.readReplica(d, path, rebuild.Replica{Topic: a.Topic, Partition: a.Partition, Stray: true, Trashed: a.WentIntoTrash()})
		}
		if err != nil {
			break
		}
	}
	return err
}

// readMetadataLog reads a metadata log in the log directory d. An old log that was kept as a backup
// may have its own meta.properties. The cluster id is then taken from that file instead of from d.
func (s *sources) readMetadataLog(path string, kind rebuild.Kind, d *rebuild.Directory) error {
	if s.read[path] {
		return nil
	}
	s.read[path] = true
	clusterID := d.ClusterID
	if meta, _ := logfile.ReadMetaProperties(s.fs, path); meta != nil {
		clusterID = meta.ClusterID
	}
	c, err := loadMetadataLog(s.fs, path, kind, clusterID)
	if err != nil {
		return err
	}
	c.Directory = d.ID
	// d.Seen is the last metadata batch that the node has applied. It is unknown if an older
	// release ran here, which wrote no gregor-node.json. If the node's metadata log holds only
	// committed batches, use the last of them.
	if d.Seen.IsZero() && c.IsCommitted && kind != rebuild.SetAsideLog {
		d.Seen = c.LastData()
	}
	s.Copies = append(s.Copies, c)
	return nil
}

func loadMetadataLog(fsys vfs.FS, path string, kind rebuild.Kind, clusterID string) (*rebuild.Copy, error) {
	loader := rebuild.NewLoader(path, kind, clusterID)
	stored, err := metalog.ReadStored(fsys, path, loader.Load, loader.Commit)
	if err != nil {
		return nil, err
	}
	if loader.Err != nil {
		return nil, errNotUnderstood(path, loader.Err)
	}
	c := loader.Copy(stored.End, stored.Epoch, stored.Damage)
	c.Voters, c.IsCommitted = stored.Voters, stored.IsCommitted
	if c.FormerVoters, err = metalog.ReadFormerVoters(fsys, path); err != nil {
		c.Damage = append(c.Damage, err.Error())
	}
	return c, nil
}

// errNotUnderstood returns the error for a metadata log or snapshot with intact records that this
// release cannot apply. Continuing the recovery would drop these records and all later ones.
func errNotUnderstood(path string, cause error) error {
	return fmt.Errorf(
		"%s has records that this version cannot apply: %w. Use the version that wrote them; or, to go on without this copy, move it to another place",
		path, cause)
}

// readSnapshot reads the metadata snapshot that a broker in ZooKeeper mode keeps on its own disk.
func (s *sources) readSnapshot(path string, d *rebuild.Directory) {
	s.read[path] = true
	loader := rebuild.NewLoader(path, rebuild.SnapshotFile, d.ClusterID)
	snapshot, err := metalog.ReadSnapshotFile(s.fs, path)
	if err == nil {
		err = loader.Load(snapshot)
	}
	var damage []string
	if err != nil {
		damage = append(damage, err.Error())
	}
	c := loader.Copy(snapshot.LastOffset+1, snapshot.Epoch, damage)
	c.Directory = d.ID
	s.Copies = append(s.Copies, c)
}
