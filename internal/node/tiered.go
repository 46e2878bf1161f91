package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/node/settings"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/feed"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/owner"
	"gregor/internal/tiered/reader"
	"gregor/internal/tiered/resume"
	"gregor/internal/tiered/setup"
	"gregor/internal/tiered/tasks"
)

// ErrTieringOff is returned by Start if tiered storage is off, although the broker has replicas of
// tiered topics.
var ErrTieringOff = errors.New(
	"you have to delete all topics with the property remote.storage.enable=true before disabling tiered storage cluster-wide")

// tiering is the tiered storage of a broker. It is created early during startup, so that the
// replicas and the metadata publishers can refer to it. Its components start last, because they
// send Kafka requests to the brokers.
type tiering struct {
	setup.Storage
	identity *setup.Identity
	bucket   *layout.Bucket
	parts    atomic.Pointer[tieredParts] // nil until startTiering
	// image is the last metadata image that Publish has received. The components of tiered storage
	// must read it instead of Node.Image, which still returns the previous image when Publish wakes
	// them.
	image atomic.Pointer[metadata.Image]
}

// tieredParts are the running parts of tiered storage.
type tieredParts struct {
	feed    *feed.Feed
	guard   *owner.Guard
	reader  *reader.Reader
	tasks   *tasks.Tasks
	backup  *backup.Writer
	resumer *resume.Resumer

	skipProducerIDs func(below int64)

	stop       context.CancelFunc // cancels the background goroutines
	background sync.WaitGroup
}

// configureTiering reads the settings of the remote store, if tiered storage is on. It sends no
// request to the store. If the caller passes a store, that store is used in place of the configured
// one.
func (n *Node) configureTiering(v *config.Values, instead objstore.Store) error {
	if !v.HasTiering() || !v.Roles().Broker {
		return nil
	}
	storage, err := setup.FromValues(v, setup.Options{FS: n.disk, Getenv: os.Getenv, Store: instead})
	if err != nil {
		return err
	}
	n.tiering = &tiering{Storage: storage, bucket: layout.New(storage.Store, storage.Layout)}
	n.tiering.identity, err = storage.Identify(v, os.Getenv)
	return err
}

// tieredTopics returns the topics with tiered storage of which this broker has a replica.
func (n *Node) tieredTopics() []string {
	image := n.Image()
	isHere := func(p *metadata.Partition) bool { return slices.Contains(p.Replicas, n.NodeID()) }
	var names []string
	for resource, overrides := range image.Configs() {
		if resource.Kind != metadata.TopicConfig || !config.IsTiered(overrides) {
			continue
		}
		topic := image.Topic(resource.Name)
		if topic != nil && slices.ContainsFunc(topic.Partitions, isHere) {
			names = append(names, topic.Name)
		}
	}
	return names
}

// checkTiering refuses the start if the broker has replicas of tiered topics, but no remote store.
// It must run before the logs are opened, because without the store each log would start at its
// first local segment.
func (n *Node) checkTiering() error {
	if n.tiering != nil {
		return nil
	}
	names := n.tieredTopics()
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf(
		"%w. This broker has no store, but replicas of %s, whose older records it could not read. Give it %s, or the settings "+
			"of the store that the other brokers have", ErrTieringOff, words.SomeNamed("topic", names, 5), config.StoreURLKey)
}

// startTiering starts the parts of tiered storage. It waits neither for the store nor for
// __remote_log_metadata.
func (n *Node) startTiering() error {
	t := n.tiering
	if t == nil {
		return nil
	}
	plugins, err := n.live.Load().Plugins()
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	p := &tieredParts{stop: stop, skipProducerIDs: n.broker.server.SkipProducerIDsBelow}
	p.feed = feed.New(n.feedOptions(plugins))
	p.guard = owner.New(n.guardOptions(p))
	p.reader = reader.New(n.readerOptions(p))
	p.tasks = tasks.New(n.taskOptions(p, plugins))
	p.backup = backup.NewWriter(n.backupOptions(p))
	p.resumer = resume.New(n.resumeOptions(p))
	t.parts.Store(p)
	// Metadata changes were not passed to these components until t.parts was set, so make them read
	// the metadata again.
	p.feed.MetadataChanged()
	p.tasks.Wake()
	p.background.Go(func() { p.guard.Run(ctx) })
	p.background.Go(func() { p.feed.KeepTrimmed(ctx, n.trimOptions(p)) })
	p.startBackup(ctx)
	return nil
}

func (n *Node) feedOptions(plugins *config.Values) feed.Options {
	o := settings.RemoteLogTopic(n.live.Load(), plugins)
	o.NodeID = n.NodeID()
	o.Image = n.tiering.image.Load
	o.Connect = func() (feed.Client, func()) {
		links := n.brokerDialer().Links("tiered-metadata", n.logs.Part("broker"))
		return links.To, links.Close
	}
	o.Create = n.sendToController
	o.FS = n.disk
	o.Dirs = n.onlineDirs
	o.Changed = n.tiering.catalogChanged
	o.Loaded = n.tiering.wake
	o.Problems = &n.problems
	o.Logger = n.logs.Part("tiered")
	return o
}

