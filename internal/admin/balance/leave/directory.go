package leave

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/config"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// directory is a log directory that is being decommissioned.
type directory struct {
	broker      int32
	path        string   // path is the absolute path reported by DescribeLogDirs.
	entry       string   // entry is the path as written in log.dirs.
	others      []string // the other entries of log.dirs
	offline     bool
	hasMetadata bool // hasMetadata is set if the directory contains the metadata log.
	canCordon   bool
}

// isSameDir reports whether entry, from log.dirs, names the directory dir. An entry may be
// relative, whereas brokers report absolute paths.
func isSameDir(entry, dir string) bool {
	entry = path.Clean(strings.ReplaceAll(entry, `\`, "/"))
	dir = path.Clean(strings.ReplaceAll(dir, `\`, "/"))
	return entry == dir || !path.IsAbs(entry) && strings.HasSuffix(dir, "/"+entry)
}

// entriesFor returns the entry of log.dirs that names dir, as a slice of one element, or nil. If
// several relative entries match, the longest wins. For /kafka/disk2/logs, "disk2/logs" wins over
// "logs".
func entriesFor(entries []string, dir string) []string {
	fitting := slices.DeleteFunc(slices.Clone(entries), func(entry string) bool { return !isSameDir(entry, dir) })
	if len(fitting) == 0 {
		return nil
	}
	byLength := func(a, b string) int { return cmp.Compare(len(path.Clean(a)), len(path.Clean(b))) }
	return []string{slices.MaxFunc(fitting, byLength)}
}

// findDirectory returns the directory that t decommissions, or nil if it is no longer in log.dirs.
func findDirectory(t Task, b plan.Broker, s settings, m *members) (*directory, error) {
	entries := entriesFor(s.logDirs(), config.DecodeDir(t.LogDir))
	if len(entries) == 0 {
		if t.IfPresent || len(s.forgetting(t.LogDir)) > 0 {
			return nil, nil
		}
		return nil, refuse("Broker %d has no log directory %s: it has been removed already, or the path is wrong. Its log.dirs is %s.",
			b.ID, t.LogDir, config.JoinDirs(s.logDirs()...))
	}
	d := &directory{broker: b.ID, entry: entries[0]}
	d.others = slices.DeleteFunc(s.logDirs(), func(entry string) bool { return entry == d.entry })
	if len(d.others) == 0 {
		return nil, refuse("%s is the only log directory of broker %d. Add another one to its log.dirs, or decommission the whole broker.",
			d.entry, b.ID)
	}
	i := slices.IndexFunc(b.Dirs, func(dir plan.Dir) bool { return slices.Contains(entriesFor(s.logDirs(), dir.Path), d.entry) })
	if i < 0 {
		return nil, refuse("Broker %d does not describe its log directory %s. Try again when it has started.", b.ID, d.entry)
	}
	d.path = b.Dirs[i].Path
	d.offline = b.Dirs[i].Offline
	metadataDir := cmp.Or(config.DecodeDir(s.value("metadata.log.dir")), s.logDirs()[0])
	d.hasMetadata = m.hasQuorum() && isSameDir(metadataDir, d.path) && !slices.Contains(d.others, metadataDir)
	d.canCordon = CanCordon(m.features)
	return d, nil
}

// advice returns instructions for removing the emptied directory from its broker.
func (d *directory) advice() []string {
	logDirs := "log.dirs=" + config.JoinDirs(d.others...)
	restart := fmt.Sprintf("Set %s on broker %d, and restart it.", logDirs, d.broker)
	if d.hasMetadata {
		// Advise copying the directory, because that keeps its directory id. The controller quorum
		// identifies a voter by its node id and directory id.
		restart = fmt.Sprintf(
			"The directory also has the metadata log of node %d. Stop the node, copy the whole directory to a disk that stays, "+
				"set metadata.log.dir to the copy and %s, and start the node.", d.broker, logDirs)
	}
	if !d.canCordon {
		return []string{restart}
	}
	return []string{
		restart + " Then run the same command again, to remove the cordon.",
		"If the broker is Apache Kafka, it would start without all its dynamic settings, also those for retention, because the cordon names " +
			"a directory outside log.dirs. So remove its cordon while it is stopped: " +
			uncordonCommand("--bootstrap-controller", d.broker),
	}
}

// countLogs returns the number of logs in the directory, including future logs. The directory must
// be online.
func (d *directory) countLogs(ctx context.Context, client run.Client) (n int, err error) {
	resp, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(ctx, withTimeout(client(d.broker)))
	if err != nil {
		return 0, err
	}
	for _, dir := range resp.Dirs {
		if dir.Dir != d.path {
			continue
		}
		for _, t := range dir.Topics {
			n += len(t.Partitions)
		}
		return n, answer("Describe", dir.ErrorCode, nil)
	}
	return 0, cmp.Or(answer("Describe", resp.ErrorCode, nil), request.ErrIncomplete)
}

// forgetDirectory removes the cordon of a directory that is no longer in log.dirs. Otherwise a new
// disk at the same path would get no replicas.
func (d *decommission) forgetDirectory(ctx context.Context) error {
	id := d.task.Nodes[0]
	err := d.timing.retry(ctx, "remove the cordon", func() error {
		s, err := readSettings(ctx, d.client(id), id)
		if err != nil {
			return err
		}
		return alter(ctx, d.client(id), id, s.forgetting(d.task.LogDir))
	})
	if err == nil {
		d.conclude("Broker %d no longer has the log directory %s.", id, d.task.LogDir)
	}
	return err
}
