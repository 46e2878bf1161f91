package membership

import (
	"fmt"
	"net"
	"slices"
	"strconv"

	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// A controller without the role broker has no partitions, and its Raft member guards its log. So only a broker waits for metadata.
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
	found := because("%s; controllers: %s", cause, s.statusOf(s.controllers())).
		advise("start most of the voters, with their newest disks; if those are lost for good, run %s on one voter", recoverCommand)
	if s.mostControllersAreEmpty() {
		return found.orBeginAnew(s)
	}
	return found
}

// registration returns this broker's in the current metadata, or nil.
func (s *situation) registration() *metadata.Broker {
	if s.Metadata == nil || !s.Settings.Roles.Broker {
		return nil
	}
	return s.Metadata.Broker(s.nodeID)
}

// registeredAddress returns where the last process of this broker listened, unless this process listens there.
func (s *situation) registeredAddress() (registered Peer, ok bool) {
	b := s.registration()
	if b == nil || s.Settings.Alone && s.onlyVoter() { // that process would have been this node's controller too
		return registered, false
	}
	e, ok := b.Endpoint(s.Settings.BrokerListener)
	addr := net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
	return Peer{ID: s.nodeID, Addr: addr, Broker: true}, ok && addr != s.Settings.BrokerAddr
}

func registeredAddressNotAsked(s *situation) *Finding {
	registered, ok := s.registeredAddress()
	if !ok || s.allTried([]Peer{registered}) {
		return nil
	}
	return because("waiting for an answer at %s, to see whether the registered process of this broker still runs", registered.Addr)
}

// Equal directory ids do not prove that the registered process has ended, because a copy has them too.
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

// whyOlder says how the current metadata is older than what the directories have seen, or returns "". Metadata of one history only
// grows: its offsets, the epochs of a broker and the producer ids never go back, and a committed batch never changes.
func (s *situation) whyOlder() string {
	if s.Metadata == nil || !s.Settings.Roles.Broker {
		return ""
	}
	seen, known, b := s.memory.Seen, s.memory.Registration, s.registration()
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
	case s.Metadata.NextProducerID() < s.memory.NextProducerID:
		return fmt.Sprintf("its next producer id is %d, but those up to %d are in use", s.Metadata.NextProducerID(), s.memory.NextProducerID)
	}
	return ""
}

// epochOfOtherProgram returns the latest broker epoch at which a program that keeps no memory has stopped cleanly, or 0. A directory
// without an id is one of Apache Kafka on ZooKeeper, whose epochs are no offsets. A marker alone shows nothing: it is a hidden file,
// which `rm -r DIR/*` leaves behind for the next cluster.
func (disks Disks) epochOfOtherProgram() (epoch int64) {
	hasPartitions := disks.first(func(d *Directory) bool { return len(d.Topics) > 0 }) != nil
	for _, d := range disks {
		isLater := hasPartitions
		if d.Memory != nil {
			isLater = d.CleanStopEpoch > d.Memory.Registration.BrokerEpoch
		}
		if isLater && !d.id().IsZero() {
			epoch = max(epoch, d.CleanStopEpoch)
		}
	}
	return epoch
}

// Nobody else can bring newer metadata, so there is nothing to wait for.
func onlyVoterHasOlderMetadata(s *situation) *Finding {
	if s.whyOlder() == "" || !s.onlyVoter() {
		return nil
	}
	return because("the metadata log in %s is older than what this node has seen, or of another history: %s", s.own.Path, s.whyOlder()).advise(restoreOwnLog).orBeginAnew(s)
}

// With older metadata the broker would set newer topics aside, apply old retention settings, and accept producer ids twice.
func controllersHaveOlderMetadata(s *situation) *Finding {
	if s.whyOlder() == "" || s.Settings.ZooKeeper != nil {
		return nil
	}
	return because("waiting, because the metadata of the controllers is older than what this node has seen, or of another history: %s", s.whyOlder()).
		advise("put the newest data of the controllers back; if it is lost for good, run %s on one voter, with this broker's directories as --from", recoverCommand).orBeginAnew(s)
}

