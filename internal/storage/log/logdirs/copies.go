package logdirs

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/base/lists"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logfile"
)

// A partition can have a log in more than one log directory. That happens if the replica was
// recreated while a disk was absent, or if an operator copied it. None of these logs is opened at
// startup. [Dirs.Select] chooses one later, when the cluster metadata is known.

// Placement describes a replica of this node according to the cluster metadata.
type Placement struct {
	ident.TopicPartition
	TopicID [16]byte
	// Dir is the id of the assigned log directory. This node may have no directory with that id.
	Dir  [16]byte
	Sole bool // the partition has no other replica
}

// Select uses the cluster metadata to choose the log of a partition that was not opened at startup.
// It marks logs with the wrong topic id as stray. If the partition has logs in several log
// directories, it opens the best one and renames the others. Afterwards, Get returns the open log,
// or Broken tells why there is none.
func (d *Dirs) Select(p Placement) error {
	d.mu.Lock()
	_, broken := d.broken[p.TopicPartition]
	several := len(d.notOpen.copies[p.TopicPartition]) > 0
	d.mu.Unlock()
	if !broken && !several {
		return nil
	}
	defer d.moving.lock(p.TopicPartition)()
	if several {
		return d.selectCopy(p)
	}
	b, err := d.brokenOf(p.Topic, p.Partition)
	if err != nil {
		return nil // The log has been opened meanwhile, or its directory has failed.
	}
	b.wantedID = p.TopicID
	d.mu.Lock()
	d.broken[p.TopicPartition] = b
	d.mu.Unlock()
	if errors.Is(b.err, errIDInDoubt) {
		// The caller learns the outcome from Dirs.Get and Dirs.Broken.
		_, _ = d.reopen(p.TopicPartition)
		return nil
	}
	if id, err := logfile.ReadTopicID(d.fs, b.path); err != nil || isOfTopic(id, p.TopicID) {
		// Leave the log closed. Dirs.Broken reports why it could not be opened.
		return nil
	}
	return d.setAside(logfile.ReasonStray, p.TopicPartition)
}

// isOfTopic reports whether a log's stored topic id matches the expected one. A log without a topic
// id always matches.
func isOfTopic(id, topic [16]byte) bool { return id == topic || id == [16]byte{} }

// candidate is one of several logs of the same partition that were found in different directories.
type candidate struct {
	brokenLog
	logfile.Summary
	ofTopic bool
	inDoubt bool // inDoubt is true if the topic id was lost and cannot be safely restored.
}

// selectCopy chooses among the logs that a partition has in several log directories. It renames all
// but the best one, keeping their files, and then opens the best one. If an error or a crash
// interrupts it, a retry chooses the same log. The partition's lock in Dirs.moving is held.
func (d *Dirs) selectCopy(p Placement) error {
	list, err := d.candidates(p)
	if err != nil {
		return err
	}
	best := slices.MaxFunc(list, p.compare)
	for _, c := range list {
		reason := logfile.ReasonStray
		if c.ofTopic && c.path == best.path {
			continue
		}
		if c.ofTopic {
			reason = fmt.Sprintf("the partition was also in %s, and that copy is served", best.dir.path)
			if err := d.identifyIfEmpty(c); err != nil {
				return d.handleError(c.dir, err)
			}
		}
		if err := d.setCopyAside(p.TopicPartition, c.brokenLog, reason); err != nil {
			return err
		}
	}
	if !best.ofTopic {
		return nil
	}
	d.mu.Lock()
	delete(d.notOpen.copies, p.TopicPartition)
	d.broken[p.TopicPartition] = best.brokenLog
	d.mu.Unlock()
	_, err = d.reopen(p.TopicPartition)
	return err
}

func (d *Dirs) candidates(p Placement) ([]candidate, error) {
	d.mu.Lock()
	copies := slices.Clone(d.notOpen.copies[p.TopicPartition])
	d.mu.Unlock()
	if len(copies) == 0 {
		return nil, fmt.Errorf("%w: %s", logfile.ErrNotFound, p.TopicPartition)
	}
	var list []candidate
	for _, b := range copies {
		b.wantedID = p.TopicID
		c, err := d.candidateOf(b)
		if err != nil {
			return nil, fmt.Errorf("comparing the copies of %s: %w", p.TopicPartition, err)
		}
		list = append(list, c)
	}
	// A log without a topic id may belong to another topic of the same name. So if any non-empty
	// log has the right topic id, rule out the logs that have no id.
	if slices.ContainsFunc(list, func(c candidate) bool { return c.ofTopic && !c.inDoubt && c.End > 0 }) {
		for i, c := range list {
			list[i].ofTopic = c.ofTopic && !c.inDoubt
		}
	}
	return list, nil
}

func (d *Dirs) candidateOf(b brokenLog) (candidate, error) {
	c := candidate{brokenLog: b}
	err := d.restoreLostID(b)
	c.inDoubt = errors.Is(err, errIDInDoubt)
	if err != nil && !c.inDoubt {
		return c, err
	}
	id, err := logfile.ReadTopicID(d.fs, b.path)
	if err != nil {
		return c, err
	}
	c.ofTopic = isOfTopic(id, b.wantedID)
	c.Summary, err = logfile.Summarize(d.fs, b.path)
	return c, err
}

// compare orders the logs that one partition has in different log directories, from worst to best.
// A log with the wrong topic id always loses.
//
// If the partition has other replicas, the log with the later leader epoch wins. With equal epochs,
// the longer log wins. The winner is normally the log in the directory that the metadata assigns,
// unless that log is still catching up.
//
// If the partition has only this replica, the epochs are ignored and the longer log wins. The
// reason is that the replica may have been recreated at offset 0 while its disk was absent. The
// recreated log has the later epoch, but none of the earlier records.
func (p Placement) compare(a, b candidate) int {
	epoch := cmp.Compare(a.LastEpoch, b.LastEpoch)
	if p.Sole {
		epoch = 0
	}
	return cmp.Or(lists.FalseFirst(a.ofTopic, b.ofTopic), epoch, cmp.Compare(a.End, b.End),
		lists.FalseFirst(a.dir.id == p.Dir, b.dir.id == p.Dir), cmp.Compare(b.path, a.path))
}

// setCopyAside takes b, a duplicate log of a partition, out of use. It renames the log's directory
// and keeps the files. The caller holds the partition's lock in Dirs.moving.
func (d *Dirs) setCopyAside(name ident.TopicPartition, b brokenLog, reason string) error {
	l := removedLog{TopicPartition: name, dir: b.dir, path: b.path, offsets: b.offsets}
	if err := d.writeNote(&l, reason); err != nil {
		return err
	}
	d.mu.Lock()
	rest := slices.DeleteFunc(d.notOpen.copies[name], func(c brokenLog) bool { return c.path == b.path })
	d.notOpen.copies[name] = rest
	if len(rest) == 0 {
		delete(d.notOpen.copies, name)
	}
	b.dir.logs--
	d.mu.Unlock()
	return d.retire(b.dir, []removedLog{l})
}
