package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/node/membership"
	"gregor/internal/node/recovery/rebuild"
	"gregor/internal/node/settings"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logfile"
)

// Options describe the node to recover, and where to look for surviving metadata and logs.
type Options struct {
	Config       *config.Values
	ConfigFile   string // the path to show in suggested commands; the default is "FILE"
	HasOverrides bool   // Config contains settings that are not in ConfigFile
	// From lists further paths to recover from. Each is another node's log directory, a metadata
	// log, a broker's metadata snapshot in ZooKeeper mode, or the output of Export.
	From []string
	// Prefer and the following flags are passed on to [rebuild.Settings].
	Prefer           string
	WithStrays       bool
	StopRetention    bool
	StopCompaction   bool
	ConfirmRetention bool

	FS vfs.FS // the default is the operating system's file system
	// Dial opens raw connections, without TLS or SASL. The default is TCP.
	Dial peer.Dialer
	Now  func() time.Time // the default is time.Now
}

func (o *Options) setDefaults() (err error) {
	o.ConfigFile = cmp.Or(o.ConfigFile, "FILE")
	if o.FS == nil {
		o.FS = vfs.OS{}
	}
	if o.Dial == nil {
		o.Dial = peer.DialTCP
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Config, err = settings.SingleNode(o.Config)
	return err
}

// startCommand returns the command that starts the node with the settings that the recovery has
// used. It does not repeat the overrides, because their values may be secret.
func (o *Options) startCommand() string {
	command := "gregor server-start " + o.ConfigFile
	if o.HasOverrides {
		command += ", with the same --override options as here"
	}
	return command
}

// recovery is the state of one call of Prepare.
type recovery struct {
	Options
	*sources
	plan      *Plan
	clusterID string
	// foreign lists this node's directories that belong to another cluster. A node that starts with
	// an empty disk can create a new cluster by mistake.
	foreign []*rebuild.Directory
	// unchanged is the fingerprint of the directories, taken before they were read. It is used to
	// detect later changes.
	unchanged string
}

// Prepare plans the recovery of a stopped node, and changes nothing. It always returns a plan,
// which after an error contains only the findings so far. The error wraps ErrNotNeeded or
// ErrRunning, or explains why the sources cannot be used.
func Prepare(ctx context.Context, o Options) (*Plan, error) {
	r := &recovery{Options: o, plan: &Plan{}}
	err := r.prepare(ctx)
	if r.sources != nil {
		r.plan.Found = append(r.plan.Found, r.notes...)
	}
	if err != nil {
		return &Plan{Found: r.plan.Found}, printableError{err}
	}
	return r.plan, nil
}

func (r *recovery) prepare(ctx context.Context) (err error) {
	if err := r.setDefaults(); err != nil {
		return err
	}
	// The fingerprint of the directories is compared again before the recovery writes anything.
	// Take it before reading the directories, so that a change during the read is detected too.
	r.unchanged = r.fingerprint()
	if r.sources, err = readOwn(r.FS, r.Config); err != nil {
		return err
	}
	for _, path := range r.From {
		if err := r.readPath(path); err != nil {
			return err
		}
	}
	if r.Config.OnZooKeeper() {
		return r.prepareZooKeeper(ctx)
	}
	if r.prepareOlderCopy(r.replaced()) {
		return nil
	}
	if !r.Config.Roles().Controller {
		return fmt.Errorf(
			"%w on this node: it is only a broker, and its directories are not known to be an older copy. To rebuild the metadata, "+
				"run `gregor recover --config %s --export OUT` here, and `gregor recover --config FILE --from OUT` on one controller. "+
				"For partitions without a leader, run `gregor recover --bootstrap-server HOST:PORT`",
			ErrNotNeeded, words.Command(r.ConfigFile))
	}
	return r.prepareQuorum(ctx)
}

// rebuild computes the new metadata from the sources, and adds its description to the plan.
func (r *recovery) rebuild(first []metadata.Versioned) (*rebuild.Result, error) {
	result, err := rebuild.Metadata(r.Evidence, rebuild.Settings{
		ClusterID: r.clusterID, NodeID: r.nodeID, NowMs: r.Now().UnixMilli(), First: first, Internal: r.internal,
		Authorizer: r.authorizer, AllowEveryone: r.allowEveryone, Prefer: r.Prefer, WithStrays: r.WithStrays,
		StopRetention: r.StopRetention, StopCompaction: r.StopCompaction, ConfirmRetention: r.ConfirmRetention,
	})
	if err != nil {
		return nil, err
	}
	r.plan.Found, r.plan.Steps, r.plan.Losses = result.Found, result.Changes, result.Losses
	// Finding no metadata and no topics may mean that the cluster is empty. Believe that only if a
	// broker's log directory was searched, because a dedicated controller never stores partitions.
	hasSeenBroker := r.Config.Roles().Broker || len(r.Directories)+len(r.Empty) > len(r.own)
	if result.Chosen == nil && result.Image.NumTopics() == 0 && !hasSeenBroker {
		return nil, errNoSource
	}
	return result, nil
}

var errNoSource = errors.New(
	"no metadata and no partition was found. Mount this node's disks, or name the directories of other nodes with --from. " + exportAdvice)

const exportAdvice = "On another machine, `gregor recover --config FILE --export OUT` writes a file for --from"

// notNeeded returns the error for a recovery that would add nothing to the existing metadata.
//
// Such a recovery is refused because it could hide that the metadata is stale. Brokers recognize
// stale metadata by its low offsets, and a recovery raises the offsets.
func notNeeded(where string, result *rebuild.Result) error {
	unseen := ""
	if len(result.Unseen) > 0 {
		unseen = " This command has not seen " + words.Named("broker", result.Unseen) + "."
	}
	return fmt.Errorf(
		"%w: %s has all that these sources know.%s If a broker refuses this metadata, stop it and add its directories with --from. %s",
		ErrNotNeeded, where, unseen, exportAdvice)
}

func (r *recovery) snapshotOf(image *metadata.Image) journal.Snapshot {
	return rebuild.SnapshotOf(journal.Mark{Offset: image.Offset(), Epoch: image.Epoch(), TimestampMs: r.Now().UnixMilli()},
		rebuild.Records(image))
}

// asidePath returns a unique -stray path in dir, to which an old metadata log can be renamed.
func asidePath(dir string) string {
	id := ident.NewUUID()
	return filepath.Join(dir, fmt.Sprintf("%s.%x-stray", metalog.TopicDir, id[:]))
}

const asideReason = "gregor recover has replaced this metadata"

// addLastSteps adds to the plan what the operator must do after restarting the nodes.
func (r *recovery) addLastSteps() {
	add(&r.plan.Next,
		"A partition waits until all its brokers have started. If one never will, or a disk is gone for good, run: gregor recover --bootstrap-server HOST:PORT")
	add(&r.plan.Next, "Check topics, settings, ACLs, users and quotas, and restore what is listed as lost.")
	add(&r.plan.Next, "When all is well, remove on each node what was set aside: %s", logfile.RemoveSetAsideCommand)
}

// locked calls change while holding the locks of the node's log directories. Directories without a
// lock file are not locked. If the create argument names a directory, that one is created first,
// and always locked.
func (r *recovery) locked(create string, change func() error) error {
	if create != "" {
		if err := vfs.MakeDir(r.FS, create); err != nil {
			return err
		}
	}
	var locks []io.Closer
	defer func() {
		for _, lock := range locks {
			_ = lock.Close() // The lock file contains no data that could be lost.
		}
	}()
	for _, dir := range r.Config.Directories() {
		if !vfs.Exists(r.FS, logfile.LockPath(dir)) && filepath.Clean(dir) != filepath.Clean(create) {
			continue
		}
		lock, err := r.FS.Lock(logfile.LockPath(dir))
		if err != nil {
			return explainLock(dir, err)
		}
		locks = append(locks, lock)
	}
	// The directories were not locked while the recovery was planned. A node may have run since,
	// and committed metadata that the recovery would overwrite. So check that they are unchanged,
	// now that the locks keep any node from starting.
	if r.fingerprint() != r.unchanged {
		return fmt.Errorf("%w: this node's directories have changed since they were read; stop it, and run the command again", ErrRunning)
	}
	return change()
}

// fingerprint summarizes the state of the node's directories in a string. Running the node changes
// the result.
func (r *recovery) fingerprint() string {
	var b strings.Builder
	for _, dir := range r.Config.Directories() {
		if m, _ := membership.ReadNodeState(r.FS, dir); m != nil {
			fmt.Fprintln(&b, dir, m.Sequence)
		}
		files, _ := r.FS.ReadDir(filepath.Join(dir, metalog.TopicDir)) // readOwn reports errors
		for _, f := range files {
			if info, err := f.Info(); err == nil {
				fmt.Fprintln(&b, dir, f.Name(), info.Size())
			}
		}
	}
	return b.String()
}

// replaced returns the copy of the metadata that a recovery would overwrite, or nil.
func (s *sources) replaced() *rebuild.Copy {
	if i := slices.IndexFunc(s.Copies, func(c *rebuild.Copy) bool { return c.Kind == rebuild.Replaced }); i >= 0 {
		return s.Copies[i]
	}
	return nil
}
