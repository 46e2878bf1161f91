package store

import (
	"fmt"
	"maps"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/metadata"
	"gregor/internal/metadata/schemausage"
	"gregor/internal/protocol/request"
	"gregor/internal/registry/subjects"

	"github.com/twmb/franz-go/pkg/kerr"
)

// This file keeps ids from being assigned twice after the schemas topic has lost its newest
// records, through an unclean election or the loss of its only disk. No running broker may remember
// the lost ids, so the highest id of each context is also saved in the cluster metadata.
//
// An id is saved after its record is committed, and before the client receives it. Any metadata
// image that contains a later election therefore contains the id too, and a reader that finds only
// lower ids in the topic detects the loss.
//
// There are two gaps. During an outage of the controllers, only the first write waits for them, and
// the ids are saved later. And controllers of Apache Kafka and of older releases save no ids at
// all. So after an unclean election, the registry also skips a range of ids.

const (
	saveTimeout    = 2 * time.Second
	contextsAtOnce = 64
	// After an unclean election, the registry skips idsPerElection ids, plus idsPerEpoch for each
	// leader epoch that may have lost records. A restore from a backup skips far fewer ids, so the
	// ids assigned after an election and after a restore do not overlap. maxLostEpochs caps the
	// margin, so that the 31-bit ids last for many such elections.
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

// saveBeforeAnswer saves the highest ids before a write is acknowledged. If the last attempt
// failed, it leaves the ids to keepSavingIDs, so that a controller outage does not delay every
// write.
func (s *Store) saveBeforeAnswer(state *subjects.State) {
	if !s.saved.Load().failing {
		s.saveIDs(state)
	}
}

// keepSavingIDs periodically saves the ids that no write has saved: ids assigned by other
// registries, by older releases, or during a controller outage.
func (s *Store) keepSavingIDs() {
	for clock.Sleep(s.ctx, idleInterval) {
		if state := s.view.Load().state; state != nil {
			s.saveIDs(state)
		}
	}
}

// saveIDs sends the controller the highest id of each context, where that id is not saved yet.
// Concurrent calls may overwrite each other's update of s.saved, which only causes ids to be sent
// again.
func (s *Store) saveIDs(state *subjects.State) {
	image := s.o.Image()
	if !schemausage.IsServed(image, s.o.Topic) {
		return
	}
	sent := s.saved.Load().byContext
	unsaved := map[string]int32{}
	for context, id := range state.HighestIDs() {
		// The highest id may just be the end of a range that was skipped after a loss of records.
		// Do not save such an id. The topic may have no record of it yet, so other brokers would
		// report it as lost.
		guid, _ := state.Retired(context, id)
		if !guid.IsLost() && id > max(sent[context], image.SchemaID(context)) && len(unsaved) < contextsAtOnce {
			unsaved[context] = id
		}
	}
	failing := len(unsaved) > 0 && s.sendIDs(image, unsaved) != nil
	if !failing && len(unsaved) > 0 {
		sent = maps.Clone(sent)
		maps.Copy(sent, unsaved)
	}
	s.saved.Store(&savedIDs{byContext: sent, failing: failing})
}

func (s *Store) sendIDs(image *metadata.Image, ids map[string]int32) error {
	req := request.NewAllocateProducerIDs(s.o.NodeID, -1)
	if self := image.Broker(s.o.NodeID); self != nil {
		req.BrokerEpoch = self.Epoch
	}
	metadata.AddSchemaIDs(&req.UnknownTags, ids)
	resp, err := req.RequestWith(s.ctx, request.WithTimeout(s.o.Allocate, saveTimeout))
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// reserveSaved compares the highest schema ids saved in the cluster metadata with the log. If the
// log lacks an id, it reports the loss, and keeps the id from being assigned again.
//
// The caller must first get the saved ids, then ask the leader for the log's end, and then read up
// to that end. Only in this order is a missing id really lost, and not just too new.
func (r *reader) reserveSaved(ids []metadata.SchemaID) {
	// Metadata images share this slice until an id changes, so the same address means that these
	// ids were already checked.
	if len(ids) == 0 || r.compared == &ids[0] {
		return
	}
	r.compared = &ids[0]
	for _, id := range ids {
		context, isSkipped := id.Skipped()
		if r.machine.ReserveUpTo(context, id.Highest) && !isSkipped && r.leadership.exists() {
			r.report(fmt.Sprintf("the topic lacks id %d, which was given in context %s", id.Highest, subjects.ContextName(context)))
		}
	}
	r.state = r.machine.State()
}

// skipAfterElection skips a range of schema ids after an unclean election, because the lost records
// may have used them. The range grows with the leader epoch, so that a second loss does not lead to
// the same new ids as the first.
//
// The first write after the election records the range in the log. If the log already has such a
// write, skipAfterElection does nothing.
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
