package replica

import (
	"errors"
	"slices"
	"sync"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/logreport"
	"gregor/internal/storage/log"
)

// trash keeps the logs of deleted topics that can still be restored, and reports the state of these
// logs to the controller. A crash discards the reports that have not been sent yet. That cannot
// cause data loss, because the first leader election after a restore examines the logs themselves.
type trash struct {
	manager *Manager

	mu     sync.Mutex // No other lock is taken while mu is held.
	unsent []trashReport
	asked  bool
	// purged contains the ids of topics that were permanently removed from the trash since this
	// process started. It has only those for which [metadata.Image.WasDeleted] returns false.
	purged map[metadata.UUID]bool
}

type trashReport struct {
	logreport.TrashedLog
	open []metadata.OpenTxn // open lists the open transactions if Fate is logreport.Listed.
}

// Deleted implements [logdirs.Trash].
func (t *trash) Deleted(id [16]byte) (name string, deletedMs int64, ok bool) {
	topic := t.manager.current.Load().Trashed(id)
	if topic == nil || topic.Held {
		return "", 0, false
	}
	return topic.Name, topic.DeletedMs, true
}

// GaveUp tells the controller that the log of a deleted topic was removed from the trash to free
// disk space. It implements [logdirs.Trash].
func (t *trash) GaveUp(id [16]byte, partition int32) {
	t.report(t.manager.current.Load(), logreport.TrashedLog{TopicID: id, Partition: partition, Fate: logreport.GivenUp})
}

func (t *trash) report(image *metadata.Image, news logreport.TrashedLog) {
	if mp := image.Trashed(news.TopicID).Partition(news.Partition); mp != nil {
		t.queue(mp, trashReport{TrashedLog: news})
	}
}

// listTransactions reports the open transactions of a deleted topic's log to the controller, unless
// the metadata already lists them. l and mp may be nil.
func (t *trash) listTransactions(l *log.Log, mp *metadata.Partition) {
	if l == nil || mp == nil || !mp.IsReplica(t.manager.o.NodeID) {
		return
	}
	var open []metadata.OpenTxn
	mirrored := t.manager.mirroredOf(l.TopicID())
	for _, txn := range openTransactions(l, mp, mirrored) {
		// No coordinator here knows the transactions of a mirror's source.
		if txn.precedes(mp.Comeback.LeaderEpoch) && !mirrored.IsClosed() {
			open = append(open, txn.entry(mp.Comeback))
		}
	}
	known, listed := mp.Comeback.OpenOn(t.manager.o.NodeID)
	if !listed || !slices.Equal(open, known) {
		t.queue(mp, trashReport{logreport.TrashedLog{TopicID: l.TopicID(), Partition: l.Partition(), Fate: logreport.Listed}, open})
	}
}

func (t *trash) queue(mp *metadata.Partition, news trashReport) {
	if t.manager.o.ReportLogs == nil {
		return
	}
	news.LeaderEpoch = mp.Comeback.LeaderEpoch
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unsent = append(t.unsent, news)
	t.manager.wake()
}

// send tells the controller about the logs that this broker keeps for deleted topics. It sends the
// queued reports in order, one request at a time. If the request fails, the reports stay queued for
// the next call.
func (t *trash) send() {
	t.mu.Lock()
	if t.asked || len(t.unsent) == 0 {
		t.mu.Unlock()
		return
	}
	t.asked = true
	var news logreport.TrashNews
	for i, n := range t.unsent[:min(len(t.unsent), maxReports)] {
		news.Logs = append(news.Logs, n.TrashedLog)
		for _, p := range n.open {
			news.Open = append(news.Open, logreport.OpenTxn{Log: int32(i), ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch})
		}
	}
	t.mu.Unlock()
	m := t.manager
	req := &logreport.Request{BrokerID: m.o.NodeID, BrokerEpoch: m.brokerEpoch(), Trash: news}
	m.o.ReportLogs(m.ticker.ctx, req, func(resp *logreport.Response, err error) {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.asked = false
		if err == nil && resp.ErrorCode == 0 {
			t.unsent = slices.Delete(t.unsent, 0, len(news.Logs))
			m.wake()
		}
	})
}

