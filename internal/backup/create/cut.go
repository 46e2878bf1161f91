package create

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"gregor/internal/metadata/backupwire"
	"gregor/internal/mirror"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered/admin"

	"github.com/twmb/franz-go/pkg/kerr"
)

// maxCuts limits the attempts to find a moment in which no transaction ends.
const maxCuts = 20

type offsets = map[ident.TopicPartition]int64

// cut is the state of the cluster that a generation saves.
type cut struct {
	at           time.Time
	view         *source.View // view has only the selected topics.
	groups       []source.Group
	starts, ends offsets
	// before and after are the transactions as they were before and after the ends were read.
	before, after transactions
	wasHeld       bool
	// isWhole means that no transaction has ended while the ends were read, and isExact that none
	// has ended since before the positions were read.
	isWhole, isExact bool
	// earlierEnds were read before c.before.
	earlierEnds offsets
}

// takeCut returns the best cut that it finds in a few seconds. A cluster without busy transactions
// needs one attempt, and no hold.
func (r *run) takeCut(ctx context.Context) (*cut, error) {
	starts, err := r.readStarts(ctx)
	if err != nil {
		return nil, err
	}
	first, err := r.attemptCut(ctx, starts, nil)
	if err != nil || first.isExact {
		return first, err
	}
	return r.improveCut(ctx, starts, first)
}

// logStarts has the starts of the logs. They are read before a cut, so that the copy notices each
// record that is deleted after the cut.
type logStarts struct {
	view    *source.View
	offsets offsets
}

func (r *run) readStarts(ctx context.Context) (s logStarts, _ error) {
	err := r.retryWithoutRestoring(ctx, func() (err error) {
		s.offsets = offsets{}
		s.view, err = r.describeAll(ctx)
		if err != nil {
			return err
		}
		r.keepSelected(s.view)
		return r.listOffsets(ctx, s.view, s.offsets, request.Earliest, func(string) bool { return true })
	})
	return s, err
}

// of returns the starts of the topics in a later view. A topic that was created again meanwhile has
// nothing to do with the starts of its name.
func (s logStarts) of(later *source.View) offsets {
	starts := maps.Clone(s.offsets)
	maps.DeleteFunc(starts, func(p ident.TopicPartition, _ int64) bool {
		return later.Topics[p.Topic] == nil || later.Topics[p.Topic].ID != s.view.Topics[p.Topic].ID
	})
	return starts
}

func (r *run) keepSelected(view *source.View) {
	maps.DeleteFunc(view.Topics, func(name string, t *source.Topic) bool {
		return t.IsInternal || !r.selects(name) || errors.Is(t.Err, kerr.UnknownTopicOrPartition)
	})
}

func (r *run) improveCut(ctx context.Context, starts logStarts, first *cut) (best *cut, _ error) {
	h, isDenied := r.hold(ctx, first.view.Brokers, func() {
		// With the old starts, the records that were deleted during the wait would count as missed.
		if fresh, err := r.readStarts(ctx); err == nil {
			starts = fresh
		}
	})
	defer h.release(ctx)
	began := time.Now()
	best = first
	for range maxCuts {
		c, err := r.attemptCut(ctx, starts, h)
		if err != nil {
			return nil, err
		}
		c.earlierEnds = first.ends
		if c.isWhole || !best.isWhole {
			best = c
		}
		if c.isExact || time.Since(began) > backupwire.MaxHold {
			break
		}
	}
	if isDenied && !best.isExact {
		return nil, errors.New("nothing was saved, because transactions kept ending while the offsets were read, so a restore could " +
			"have only a part of one. To hold their ends back for a moment, the user needs Alter on the cluster")
	}
	return best, nil
}

func (r *run) attemptCut(ctx context.Context, starts logStarts, h *hold) (c *cut, err error) {
	err = r.retryWithoutRestoring(ctx, func() error {
		c, err = r.readCut(ctx, h)
		return err
	})
	if err != nil {
		return nil, err
	}
	c.starts = starts.of(c.view)
	return c, nil
}

