package run

import (
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
)

// limiter sets and removes the throttle of a run. throttle.go decides how.
//
// It sets the rates for all brokers at once, so a broker that dies keeps none. A single broker is changed only if it has a higher
// rate of its own, has a lower one in its properties file, or is too old to follow the rate of all brokers.
type limiter struct {
	client   Client
	marker   *marker
	say      func(format string, args ...any)
	interval time.Duration
	throttle int64 // 0 is none

	kinds    map[rateKind]bool   // the rates that moves have needed so far
	checked  map[int32]time.Time // when the rates of a broker, or of allBrokers, were last found right
	inherits map[int32]bool      // whether a broker follows the rate of all brokers
	lower    map[int32]int64     // the operator's rates that are below the throttle

	entriesChecked time.Time
	// listsUnsure says that the broker may not show the last edit of a list yet.
	listsUnsure bool
}

func newLimiter(k *marker, o Options, say func(string, ...any)) *limiter {
	return &limiter{
		client:   k.client,
		marker:   k,
		say:      say,
		interval: o.Interval,
		throttle: o.Throttle,
		kinds:    map[rateKind]bool{},
		checked:  map[int32]time.Time{},
		inherits: map[int32]bool{},
		lower:    map[int32]int64{},
	}
}

// raise sets a higher throttle with the next call of maintain.
func (l *limiter) raise(throttle int64) {
	l.throttle = throttle
	clear(l.checked)
}

// lowest returns the lowest rate that a broker of the moves has; 0 if there is none.
func (l *limiter) lowest() int64 {
	lowest := l.throttle
	for _, rate := range l.lower {
		lowest = min(lowest, max(rate, 1))
	}
	return lowest
}

// maintain keeps the running moves throttled. An earlier run may have had another throttle, and kafka-reassign-partitions replaces
// and deletes whole lists, ours included.
func (l *limiter) maintain(ctx context.Context, running []*move, up map[int32]bool) error {
	running = slices.DeleteFunc(slices.Clone(running), func(m *move) bool { return !m.confirmed || !m.unclearSince.IsZero() })
	err := l.limitRates(ctx, running, up)
	if err != nil || time.Since(l.entriesChecked) < l.interval {
		return err
	}
	l.entriesChecked = time.Now()
	return l.addEntries(ctx, running)
}

// limitRates makes sure that no broker of these moves copies faster than the throttle.
func (l *limiter) limitRates(ctx context.Context, moves []*move, up map[int32]bool) error {
	kinds := len(l.kinds)
	brokers := map[int32]bool{}
	for _, m := range moves {
		involved := m.betweenDirs
		if len(m.betweenDirs) > 0 {
			l.kinds[dirsRate] = true
		}
		if len(m.adding()) > 0 {
			l.kinds[leaderRate] = true
			l.kinds[followerRate] = true
			involved = slices.Concat(m.from, m.to)
		}
		for _, id := range involved {
			brokers[id] = true
		}
	}
	if len(l.kinds) > kinds {
		clear(l.checked)
	}
	if len(brokers) == 0 || l.marker.off {
		return nil
	}
	for _, id := range append([]int32{allBrokers}, sortedKeys(brokers)...) {
		if id != allBrokers && !up[id] || time.Since(l.checked[id]) < l.interval {
			continue
		}
		err := l.setRates(ctx, id, l.throttle)
		// A broker that has just died must not hold up the moves of the others. If it is alive, it follows the rate of all brokers
		// until the next look.
		if err != nil && (id == allBrokers || !request.IsTransient(err)) {
			return err
		}
		l.checked[id] = time.Now()
	}
	return nil
}

