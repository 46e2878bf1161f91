package membership

import (
	"fmt"
	"slices"

	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// metadataNotCurrent is a startup check that makes a broker wait until it has caught up with the
// metadata log. A dedicated controller need not wait: it has no partitions, and Raft protects its
// log.
func metadataNotCurrent(s *situation) *Finding {
	if s.Joined == "" || s.Metadata != nil || !s.Settings.Roles.Broker {
		return nil
	}
	const cause = "waiting for the current metadata; until then this broker serves no clients and does not touch its partitions"
	if z := s.Settings.ZooKeeper; z != nil {
		return because(cause).advise("check that ZooKeeper runs at %s", z.Connect)
	}
	if len(s.controllers()) == 0 {
		return because(cause)
	}
	found := because("%s; controllers: %s", cause, s.statusOf(s.controllers()))
	if len(s.outdatedAmong(s.controllers())) > 0 {
		return found.advise("stop or upgrade the outdated controllers, because this node does not follow them")
	}
	found.advise("start most of the voters, with their newest disks; if those are lost for good, run %s on one voter", recoverCommand)
	if s.mostControllersAreEmpty() {
		return found.orBeginAnew(s)
	}
	return found
}

// registration returns this broker's registration in the current metadata, or nil.
func (s *situation) registration() *metadata.Broker {
	if s.Metadata == nil || !s.Settings.Roles.Broker {
		return nil
	}
	return s.Metadata.Broker(s.nodeID)
}

// registeredAddress returns the address in this broker's previous registration. ok is false if
// there is none, or if this process listens at that address itself.
func (s *situation) registeredAddress() (registered Peer, ok bool) {
	b := s.registration()
	// The caller probes this address to detect a second process with this node's id. A single-node
	// cluster can skip that, because otherProcessAtOwnAddress would find the second process in its
	// role as a controller.
	if b == nil || s.Settings.Alone && s.onlyVoter() {
		return registered, false
	}
	e, ok := b.Endpoint(s.Settings.BrokerListener)
	addr := e.Addr()
	return Peer{ID: s.nodeID, Addr: addr, Broker: true}, ok && addr != s.Settings.BrokerAddr
}

func registeredAddressNotAsked(s *situation) *Finding {
	registered, ok := s.registeredAddress()
	if !ok || s.allTried([]Peer{registered}) {
		return nil
	}
	return because("waiting for an answer at %s, to see whether the registered process of this broker still runs", registered.Addr)
}

// cloneOfRunningBroker is a startup check that detects a broker started on a copy of a running
// broker's disks. It reports a problem if another process answers with this broker's id at the
// registered address. Directory locks cannot detect this, because a copied directory has the same
// id but its own lock.
func cloneOfRunningBroker(s *situation) *Finding {
	registered, ok := s.registeredAddress()
	who, answers := s.heard(registered.Addr)
	if !ok || !answers || who.NodeID != s.nodeID || who.ClusterID != s.clusterID || who.Process == s.Process {
		return nil
	}
	return inUseAt(s.nodeID, registered.Addr)
}

func inUseAt(nodeID int32, addr string) *Finding {
	return because("node.id=%d belongs to another process of this cluster, which answers at %s", nodeID, addr).
		advise("stop that process if this one replaces it, or give this one its own id and directories").as(ErrNodeInUse)
}

// whyOlder checks whether the cluster's metadata is older than metadata that this broker has seen
// before. It returns the evidence as text, or "".
//
// The broker notes in gregor-node.json what committed metadata it has seen. A correct log never
// loses committed metadata, so each of these proves that the log was restored or replaced:
//   - The log ends before the noted offset.
//   - The log has a different batch at that offset. This check is needed because a restored
//     controller keeps appending, and soon passes the offset.
//   - The broker's registration or the next producer id is older than noted. This check still works
//     after a snapshot has replaced the batch.
func (s *situation) whyOlder() string {
	if s.Metadata == nil || !s.Settings.Roles.Broker {
		return ""
	}
	seen, known, b := s.state.Seen, s.state.Registration, s.registration()
	epoch := max(known.BrokerEpoch, s.Disks.epochOfOtherProgram())
	switch {
	case !seen.IsZero() && s.Metadata.Offset() < seen.Offset:
		return fmt.Sprintf("it ends at offset %d, but this node has seen offset %d", s.Metadata.Offset(), seen.Offset)
	case s.OtherHistory:
		return fmt.Sprintf("it has other records at offset %d than this node has seen", seen.Offset)
	case epoch > 0 && s.Metadata.Offset() < epoch:
		return fmt.Sprintf("it ends at offset %d, but this broker has registered at offset %d", s.Metadata.Offset(), epoch)
	case b != nil && (b.Epoch < epoch || b.Epoch == known.BrokerEpoch && ID(b.Incarnation) != known.Incarnation):
		return fmt.Sprintf("it lacks the registration of this broker at offset %d", epoch)
	case s.Metadata.NextProducerID() < s.state.NextProducerID:
		return fmt.Sprintf("its next producer id is %d, but those up to %d are in use", s.Metadata.NextProducerID(), s.state.NextProducerID)
	}
	return ""
}

// epochOfOtherProgram returns the highest broker epoch in the clean shutdown markers that Apache
// Kafka or an older gregor release has left on these disks, or 0. Those programs do not record
// their epoch in gregor-node.json.
//
// Two kinds of markers are ignored:
//   - A marker in a directory without an id. It comes from Apache Kafka on ZooKeeper, whose broker
//     epochs are not offsets in a metadata log.
//   - A marker that is found without any partitions and without gregor-node.json. It is a hidden
//     file, so `rm -r DIR/*` leaves it behind.
func (disks Disks) epochOfOtherProgram() (epoch int64) {
	hasPartitions := disks.first(func(d *Directory) bool { return len(d.Topics) > 0 }) != nil
	for _, d := range disks {
		isLater := hasPartitions
		if d.State != nil {
			isLater = d.CleanStopEpoch > d.State.Registration.BrokerEpoch
		}
		if isLater && !d.id().IsZero() {
			epoch = max(epoch, d.CleanStopEpoch)
		}
	}
	return epoch
}

// onlyVoterHasOlderMetadata is a startup check. It fails if this node is the only voter, and its
// metadata log lacks changes that the node has seen before. No other node can supply these changes,
// so there is no point in waiting for them.
func onlyVoterHasOlderMetadata(s *situation) *Finding {
	if s.whyOlder() == "" || !s.onlyVoter() {
		return nil
	}
	return because("the metadata log in %s is older than what this node has seen, or of another history: %s",
		s.own.Path, s.whyOlder()).advise(restoreOwnLog).orBeginAnew(s)
}

// controllersHaveOlderMetadata is a startup check. It makes the broker wait if it has seen newer
// metadata than the controllers now have. With the old metadata, the broker would treat the logs of
// newer topics as stray, apply old retention settings, and accept producer ids that were issued
// twice.
func controllersHaveOlderMetadata(s *situation) *Finding {
	if s.whyOlder() == "" || s.Settings.ZooKeeper != nil {
		return nil
	}
	return because("waiting, because the metadata of the controllers is older than what this node has seen, or of another history: %s",
		s.whyOlder()).
		advise(
			"put the newest data of the controllers back; if it is lost for good, run %s on one voter, with this broker's directories as --from",
			recoverCommand).orBeginAnew(s)
}

// OlderCopies returns the log directories that were set back to an earlier state, for example from
// a backup. The image must be the cluster's current metadata.
func (disks Disks) OlderCopies(nodeID int32, image *metadata.Image) (older Disks) {
	newest, b := disks.state(), image.Broker(nodeID)
	for _, d := range disks {
		if !d.ForLogs || d.id().IsZero() {
			continue
		}
		var last KnownRegistration
		if known := newest.directory(d.id()); known != nil {
			last = known.KnownRegistration
		}
		if b != nil && b.Epoch >= last.BrokerEpoch && slices.Contains(b.Dirs, metadata.UUID(d.id())) {
			last = KnownRegistration{b.Epoch, ID(b.Incarnation)}
		}
		byOtherProgram := b != nil && b.Epoch == last.BrokerEpoch && b.Features[logreport.Feature].Max < 1
		if d.unusedSince(last, byOtherProgram) {
			older = append(older, d)
		}
	}
	return older
}

// unusedSince reports whether d is provably an outdated copy of a log directory, such as a restored
// backup. The broker registration r lists d's directory id. So if d's files show no trace of that
// registration, the broker must have run on another copy.
//
// byOtherProgram is true if Apache Kafka or an older gregor release made the registration. Those
// programs do not update gregor-node.json, so their only trace is the broker epoch in the clean
// shutdown marker. If the marker is missing, the result is false. That is safe, because the
// directory then counts as uncleanly stopped.
func (d *Directory) unusedSince(r KnownRegistration, byOtherProgram bool) bool {
	m := d.State
	switch {
	case m != nil && (m.registeredAs(r.Incarnation) || m.Registration.BrokerEpoch >= r.BrokerEpoch):
		return false
	case byOtherProgram && m != nil && d.CleanStopEpoch == m.Registration.BrokerEpoch && d.LockedBy == 0:
		// The directory looks like an old backup, but is current. An Apache Kafka broker was
		// started on it, registered, and stopped before it loaded the logs. In that case Kafka
		// leaves the old clean shutdown marker in place, and deletes the lock file.
		return false
	case d.CleanStopEpoch > 0:
		return d.CleanStopEpoch < r.BrokerEpoch
	case m == nil || byOtherProgram:
		return false
	}
	// The directory's gregor-node.json was written before the broker registration r. That does not
	// prove that the directory is an old backup: the broker may have run here again, and failed to
	// update the file. But any run changes the clean shutdown marker or the lock file. If both are
	// still as gregor-node.json describes them, no broker has run here since the file was written.
	return m.Stopped == d.CleanStop && m.ProcessID == d.LockedBy
}

func (s *situation) olderCopies() Disks {
	if s.Metadata == nil || s.whyOlder() != "" {
		return nil
	}
	return s.Disks.OlderCopies(s.nodeID, s.Metadata)
}

// olderCopyOfOnlyReplica is a startup check for log directories that were restored to an earlier
// state, for example from a backup. It reports a problem if such a directory holds the only replica
// of a partition. No other replica can supply the missing records, so the broker would reuse the
// offsets of acknowledged records.
func olderCopyOfOnlyReplica(s *situation) *Finding {
	for _, d := range s.olderCopies() {
		if d.State != nil && d.State.OlderCopyAccepted {
			continue
		}
		if only := s.onlyReplicasIn(d); len(only) > 0 {
			return because("%s is an older copy: this broker has run with a later one, and it has the only replica of %s",
				d.Path, someOf(only)).
				advise("put the newest copy back; if it is lost for good, accept this one, and the loss of the later records, with %s",
					recoverCommand)
		}
	}
	return nil
}

// onlyReplicasIn returns the partitions with replication factor 1 whose log may be in directory d.
func (s *situation) onlyReplicasIn(d Directory) (names []string) {
	for t := range s.Metadata.Topics() {
		for i, p := range t.Partitions {
			dir := p.Dir(s.nodeID)
			mayBeHere := ID(dir) == d.id() || dir.IsReserved() && slices.Contains(d.Topics, t.Name)
			if len(p.Replicas) == 1 && p.Replicas[0] == s.nodeID && mayBeHere {
				names = append(names, fmt.Sprintf("%s-%d", t.Name, i))
			}
		}
	}
	return names
}

func olderCopy(s *situation) *Finding {
	older := s.olderCopies()
	if len(older) == 0 {
		return nil
	}
	return because("%s is an older copy: this broker has run with a later one; its replicas count as incomplete until they have caught up",
		older[0].Path)
}

// absentRegisteredIDs returns the ids of the log directories that the broker had at its last
// registration, and that are now missing or unreadable. At old metadata versions a registration
// lists no directories, so the ids then come from gregor-node.json.
func (s *situation) absentRegisteredIDs() (ids []ID) {
	if b := s.registration(); b != nil {
		for _, id := range b.Dirs {
			ids = append(ids, ID(id))
		}
	}
	if len(ids) == 0 && s.Metadata != nil && s.Settings.Roles.Broker {
		for _, known := range s.state.Directories {
			if known.BrokerEpoch > 0 && known.KnownRegistration == s.state.Registration {
				ids = append(ids, known.ID)
			}
		}
	}
	return slices.DeleteFunc(ids, func(id ID) bool { return s.Disks.withID(id) != nil })
}

// missingDirectories names the log directories that the broker had at its last registration, and no
// longer has.
func (s *situation) missingDirectories() (names []string) {
	restored := s.directoryIDs()
	for _, id := range s.absentRegisteredIDs() {
		if s.Disks.first(func(d *Directory) bool { return restored[d.Path] == id }) != nil {
			continue
		}
		name := id.String()
		if known := s.state.directory(id); known != nil {
			name = known.Path
		}
		names = append(names, name)
	}
	return names
}

func logDirectoryMissing(s *situation) *Finding {
	missing := s.missingDirectories()
	if len(missing) == 0 {
		return nil
	}
	return because(
		"a log directory of the last start is empty, unreadable or no longer in log.dirs: %s; its replicas are filled from other brokers, and those without another copy stay offline",
		someOf(missing)).
		advise("if that is a mistake, stop this broker, and mount the disk or correct log.dirs")
}

// someOf lists the first few names, and counts the rest.
func someOf(names []string) string { return words.Some(names, 8) }
