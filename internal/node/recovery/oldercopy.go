package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/node/membership"
	"gregor/internal/node/recovery/rebuild"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
)

// prepareOlderCopy handles a broker that refuses to start because its log directories were replaced
// by an older copy, such as a backup. It adds a step to the recovery plan that lets the broker
// start anyway. It returns false if no such step applies.
//
// The argument is the cluster's up-to-date metadata. It comes from ZooKeeper, or from the node's
// own metadata log, which the broker updated before it refused to start.
func (r *recovery) prepareOlderCopy(current *rebuild.Copy) bool {
	if current == nil || len(r.From) > 0 || !r.Config.Roles().Broker || !current.Covers(r.own) {
		return false
	}
	var dirs, only, tiered []string
	for _, older := range membership.SurveyDisks(r.FS, r.Config).OlderCopies(r.nodeID, current.Image) {
		i := slices.IndexFunc(r.own, func(d *rebuild.Directory) bool { return d.Path == filepath.Clean(older.Path) })
		if i < 0 || older.State != nil && older.State.OlderCopyAccepted {
			continue
		}
		dirs = append(dirs, older.Path)
		add(&r.plan.Found, "%s is an older copy: broker %d has run with a later one.", older.Path, r.nodeID)
		losses, logs := r.onlyReplicas(r.own[i], current)
		only = append(only, losses...)
		tiered = append(tiered, logs...)
	}
	// If all partitions have other replicas, the broker starts normally and needs no recovery.
	if len(only) == 0 {
		return false
	}
	add(&r.plan.Steps, "Let the next start of broker %d serve this copy. Replicas that other brokers have too are filled from there.",
		r.nodeID)
	add(&r.plan.Losses,
		"The records that the later copy has of the following partitions, which have no other replica. New records get their offsets, "+
			"so consumers that have read further skip records or are reset. If the later copy still exists, put it back instead.")
	r.plan.Losses = append(r.plan.Losses, only...)
	add(&r.plan.Next, "Start this node: %s", r.startCommand())
	r.plan.execute = func(context.Context, io.Writer) error {
		return r.locked("", func() error {
			// The log directories are an outdated copy. So the broker must compare each tiered log
			// with the remote store before serving the log. First mark the logs for this
			// comparison, and then allow the broker to start. In this order, a crash cannot let the
			// broker start with unmarked logs.
			for _, dir := range tiered {
				// The directory is missing if the log was being moved or deleted. Such a log is not
				// served.
				if err := log.MarkOlderCopy(r.FS, dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
					return err
				}
			}
			return membership.AcceptOlderCopy(r.FS, dirs)
		})
	}
	return true
}

// onlyReplicas finds the partitions whose only replica is in d, a log directory that was replaced
// by an older copy. It returns a description of the records that each would lose, and the paths of
// the logs that use tiered storage.
func (r *recovery) onlyReplicas(d *rebuild.Directory, current *rebuild.Copy) (losses, tiered []string) {
	for t := range current.Image.Topics() {
		hasTopic := slices.ContainsFunc(d.Replicas, func(l rebuild.Replica) bool { return l.Topic == t.Name })
		isTiered := config.IsTiered(current.Image.Config(metadata.TopicConfig, t.Name))
		for i, p := range t.Partitions {
			dir := p.Dir(r.nodeID)
			mayBeHere := dir == d.ID || dir.IsReserved() && hasTopic
			if len(p.Replicas) != 1 || p.Replicas[0] != r.nodeID || !mayBeHere {
				continue
			}
			loss := "all records; this copy does not have the partition"
			for _, l := range d.Replicas {
				if l.TopicID != t.ID || int(l.Partition) != i {
					continue
				}
				loss = fmt.Sprintf("the records from offset %d on, if there were any", l.EndOffset)
				if isTiered && !l.Stray {
					tiered = append(tiered, filepath.Join(d.Path, logfile.PartitionDirName(l.Topic, l.Partition)))
				}
			}
			if isTiered {
				loss += "; it gets those back that the remote store has"
			}
			add(&losses, "%s-%d: %s.", t.Name, i, loss)
		}
	}
	return losses, tiered
}
