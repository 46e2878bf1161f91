package replica

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// placements reports to the controller which log directory holds each replica (KIP-858), so that
// the controller knows which replicas to remove from the ISRs when a directory fails. One request
// is in flight at a time, and later changes wait for the next request. There is no goroutine: new
// placements, responses and Manager.Tick trigger the sending.
type placements struct {
	batcher
	// want maps each replica to the log directory that must be reported to the controller. An entry
	// is removed when the controller has acknowledged it.
	want map[ident.TopicIDPartition]metadata.UUID
}

// maxPlacements is Kafka's limit on the number of replicas in one AssignReplicasToDirs request.
const maxPlacements = 2250

const (
	minPlacePause = 50 * time.Millisecond
	maxPlacePause = 10 * time.Second
)

// reportsDirs reports whether this broker can inform the controller of its replicas' log
// directories.
func (m *Manager) reportsDirs() bool {
	return m.o.AssignDirs != nil && m.current.Load().HasDirectories()
}

// place compares the directory of a replica's log with the metadata, and tells the controller if
// they differ.
func (m *Manager) place(p *Partition, mp *metadata.Partition) {
	l := p.log.Load()
	if l == nil || p.leaving.Load() || !m.reportsDirs() {
		return
	}
	if target := p.switchingTo.Load(); target != nil && target.id == mp.Dir(m.o.NodeID) {
		// The replica was about to finish a move to another log directory when the target disk
		// hung. To get another leader elected, the broker has told the controller that the replica
		// is already on the hung disk (see reportStuckSwitch). Do not undo that report.
		m.placements.confirm(p.key(), target.id)
		return
	}
	if m.awaitsLeader(p, l, mp) {
		// The replica's log was lost, and this log is its empty replacement. Do not report the new
		// directory to the controller yet. The controller must consider the replica lost until the
		// replica has received its first fetch response from a leader.
		m.placements.confirm(p.key(), mp.Dir(m.o.NodeID))
		return
	}
	if dir := metadata.UUID(m.o.Dirs.DirOf(l)); dir != mp.Dir(m.o.NodeID) && !dir.IsZero() {
		m.placements.report(p.key(), dir)
	} else {
		m.placements.confirm(p.key(), dir)
	}
}

func (ps *placements) report(key ident.TopicIDPartition, dir metadata.UUID) {
	ps.queue(key, dir)
	ps.send()
}

// queue adds a replica's log directory to the next AssignReplicasToDirs request, but does not
// trigger that request.
func (ps *placements) queue(key ident.TopicIDPartition, dir metadata.UUID) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.want == nil {
		ps.want = make(map[ident.TopicIDPartition]metadata.UUID)
	}
	ps.want[key] = dir
}

// confirm is called when the metadata shows that a replica is in dir. If that assignment is still
// queued for AssignReplicasToDirs, confirm removes it from the queue.
func (ps *placements) confirm(key ident.TopicIDPartition, dir metadata.UUID) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.want[key] == dir {
		delete(ps.want, key)
	}
}

// forget cancels the queued directory report of a replica that was removed from this broker.
func (ps *placements) forget(key ident.TopicIDPartition) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	delete(ps.want, key)
}

// due returns when a failed AssignReplicasToDirs request may be retried, or the zero time if there
// is nothing to retry.
func (ps *placements) due() time.Time {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.inFlight || len(ps.want) == 0 {
		return time.Time{}
	}
	return ps.retryAt
}

// send sends the queued directory assignments to the controller. It does nothing while a request is
// in flight, while sending is paused, or during the backoff after a failure.
func (ps *placements) send() {
	ps.mu.Lock()
	if len(ps.want) == 0 || !ps.begin() {
		ps.mu.Unlock()
		return
	}
	asked := make(map[ident.TopicIDPartition]metadata.UUID, min(len(ps.want), maxPlacements))
	// Sorting keeps simulations repeatable, and keeps the partitions of a topic together.
	for _, key := range slices.SortedFunc(maps.Keys(ps.want), ident.TopicIDPartition.Compare) {
		if len(asked) == maxPlacements {
			break
		}
		asked[key] = ps.want[key]
	}
	ps.mu.Unlock()
	ps.manager.o.AssignDirs(ps.manager.ticker.ctx, placementRequest(ps.manager.o.NodeID, ps.manager.brokerEpoch(), asked),
		func(resp *kmsg.AssignReplicasToDirsResponse, err error) {
			ps.answered(asked, resp, err)
		})
}

func placementRequest(broker int32, epoch int64, asked map[ident.TopicIDPartition]metadata.UUID) *kmsg.AssignReplicasToDirsRequest {
	req := kmsg.NewPtrAssignReplicasToDirsRequest()
	req.BrokerID, req.BrokerEpoch = broker, epoch
	for _, key := range slices.SortedFunc(maps.Keys(asked), ident.TopicIDPartition.Compare) {
		d := slices.IndexFunc(req.Directories, func(d kmsg.AssignReplicasToDirsRequestDirectory) bool { return d.ID == asked[key] })
		if d < 0 {
			d = len(req.Directories)
			req.Directories = append(req.Directories, kmsg.AssignReplicasToDirsRequestDirectory{ID: asked[key]})
		}
		// The keys are sorted by topic. So if the directory already has an entry for this topic, it
		// is the last one.
		dir := &req.Directories[d]
		if n := len(dir.Topics); n == 0 || dir.Topics[n-1].TopicID != key.TopicID {
			dir.Topics = append(dir.Topics, kmsg.AssignReplicasToDirsRequestDirectoryTopic{TopicID: key.TopicID})
		}
		t := &dir.Topics[len(dir.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition{Partition: key.Partition})
	}
	return req
}

// dirsSubject names the affected component in the health warning about failed AssignReplicasToDirs
// requests.
const dirsSubject = "log directories"

// answered handles the response to AssignReplicasToDirs. It removes the assignments that the
// controller has accepted from the queue. It also removes those of replicas that the controller no
// longer knows, which this broker will soon delete. All other assignments are retried.
func (ps *placements) answered(asked map[ident.TopicIDPartition]metadata.UUID, resp *kmsg.AssignReplicasToDirsResponse, err error) {
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	ps.mu.Lock()
	if err == nil {
		for i := range resp.Directories {
			for j := range resp.Directories[i].Topics {
				t := &resp.Directories[i].Topics[j]
				for _, p := range t.Partitions {
					key := ident.TopicIDPartition{TopicID: t.TopicID, Partition: p.Partition}
					switch perr := kerr.ErrorForCode(p.ErrorCode); perr {
					case nil, kerr.UnknownTopicID, kerr.UnknownTopicOrPartition, kerr.NotLeaderForPartition:
						if dir, ok := ps.want[key]; ok && dir == asked[key] {
							delete(ps.want, key)
						}
					default:
						err = perr
					}
					delete(asked, key)
				}
			}
		}
		if len(asked) > 0 && err == nil {
			err = fmt.Errorf("%w: %d replicas are not in the answer", errProtocol, len(asked))
		}
	}
	pause := ps.end(err == nil)
	if err == nil {
		ps.mu.Unlock()
		ps.manager.failures.Clear(health.ControllerRefuses, dirsSubject)
		ps.send()
		return
	}
	ps.manager.failures.Note(health.ControllerRefuses, dirsSubject, err.Error())
	ps.mu.Unlock()
	if pause == maxPlacePause && ps.manager.ticker.ctx.Err() == nil {
		ps.manager.logger.Warn("cannot tell the controller which log directories hold the replicas; trying again",
			"error", err.Error(), "retry_in", pause)
	}
	ps.manager.wake()
}
