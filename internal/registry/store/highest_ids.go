package store

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/metadata"
	"gregor/internal/registry/subjects"
)

// This file keeps schema ids from being assigned twice. The schemas topic can lose its newest
// records, through an unclean election or the loss of its only disk. So the highest id of each
// schema context is also saved in the cluster metadata.
//
// An id is saved after its record is committed to the topic, and before the client receives it. In
// the metadata log, the id therefore precedes any later election. If a broker finds only lower ids
// in the topic after an election, it knows that records were lost.
//
// In two cases a client can receive an id that is not saved:
//   - The controllers are down. Once a save has failed, clients no longer wait, and their ids are
//     saved later.
//   - The controllers run Apache Kafka, and never save ids.
//
// To cover these cases, the registry skips a range of ids after an unclean election.

const (
	saveTimeout    = 2 * time.Second
	contextsAtOnce = 64
	// An unclean election may lose the newest records of the schemas topic. To avoid reusing their
	// schema ids, the registry then skips idsPerElection ids, plus idsPerEpoch for each leader
	// epoch that may have lost records. It counts at most maxLostEpochs epochs, so that the 31-bit
	// ids last for many elections.
	//
	// A restore from a backup skips far fewer ids. So the ids assigned after a restore do not
	// overlap with those assigned after an election.
	idsPerElection = 1_000_000
	idsPerEpoch    = 10_000
	maxLostEpochs  = 1_000
)

// savedIDs records the highest ids that this broker has sent to the controller. The metadata image
// shows them only later, or never if the controller is Apache Kafka.
type savedIDs struct {
	byContext map[string]int32
	failing   bool // true if the last attempt to save ids failed
}

// saveBeforeAnswer saves the highest schema ids in the cluster metadata before a client's write is
// acknowledged. If the previous save has failed, it does nothing, so that a controller outage does
// not delay every write. keepSavingIDs then saves the ids in the background.
func (s *Store) saveBeforeAnswer(state *subjects.State) {
	if !s.saved.Load().failing {
		s.saveIDs(state)
	}
}

// keepSavingIDs periodically saves the highest schema ids in the cluster metadata. Normally an id
// is saved when its schema is registered. This loop catches the ids that were assigned by other
// registries, by older releases, or during a controller outage.
func (s *Store) keepSavingIDs() {
	for clock.Sleep(s.ctx, idleInterval) {
		if state := s.view.Load().state; state != nil {
			s.saveIDs(state)
		}
	}
}

// saveIDs asks the controller to save the highest schema id of each schema context in the cluster
// metadata. It skips ids that are already saved. Concurrent calls are safe: at worst, an id is sent
// again.
func (s *Store) saveIDs(state *subjects.State) {
	if !s.o.Cluster.IsServed() {
		return
	}
	saved := s.o.Cluster.SavedIDs()
	sent := s.saved.Load().byContext
	unsaved := map[string]int32{}
	for context, id := range state.HighestIDs() {
		// After the schemas topic has lost records, the registry skips a range of ids. If the
		// highest id is one of the skipped ids, do not save it in the cluster metadata. It may not
		// be in the topic yet. Other brokers would then find it only in the metadata, and report
		// another loss.
		guid, _ := state.Retired(context, id)
		if !guid.IsLost() && id > max(sent[context], savedID(saved, context)) && len(unsaved) < contextsAtOnce {
			unsaved[context] = id
		}
	}
	failing := len(unsaved) > 0 && s.o.Cluster.SaveIDs(s.ctx, unsaved) != nil
	if !failing && len(unsaved) > 0 {
		sent = maps.Clone(sent)
		maps.Copy(sent, unsaved)
	}
	s.saved.Store(&savedIDs{byContext: sent, failing: failing})
}

// savedID returns the highest id of a context in a list that is sorted by context, or 0.
func savedID(ids []metadata.SchemaID, context string) int32 {
	at, found := slices.BinarySearchFunc(ids, context, func(id metadata.SchemaID, c string) int { return cmp.Compare(id.Context, c) })
	if !found {
		return 0
	}
	return ids[at].Highest
}

// reserveSaved checks the schemas topic against the highest schema ids that are saved in the
// cluster metadata. If the topic lacks one of these ids, reserveSaved reports the loss, and keeps
// the id from being assigned again.
//
// The caller must first get the saved ids, then ask the leader for the topic's end offset, and then
// read up to that offset. In any other order, a newly assigned id could look lost.
func (r *reader) reserveSaved(ids []metadata.SchemaID) {
	// Skip the check if ids is the same slice as in the previous call. Metadata images share the
	// slice until an id changes, so comparing addresses is enough.
	if len(ids) == 0 || r.compared == &ids[0] {
		return
	}
	r.compared = &ids[0]
	for _, id := range ids {
		context, isSkipped := id.Skipped()
		if !subjects.IsCanonicalContext(context) {
			continue // No record could store this reservation, so the repairs would never end.
		}
		if r.machine.ReserveUpTo(context, id.Highest) && !isSkipped && r.leadership.exists() {
			r.report(fmt.Sprintf("the topic lacks id %d, which was given in context %s", id.Highest, subjects.ContextName(context)))
		}
	}
	r.state = r.machine.State()
}

// skipAfterElection skips a range of schema ids after an unclean election in the schemas topic,
// because the lost records might have used those ids. The higher the election's leader epoch, the
// more ids are skipped. With a fixed number, two elections that cut the topic back to the same
// record would both resume at the same id.
//
// The first write after the election stores the skipped range in the topic. After that write,
// skipAfterElection does nothing.
func (r *reader) skipAfterElection() {
	unclean := r.leadership.uncleanEpoch
	if unclean <= max(r.position.LastEpoch, r.skippedFor) {
		return
	}
	r.skippedFor = unclean
	margin := idsPerElection + idsPerEpoch*int64(min(unclean-r.position.LastEpoch, maxLostEpochs))
	for context, id := range subjects.WithMargin(r.state.HighestIDs(), margin) {
		r.machine.ReserveUpTo(context, id)
	}
	r.state = r.machine.State()
	r.hasLostIDs = true
}