// keep stops the replicas of deleted topics, and moves their logs to the trash, from where the
// topics can be restored.
func (t *trash) keep(image *metadata.Image, removed []*step) {
	m := t.manager
	reports := make([]logreport.Log, len(removed))
	for i, s := range removed {
		l := s.p.log.Load()
		m.remove(s.p)
		if l != nil {
			l.MakeProvisional()
		}
		reports[i] = s.p.report(l, NoEpoch)
		t.listTransactions(l, image.Trashed(s.p.id).Partition(s.p.index))
	}
	t.moveIn(namesOf(removed)...)
	for _, r := range reports {
		if r.State == logreport.Present && r.HoleEnd == 0 && m.o.Dirs.HasStray(r.TopicID, r.Partition) {
			t.report(image, logreport.TrashedLog{
				TopicID:   r.TopicID,
				Partition: r.Partition,
				Fate:      logreport.Kept,
				LastEpoch: r.LastEpoch,
				EndOffset: r.EndOffset,
			})
		}
	}
	if m.current.Load() != image {
		// Newer metadata has arrived while this function ran, and may have purged the topics from
		// the trash. Check whether their logs can now be deleted.
		m.reviewSetAside()
	}
}

// moveIn moves the logs of deleted topics to the trash. If the disk is too full for that, it
// deletes them. If the move fails for another reason, the log stays where it is, and can still be
// restored.
func (t *trash) moveIn(names ...ident.TopicPartition) {
	m := t.manager
	err := m.o.Dirs.MoveToTrash(names...)
	if errors.Is(err, log.ErrNoSpace) {
		err = t.giveUp(names)
	}
	if err != nil {
		m.logger.Error("cannot mark a log as stray", "error", err.Error())
	}
}

func (t *trash) giveUp(names []ident.TopicPartition) error {
	m := t.manager
	var toDelete []ident.TopicPartition
	for _, name := range names {
		l := m.o.Dirs.Get(name.Topic, name.Partition)
		if l == nil {
			continue
		}
		if _, _, mayDelete := t.Deleted(l.TopicID()); mayDelete {
			m.logger.Warn("disk full: the log of a deleted topic does not go into the trash",
				"topic", name.Topic, "partition", name.Partition)
			toDelete = append(toDelete, name)
			t.GaveUp(l.TopicID(), name.Partition)
		}
	}
	return m.o.Dirs.Delete(toDelete...)
}

// catchUp moves to the trash the logs of topics that were deleted while this broker was down,
// including topics that have since been restored under another name. It runs for the first image,
// before any replica opens its log.
func (t *trash) catchUp(image *metadata.Image) {
	var names []ident.TopicPartition
	for l := range t.manager.o.Dirs.All() {
		topic := image.TopicByID(l.TopicID())
		if image.Trashed(l.TopicID()) != nil || topic != nil && topic.Comeback != nil && topic.Name != l.Topic() {
			names = append(names, ident.TopicPartition{Topic: l.Topic(), Partition: l.Partition()})
			t.listTransactions(l, image.Trashed(l.TopicID()).Partition(l.Partition()))
		}
	}
	t.moveIn(names...)
	t.manager.o.Dirs.SetTrash(t)
}

// reportStart runs at startup, and looks for this broker's logs of deleted topics that can still be
// restored. It tells the controller which of them are missing, and which have reappeared. A log is
// not reported as missing if it may be on an absent or offline disk.
func (t *trash) reportStart(image *metadata.Image, dirMayBeMissing bool) {
	m := t.manager
	hasAllDirs := len(m.o.Dirs.Offline()) == 0 && !dirMayBeMissing
	for topic := range image.Trash() {
		for i, mp := range topic.Partitions {
			departure, isReplica := mp.Departure(m.o.NodeID)
			if !isReplica {
				continue
			}
			index := int32(i)
			l := m.o.Dirs.Get(topic.Name, index)
			found := m.o.Dirs.HasStray(topic.ID, index) || l != nil && l.TopicID() == topic.ID
			switch {
			case found && departure.Behind:
				t.report(image, logreport.TrashedLog{TopicID: topic.ID, Partition: index, Fate: logreport.Found})
			case !found && hasAllDirs && !m.inAbsentDir(mp):
				t.report(image, logreport.TrashedLog{TopicID: topic.ID, Partition: index, Fate: logreport.NotFound})
			}
		}
	}
}

// notePurged updates t.purged, and reports whether delta permanently removes any topic from the
// trash.
func (t *trash) notePurged(delta *metadata.Delta, image *metadata.Image) bool {
	purged := delta.Purged()
	t.mu.Lock()
	defer t.mu.Unlock()
	for id := range t.purged {
		if image.TopicByID(id) != nil || image.Trashed(id) != nil {
			delete(t.purged, id)
		}
	}
	for _, topic := range purged {
		if !image.WasDeleted(topic.ID) {
			t.purged[topic.ID] = true
		}
	}
	return len(purged) > 0
}

func (t *trash) wasPurged(id metadata.UUID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.purged[id]
}
