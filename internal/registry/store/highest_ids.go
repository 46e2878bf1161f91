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

// The topic can lose its last records, in an unclean election or with its only disk, while no broker runs that has read them. So the
// controllers learn of a new id after its commit and before its client does. Metadata that has a later election then has the id too,
// and a reader that finds only lower ids knows that the topic has lost some.
//
// The registry must outlast an outage of the controllers. Then only the first write waits for them, and the ids are saved afterwards.
// Controllers of Apache Kafka and of older releases save none at all. So after an unclean election the registry also skips ids.

const (
	saveTimeout    = 2 * time.Second
	contextsAtOnce = 64
	// An unclean election skips idsPerElection, and idsPerEpoch for each leader epoch that may have lost records. That is far more than a
	// restore skips, so neither lands on the ids that followed the other. The limit leaves ids for many such elections.
	idsPerElection = 1_000_000
	idsPerEpoch    = 10_000
	maxLostEpochs  = 1_000
)

// savedIDs is what a broker has told the controllers. Its metadata may not show that yet, or never if they are of Apache Kafka.
type savedIDs struct {
	byContext map[string]int32
	failing   bool
}

// saveBeforeAnswer is for a write.
func (s *Store) saveBeforeAnswer(state *subjects.State) {
	if !s.saved.Load().failing {
		s.saveIDs(state)
	}
}

// keepSavingIDs saves the ids of other registries, of older releases, and of writes that could not wait.
func (s *Store) keepSavingIDs() {
	for clock.Sleep(s.ctx, idleInterval) {
		if state := s.view.Load().state; state != nil {
			s.saveIDs(state)
		}
	}
}

// saveIDs may run on several goroutines. If one forgets what another has sent, that is only sent again.
func (s *Store) saveIDs(state *subjects.State) {
	image := s.o.Image()
	if !schemausage.IsServed(image, s.o.Topic) {
		return
	}
	sent := s.saved.Load().byContext
	news := map[string]int32{}
	for context, id := range state.HighestIDs() {
		// A reader would report a loss for a skipped id that the topic does not have yet.
		guid, _ := state.Retired(context, id)
		if !guid.IsLost() && id > max(sent[context], image.SchemaID(context)) && len(news) < contextsAtOnce {
			news[context] = id
		}
	}
	failing := len(news) > 0 && s.tellController(image, news) != nil
	if !failing && len(news) > 0 {
		sent = maps.Clone(sent)
		maps.Copy(sent, news)
	}
	s.saved.Store(&savedIDs{byContext: sent, failing: failing})
}

func (s *Store) tellController(image *metadata.Image, ids map[string]int32) error {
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

// reserveSaved is for a reader that has reached the end of the log. The ids must be from before it has asked where that is, so that
// the log has them all unless it has lost them.
func (r *reader) reserveSaved(ids []metadata.SchemaID) {
	// The slice is the same until an id changes.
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

// skipAfterElection skips the ids that an unclean election may have lost, unless the log has a later record: the first write records
// the skipped ids. The margin grows with the leader epoch, so a second loss does not lead to the same ids as the first.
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
