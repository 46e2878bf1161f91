package run

import (
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
)

// limiter throttles replication during a rebalancing run, and removes the throttle afterwards. The
// config changes are computed in throttle.go.
//
// It normally sets the rates as cluster-wide defaults, so that no rate is left behind on a broker
// that dies. A broker gets its own rate only in these cases:
//   - It already has a higher dynamic rate.
//   - It has a lower rate in its properties file.
//   - It is too old to apply a cluster-wide rate.
type limiter struct {
	client   Client
	marker   *marker
	say      func(format string, args ...any)
	interval time.Duration
	throttle int64 // throttle is in bytes per second. 0 means unlimited.

	// kinds says which of Kafka's three throttles this run has needed so far: for leaders, for
	// followers, or for moves between log directories.
	kinds   map[rateKind]bool
	checked map[int32]time.Time // checked is when each broker's rates were last verified.
	// inherits says whether each broker obeys a cluster-wide throttle rate. Old versions of Apache
	// Kafka ignore it.
	inherits map[int32]bool
	// lower contains, by broker, the rate limits that the operator has set below this run's
	// throttle.
	lower map[int32]int64

	entriesChecked time.Time
	// listsUnsure is set if DescribeConfigs may still return a throttled-replicas list without this
	// run's last edit.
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

// raise increases the throttle rate. The brokers get the new rate at the next call of
// limiter.maintain.
func (l *limiter) raise(throttle int64) {
	l.throttle = throttle
	clear(l.checked)
}

// lowest returns the lowest effective rate among the brokers involved, or 0 if the run is
// unthrottled.
func (l *limiter) lowest() int64 {
	lowest := l.throttle
	for _, rate := range l.lower {
		lowest = min(lowest, max(rate, 1))
	}
	return lowest
}

// maintain applies the throttle to the running replica moves again. There are two reasons:
//   - A move that was taken over from an earlier run may have a different rate.
//   - kafka-reassign-partitions overwrites or deletes whole throttled-replicas lists, including the
//     entries of this run.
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
		// Ignore a transient error from a single broker, so that a dead broker does not block other
		// moves. If the broker is alive, its rates are checked again after the next interval.
		if err != nil && (id == allBrokers || !request.IsTransient(err)) {
			return err
		}
		l.checked[id] = time.Now()
	}
	return nil
}

// setRates limits the replication rates of a broker to the given bytes per second. For allBrokers
// it sets the cluster-wide defaults. A limit of 0 restores the operator's original rates.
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
	// For each throttle rate that it sets, the balancer also writes a mark: a cluster-wide setting
	// that identifies the rate as the balancer's, and saves the operator's original rate.
	//
	// One request cannot change a mark and a per-broker rate atomically. So write the new marks,
	// then change the rates, and then delete the old marks. After a crash at any point, the current
	// rate still has its mark.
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
	// Wait until the change has reached the broker's metadata, so that the next call does not read
	// stale rates.
	return l.marker.await(ctx, broker, catchUpTimeout, func(m *marks) bool { return slices.Contains(m.stamps, l.marker.stamp) })
}

// followsSharedRate reports whether a broker applies a cluster-wide throttle rate. Old versions of
// Apache Kafka accept such a rate but ignore it. Brokers that support DescribeCluster v2 (Kafka 4.0
// and later) apply it.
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

// restoreRates restores the operator's original rates. It returns the brokers whose rates could not
// be restored because they are down.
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

// addEntries adds the replicas of moves to their topics' throttled-replicas lists.
func (l *limiter) addEntries(ctx context.Context, moves []*move) error {
	moves = slices.DeleteFunc(slices.Clone(moves), func(m *move) bool { return len(m.adding()) == 0 })
	if l.throttle == 0 || len(moves) == 0 {
		return nil
	}
	return l.editLists(ctx, moves, func(lists map[string]settings) request.ConfigEdits { return addEntries(moves, lists) })
}

// removeEntries removes the replicas of ended moves from their topics' throttled-replicas lists.
func (l *limiter) removeEntries(ctx context.Context, ended, running []*move, reassignments map[ident.TopicPartition]reassignment) error {
	return l.editLists(ctx, ended, func(lists map[string]settings) request.ConfigEdits {
		return removeEntries(ended, running, lists, reassignments)
	})
}

// editLists reads the throttled-replicas lists of the moves' topics, and passes them to the decide
// callback. It applies the edits that the callback returns.
//
// It then polls until DescribeConfigs returns the edited lists. Otherwise the next call could read
// stale lists, and leave an entry behind or delete a list that is still needed.
//
// If the request fails or the polling times out, the next call first waits for the broker's
// metadata to catch up. A timeout can happen if another tool changes the same list.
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
	err = request.Retry(ctx, staleMetadataTimeout, func() error {
		edits, err := read()
		if err == nil && len(edits) > 0 {
			return request.Transient(errBehind)
		}
		return err
	})
	l.listsUnsure = err != nil
	return ctx.Err()
}