// setRates makes the rates of a broker, or of allBrokers, at most throttle. With 0 they become what the operator had.
func (l *limiter) setRates(ctx context.Context, broker int32, throttle int64) error {
	inherits, err := l.followsSharedRate(ctx, broker)
	if err != nil {
		return err
	}
	found, err := l.client.brokerSettings(ctx, broker)
	if err != nil {
		return err
	}
	marked := parseMarks(found.shared).rates
	var all rateChange
	delete(l.lower, broker)
	for _, kind := range rateKinds() {
		limit := noRate
		if throttle > 0 && l.kinds[kind] {
			limit = throttle
		}
		c := changeRate(broker, kind, found, marked, limit, inherits)
		all.newMarks = append(all.newMarks, c.newMarks...)
		all.rates = append(all.rates, c.rates...)
		all.oldMarks = append(all.oldMarks, c.oldMarks...)
		if c.lower != noRate {
			l.lower[broker] = c.lower
			l.say("%s of %s is %s. That is below the throttle, and stays.", kind.setting(), brokerName(broker), perSecond(c.lower))
		}
	}
	edits := slices.Concat(all.newMarks, all.rates, all.oldMarks)
	if len(edits) == 0 {
		return nil
	}
	if broker == allBrokers {
		return l.marker.write(ctx, edits...)
	}
	err = l.client.editBroker(ctx, allBrokers, all.newMarks)
	if err != nil {
		return err
	}
	err = l.client.editBroker(ctx, broker, all.rates)
	if err != nil {
		return err
	}
	err = l.marker.write(ctx, all.oldMarks...)
	if err != nil {
		return err
	}
	// The next decision must not rest on what this broker has shown before the change.
	return l.marker.await(ctx, broker, catchUpPatience, func(m *marks) bool { return slices.Contains(m.stamps, l.marker.stamp) })
}

// followsSharedRate reports whether a broker applies a rate that is set for all brokers. Old versions of Apache Kafka accept it and
// ignore it. All that have version 2 of DescribeCluster, from 4.0 on, apply it.
func (l *limiter) followsSharedRate(ctx context.Context, broker int32) (bool, error) {
	inherits, known := l.inherits[broker]
	if known || broker == allBrokers {
		return inherits, nil
	}
	resp, err := l.client.describeCluster(ctx, broker)
	if err != nil {
		return false, err
	}
	l.inherits[broker] = resp.Version >= 2
	return l.inherits[broker], nil
}

// restoreRates gives all rates the operator's values back. It returns the brokers that keep one of ours because they are down.
func (l *limiter) restoreRates(ctx context.Context, marked []rateMark, up map[int32]bool) (down []int32, err error) {
	brokers := map[int32]bool{}
	for _, r := range marked {
		brokers[r.broker] = true
	}
	for _, id := range sortedKeys(brokers) {
		if id != allBrokers && !up[id] {
			down = append(down, id)
			continue
		}
		err := l.setRates(ctx, id, 0)
		if err != nil {
			return nil, fmt.Errorf("cannot remove the throttle of %s: %w", brokerName(id), err)
		}
	}
	return down, nil
}

// addEntries puts the entries of moves into the lists of their topics.
func (l *limiter) addEntries(ctx context.Context, moves []*move) error {
	moves = slices.DeleteFunc(slices.Clone(moves), func(m *move) bool { return len(m.adding()) == 0 })
	if l.throttle == 0 || len(moves) == 0 {
		return nil
	}
	return l.editLists(ctx, moves, func(lists map[string]settings) request.ConfigEdits { return addEntries(moves, lists) })
}

// removeEntries takes the entries of ended moves out of the lists of their topics.
func (l *limiter) removeEntries(ctx context.Context, ended, running []*move, reassignments map[ident.TopicPartition]reassignment) error {
	return l.editLists(ctx, ended, func(lists map[string]settings) request.ConfigEdits {
		return removeEntries(ended, running, lists, reassignments)
	})
}

// editLists reads the lists of the topics of some moves, and makes the edits that decide returns for them.
//
// decide must see the run's own last edit. Otherwise it could miss an entry and leave it behind, or delete a list that has just
// got one. So editLists waits until the broker shows an edit. If it does not, because somebody else has changed the list too or the
// request has failed, the next call first makes sure that the broker is current.
func (l *limiter) editLists(ctx context.Context, moves []*move, decide func(map[string]settings) request.ConfigEdits) error {
	if len(moves) == 0 {
		return nil
	}
	if l.listsUnsure {
		err := l.marker.write(ctx)
		if err != nil {
			return err
		}
		l.listsUnsure = false
	}
	read := func() (request.ConfigEdits, error) {
		lists, err := l.client.topicSettings(ctx, topicsOf(moves), leaderList, followerList)
		return decide(lists), err
	}
	edits, err := read()
	if err != nil || len(edits) == 0 {
		return err
	}
	l.listsUnsure = true
	err = l.client.editTopics(ctx, edits, false)
	if err != nil {
		return err
	}
	err = request.Retry(ctx, unclearPatience, func() error {
		edits, err := read()
		if err == nil && len(edits) > 0 {
			return request.Transient(errBehind)
		}
		return err
	})
	l.listsUnsure = err != nil
	return ctx.Err()
}