func (n *Node) guardOptions(p *tieredParts) owner.Options {
	self := n.ownProcess()
	evidence := &owner.Evidence{
		Registered:    n.tiering.isRegistered,
		Bucket:        n.tiering.bucket,
		Catalog:       p.feed,
		Image:         n.tiering.image.Load,
		Self:          self,
		AwaitMetadata: n.awaitMetadata,
	}
	return owner.Options{
		Store:      n.tiering.Store,
		Prefix:     n.tiering.Layout.Prefix,
		Cluster:    n.owningCluster,
		Self:       self,
		Registered: n.tiering.isRegistered,
		Tokens:     p.feed,
		MayClaim:   evidence.MayClaim,
		MayResume:  evidence.MayResume,
		Needed:     func() bool { return len(n.tieredTopics()) > 0 },
		Lease:      min(owner.DefaultLease, n.live.Load().Millis("remote.log.manager.task.interval.ms")),
		Log:        n.logs.Part("tiered"),
		Board:      &n.problems,
	}
}

func (t *tiering) isRegistered(p owner.Process) bool {
	b := t.image.Load().Broker(p.Broker)
	return b != nil && b.Incarnation == p.Incarnation
}

// owningCluster returns the identity under which this cluster owns its prefix in the remote store.
func (n *Node) owningCluster() owner.Cluster {
	cluster := owner.Cluster{ID: n.ClusterID()}
	if topic := n.tiering.image.Load().Topic(ident.RemoteLogTopic); topic != nil {
		cluster.MetadataTopic = topic.ID
	}
	return cluster
}

func (n *Node) readerOptions(p *tieredParts) reader.Options {
	o := settings.RemoteReads(n.live)
	o.Catalog = p.feed
	o.Bucket = n.tiering.bucket
	o.HasTopic = func(name string) bool { return hasRemoteTopic(n.Image(), name) }
	o.Log = n.logs.Part("tiered")
	o.Board = &n.problems
	return o
}

func (n *Node) taskOptions(p *tieredParts, plugins *config.Values) tasks.Options {
	t := n.tiering
	o := settings.TieredTasks(n.live, plugins)
	o.Broker = n.NodeID()
	o.Catalog = p.feed
	o.Bucket = t.bucket
	o.Guard = p.guard
	o.Replicas = func() []tasks.Replica { return taskReplicas(n.broker.replicas.Tiered()) }
	o.TopicExists = func(id metadata.UUID) bool {
		image := t.image.Load()
		return image.TopicByID(id) != nil || image.Trashed(id) != nil
	}
	o.TopicDeleted = func(id metadata.UUID) bool { return t.image.Load().WasDeleted(id) }
	o.OwnerSince = p.guard.OwnerSince
	o.LateDeletions = func(id tiered.Partition) tasks.LateDeletions { return lateDeletions(t.image.Load(), id) }
	o.CommitPending = p.feed.CommitPending
	o.AwaitMetadata = n.awaitMetadata
	o.AbortUploads = func(ctx context.Context, before time.Time) (int, error) {
		return t.Store.AbortUploads(ctx, t.Layout.Prefix, before)
	}
	o.Log = n.logs.Part("tiered")
	o.Board = &n.problems
	return o
}

// onlineDirs returns the paths of the log directories that work.
func (n *Node) onlineDirs() []string {
	var paths []string
	for _, dir := range n.storage.dirs.Dirs() {
		if dir.Err == nil && !dir.Hung {
			paths = append(paths, dir.Path)
		}
	}
	return paths
}

// stopWriting stops the uploads and deletions of remote segments, and writes the backup a last
// time. It must run before the broker gives up its leaderships and connections: the backup has only
// what the broker leads, and a normal stop must not be reported as a failure of these tasks.
func (t *tiering) stopWriting(ctx context.Context) {
	p := t.running()
	if p == nil {
		return
	}
	p.stop()
	p.background.Wait()
	p.tasks.Close()
	p.backup.WriteLast(ctx)
	p.guard.Leave()
}

// close stops reading remote segments and __remote_log_metadata, and closes the remote store. The
// broker must no longer serve fetches.
func (t *tiering) close() error {
	if t == nil {
		return nil
	}
	if p := t.running(); p != nil {
		p.reader.Close()
		p.feed.Close()
	}
	return t.Store.Close()
}

// running returns the running parts, or nil if tiered storage is off or has not started yet.
func (t *tiering) running() *tieredParts {
	if t == nil {
		return nil
	}
	return t.parts.Load()
}
