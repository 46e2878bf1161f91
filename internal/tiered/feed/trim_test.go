package feed

import (
	"context"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// expire appends three state changes for remote segment i: CopyFinished, DeleteStarted and
// DeleteFinished.
func (l *topicLog) expire(i int) {
	for state := tiered.CopyFinished; state <= tiered.DeleteFinished; state++ {
		value, _ := catalog.EncodeUpdate(segment(i, state))
		l.appendValues(value)
	}
}

// addExpired appends the whole life cycle of each remote segment in the range [from, to): four
// metadata records, from CopyStarted to DeleteFinished.
func (l *topicLog) addExpired(from, to int) {
	for i := from; i < to; i++ {
		l.add(i)
		l.expire(i)
	}
}

func (c *cluster) trimOptions(token catalog.Token, isAllowed bool) TrimOptions {
	return TrimOptions{
		Allow: func(context.Context) (catalog.Token, bool) { return token, isAllowed },
		RaiseStart: func(partition int32, offset int64, _ int32) error {
			c.locked(func() { c.logs[partition].start = offset })
			return nil
		},
	}
}

var tokenElsewhere = catalog.Token{Partition: (home + 1) % testPartitions}

func TestATrimEndsAtTheFirstRecordThatMustStay(t *testing.T) {
	for _, test := range []struct {
		name      string
		at1200    func(*cluster, *broker)
		token     catalog.Token
		forbidden bool
		want      int64
	}{
		{name: "a log without segments", token: tokenElsewhere, want: 1600},
		{name: "the token", token: catalog.Token{Partition: home, Offset: 1100}, want: 1100},
		{name: "no permission", token: tokenElsewhere, forbidden: true},
		{name: "a segment", token: tokenElsewhere, want: 1200, at1200: func(c *cluster, _ *broker) {
			c.change(func() { c.logs[home].add(999) })
		}},
		{name: "an unknown record", token: tokenElsewhere, want: 1200, at1200: func(c *cluster, _ *broker) {
			c.change(func() { c.logs[home].appendValues([]byte{1, 9, 0}) })
		}},
		{name: "a young record", token: tokenElsewhere, want: 1200, at1200: func(c *cluster, b *broker) {
			c.must(b.Update(c.t.Context(), segment(0, tiered.DeleteFinished)))
		}},
		{name: "an earlier loss", token: tokenElsewhere, want: 4, at1200: func(c *cluster, _ *broker) {
			c.change(func() { c.logs[home].start = 4 })
		}},
	} {
		inCluster(t, func(t *testing.T, c *cluster) {
			b := c.start(1)
			c.change(func() { c.logs[home].addExpired(0, 300) })
			if test.at1200 != nil {
				test.at1200(c, b)
			}
			c.change(func() { c.logs[home].addExpired(300, 400) })
			err := b.trim(t.Context(), c.trimOptions(test.token, !test.forbidden), home, testPartitions)
			if got := c.logs[home].start; got != test.want {
				t.Errorf("%s: the topic starts at %d (%v), want %d", test.name, got, err, test.want)
			}
		})
	}
}

func TestABrokerThatHasMissedTrimmedDeletionsForgetsTheirSegments(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		leader, away := c.start(1), c.start(2)
		c.change(func() { c.logs[home].add(0) })
		away.Close()
		c.change(func() {
			c.logs[home].expire(0)
			c.logs[home].addExpired(1, 300)
			c.logs[home].add(300)
		})
		// The brokers share one disk, and so one snapshot file. Save the stopped broker's snapshot
		// again, so that it restarts from its own outdated state.
		away.save()
		ctx, cancel := context.WithTimeout(t.Context(), firstTrim+time.Minute)
		defer cancel()
		leader.KeepTrimmed(ctx, c.trimOptions(tokenElsewhere, true))
		away = c.start(2)
		c.expect(away, 300)
		c.expectProblems(away)
		if c.logs[home].start == 0 || strings.Contains(away.logged.String(), "deleted before") {
			t.Errorf("the topic starts at %d, and the broker logs %q", c.logs[home].start, away.logged.String())
		}
	})
}

func TestATrimMayTakeLongerThanOneRequest(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		b := c.start(1)
		c.change(func() { c.logs[home].addExpired(0, 300) })
		b.o.Timeout = requestTimeout
		c.change(func() { c.latency = b.o.Timeout / 3 })
		err := b.trim(t.Context(), c.trimOptions(tokenElsewhere, true), home, testPartitions)
		if got := c.logs[home].start; got != 1200 {
			t.Errorf("the topic starts at %d (%v), want 1200", got, err)
		}
	})
}

func TestATrimPassesTheLastDeletionOfAnIdleLogAndANewBrokerStillKnowsIt(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		b := c.start(1)
		c.change(func() { c.logs[home].addExpired(0, 300) })
		c.must(b.trim(t.Context(), c.trimOptions(tokenElsewhere, true), home, testPartitions))
		last := segment(299, tiered.CopyFinished)
		c.fs = vfstest.NewMem(time.Now) // an empty disk, so broker 2 cannot use broker 1's snapshot
		added := c.start(2)
		c.must(added.Sync(t.Context(), last.Partition))
		view, err := added.View(last.Partition)
		c.must(err)
		end := view.DeletedEnd(catalog.Lineage{Epochs: last.Epochs, End: last.Last + 1})
		if start := c.logs[home].start; start != 1200 || view.Len() > 0 || end != last.Last+1 {
			t.Errorf("from offset %d on, the topic has %d segments and deletions up to %d; want 1200, 0 and %d",
				start, view.Len(), end, last.Last+1)
		}
	})
}