// OlderCopies returns the log directories that were replaced by an older copy of themselves, according to the current metadata.
func (disks Disks) OlderCopies(nodeID int32, image *metadata.Image) (older Disks) {
	newest, b := disks.memory(), image.Broker(nodeID)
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

// unusedSince reports whether the directory shows that it took no part in a registration that had a directory with its id.
//
// The memory alone does not show that, because Apache Kafka and older versions register without updating it. Of their runs only the
// marker of a clean shutdown tells: they remove it when they load the logs, and write their own epoch when they stop. A directory that
// has no marker starts as after an unclean stop anyway.
func (d *Directory) unusedSince(r KnownRegistration, byOtherProgram bool) bool {
	m := d.Memory
	switch {
	case m != nil && (m.registeredAs(r.Incarnation) || m.Registration.BrokerEpoch >= r.BrokerEpoch):
		return false
	case byOtherProgram && m != nil && d.CleanStopEpoch == m.Registration.BrokerEpoch && d.LockedBy == 0:
		return false // Apache Kafka registers before it loads the logs. It has stopped between the two, and has deleted the lock file.
	case d.CleanStopEpoch > 0:
		return d.CleanStopEpoch < r.BrokerEpoch
	case m == nil || byOtherProgram:
		return false
	}
	// A run that could not write the memory has left other traces.
	return m.Stopped == d.CleanStop && m.ProcessID == d.LockedBy
}

func (s *situation) olderCopies() Disks {
	if s.Metadata == nil || s.whyOlder() != "" {
		return nil
	}
	return s.Disks.OlderCopies(s.nodeID, s.Metadata)
}

// Other replicas fill an older copy. Without any, the broker would write new records under the offsets of acknowledged ones.
func olderCopyOfOnlyReplica(s *situation) *Finding {
	for _, d := range s.olderCopies() {
		if d.Memory != nil && d.Memory.OlderCopyAccepted {
			continue
		}
		if only := s.onlyReplicasIn(d); len(only) > 0 {
			return because("%s is an older copy: this broker has run with a later one, and it has the only replica of %s", d.Path, someOf(only)).
				advise("put the newest copy back; if it is lost for good, accept this one, and the loss of the later records, with %s", recoverCommand)
		}
	}
	return nil
}

// onlyReplicasIn returns the partitions that have no replica outside a directory.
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
	return because("%s is an older copy: this broker has run with a later one; its replicas count as incomplete until they have caught up", older[0].Path)
}

// absentRegisteredIDs returns the directories of the last registration that none of the readable ones is. Old versions of the
// metadata have no directories, and then the memory tells.
func (s *situation) absentRegisteredIDs() (ids []ID) {
	if b := s.registration(); b != nil {
		for _, id := range b.Dirs {
			ids = append(ids, ID(id))
		}
	}
	if len(ids) == 0 && s.Metadata != nil && s.Settings.Roles.Broker {
		for _, known := range s.memory.Directories {
			if known.BrokerEpoch > 0 && known.KnownRegistration == s.memory.Registration {
				ids = append(ids, known.ID)
			}
		}
	}
	return slices.DeleteFunc(ids, func(id ID) bool { return s.Disks.withID(id) != nil })
}

// missingDirectories names the log directories that the broker had at its last registration, and no longer has.
func (s *situation) missingDirectories() (names []string) {
	restored := s.directoryIDs()
	for _, id := range s.absentRegisteredIDs() {
		if s.Disks.first(func(d *Directory) bool { return restored[d.Path] == id }) != nil {
			continue
		}
		name := id.String()
		if known := s.memory.directory(id); known != nil {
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
	return because("a log directory of the last start is empty, unreadable or no longer in log.dirs: %s; its replicas are filled from other brokers, and those without another copy stay offline", someOf(missing)).
		advise("if that is a mistake, stop this broker, and mount the disk or correct log.dirs")
}

// someOf lists the first few names, and counts the rest.
func someOf(names []string) string { return words.Some(names, 8) }