// readCut reads the parts of a cut. Their order makes it consistent:
//
//   - A client is told that its transaction is committed before the markers are written. So the
//     markers of such transactions are awaited first, and the positions then have their offsets.
//   - A position is committed after the records in front of it, and after the output that they have
//     caused. So the ends are read after the positions, and after the markers of each transaction
//     that a position may come from.
//   - If the transactions are the same after that, none has written a marker while the ends were
//     read. Each one then has all its markers in front of the ends, or none, and a restore aborts
//     it.
func (r *run) readCut(ctx context.Context, h *hold) (*cut, error) {
	c := &cut{at: time.Now()}
	firstView, err := r.describeAll(ctx)
	if err != nil {
		return nil, err
	}
	first, err := r.settledTransactions(ctx, firstView)
	if err != nil {
		return nil, err
	}
	if c.groups, err = r.readGroups(ctx, firstView); err != nil {
		return nil, err
	}
	if c.before, err = r.settledTransactions(ctx, firstView); err != nil {
		return nil, err
	}
	if c.view, err = r.describeAll(ctx); err != nil {
		return nil, err
	}
	if err := checkSameCoordinators(firstView, c.view); err != nil {
		return nil, err
	}
	if err := r.readEnds(ctx, c); err != nil {
		return nil, err
	}
	if c.after, err = r.readTransactions(ctx, firstView); err != nil {
		return nil, err
	}
	c.wasHeld = h.hasLasted(ctx, firstView.Brokers)
	c.isWhole = len(changedProducers(c.before, c.after, c.wasHeld)) == 0
	c.isExact = c.isWhole && len(changedProducers(first, c.before, c.wasHeld)) == 0
	return c, nil
}

// describeAll asks all brokers, because one may not know yet of a new topic or a new leader.
func (r *run) describeAll(ctx context.Context) (*source.View, error) {
	describe := func(broker int32) (*source.View, error) {
		resp, err := request.AllMetadata(ctx, r.Client.To(broker))
		if err != nil {
			return nil, err
		}
		return source.ViewOf(resp), nil
	}
	view, err := describe(admin.AnyBroker)
	if err != nil {
		return nil, err
	}
	view, err = view.Widen(describe)
	if err != nil {
		return nil, request.Transient(err)
	}
	return view, nil
}

// readEnds leaves only the selected topics in the view, and reads where their logs end.
//
// Kafka Connect keeps its positions in a topic, so that one is read first, like the positions of
// groups. Only its usual names tell it from other topics. A schema is registered before a record
// uses it, so the schemas are read last.
func (r *run) readEnds(ctx context.Context, c *cut) error {
	r.keepSelected(c.view)
	turnOf := func(topic string) int {
		switch {
		case topic == r.schemasTopic:
			return 2
		case strings.Contains(strings.ToLower(topic), "offset"):
			return 0
		}
		return 1
	}
	c.ends = offsets{}
	for turn := range 3 {
		if err := r.listOffsets(ctx, c.view, c.ends, request.Latest, func(topic string) bool { return turnOf(topic) == turn }); err != nil {
			return err
		}
	}
	return nil
}

// listOffsets asks the leaders of some topics for an offset of each partition.
func (r *run) listOffsets(ctx context.Context, view *source.View, into offsets, timestamp int64, includes func(topic string) bool) error {
	byLeader := map[int32][]ident.TopicPartition{}
	for name, t := range view.Topics {
		if !includes(name) {
			continue
		}
		if t.Err != nil {
			return fmt.Errorf("topic %s cannot be described: %w", name, t.Err)
		}
		for i, leader := range t.Leaders {
			p := ident.TopicPartition{Topic: name, Partition: int32(i)}
			if leader.ID < 0 {
				return request.Transient(fmt.Errorf("%s has no leader. Start its brokers, or leave the topic out with --exclude", p))
			}
			byLeader[leader.ID] = append(byLeader[leader.ID], p)
		}
	}
	for p, result := range source.ListOffsets(ctx, mirror.Client(r.Client.To), byLeader, timestamp, source.Uncommitted) {
		if result.Err != nil {
			return fmt.Errorf("the leader of %s does not tell its offsets: %w", p, result.Err)
		}
		into[p] = result.Offset
	}
	return nil
}
