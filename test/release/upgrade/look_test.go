package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// remember saves the cluster's state as clients see it, for a later comparison by d.verify.
func (d *data) remember() {
	d.t.Helper()
	kit.Eventually(d.t, func() (err error) {
		d.seen, err = d.look()
		return err
	})
	all := strings.Join(d.seen, "\n")
	for _, want := range []string{
		"start plain-0 1", "by time plain-0 4", `key="removed" value=null`, "max.message.bytes=54321", "log.cleaner.threads=2",
		"log.retention.ms=987654321", "greedy", "offset readers stamped-0", "transaction aborted CompleteAbort", "producer once-0",
	} {
		if !strings.Contains(all, want) {
			d.t.Fatalf("the test would not notice the loss of %q:\n%s", want, all)
		}
	}
}

// verify checks that clients see the same state as at the last call of remember. It also resends
// the idempotent producer's last batch, which must be recognized as a duplicate.
func (d *data) verify(when string) {
	d.t.Helper()
	kit.Eventually(d.t, func() error {
		now, err := d.look()
		if err == nil && !slices.Equal(d.seen, now) {
			err = fmt.Errorf("lost:\n%s\nnew:\n%s", without(d.seen, now), without(now, d.seen))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", when, err)
		}
		return nil
	})
	d.send(d.sequence)
}

func without(lines, others []string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(lines), func(l string) bool { return slices.Contains(others, l) }), "\n")
}

// survey collects facts about a cluster, one per line. It skips the topic, group and transactions
// of the test's background clients.
type survey struct {
	*kadm.Client
	ctx   context.Context
	lines []string
	err   error
}

func (s *survey) say(format string, args ...any) {
	s.lines = append(s.lines, fmt.Sprintf(format, args...))
}
func (s *survey) check(errs ...error) { s.err = errors.Join(append(errs, s.err)...) }

// look describes the cluster's state as clients see it, as a sorted list of lines.
func (d *data) look() ([]string, error) {
	c := d.connect()
	defer c.Close()
	s := &survey{Client: kadm.NewClient(c), ctx: kit.Context(d.t)}
	// Check transactions first, because the other facts can change until all transaction markers
	// are written.
	s.transactions()
	topics := s.topics()
	s.configs(topics.Names())
	s.groups()
	s.producers()
	s.offsets("start", s.ListStartOffsets, topics)
	s.offsets("by time", func(ctx context.Context, topics ...string) (kadm.ListedOffsets, error) {
		return s.ListOffsetsAfterMilli(ctx, 2500, topics...)
	}, topics)
	ends, stable := s.offsets("end", s.ListEndOffsets, topics), s.offsets("stable", s.ListCommittedOffsets, topics)
	if s.err != nil {
		return nil, s.err
	}
	read := func(what string, end kadm.ListedOffset, level kgo.IsolationLevel) {
		for _, r := range kit.ReadPartition(d.t, d.nodes[0].Addr, end.Topic, end.Partition,
			end.Offset, kgo.KeepControlRecords(), kgo.FetchIsolationLevel(level)) {
			s.say("%s %s attributes=%v producer=%d/%d epoch=%d",
				what, kit.ShowRecord(r), r.Attrs, r.ProducerID, r.ProducerEpoch, r.LeaderEpoch)
		}
	}
	ends.Each(func(end kadm.ListedOffset) { read("record", end, kgo.ReadUncommitted()) })
	read("committed", stable["transactions"][0], kgo.ReadCommitted())
	slices.Sort(s.lines)
	return s.lines, nil
}

func (s *survey) topics() kadm.TopicDetails {
	m, err := s.Metadata(s.ctx)
	s.check(err, m.Topics.Error())
	s.say("cluster %s", m.Cluster)
	delete(m.Topics, loadName)
	delete(m.Topics, "__remote_log_metadata")
	m.Topics.EachPartition(func(p kadm.PartitionDetail) {
		s.say("partition %s-%d of %s on %v", p.Topic, p.Partition, m.Topics[p.Topic].ID, p.Replicas)
	})
	dirs, err := s.DescribeAllLogDirs(s.ctx, m.Topics.TopicsSet())
	s.check(err)
	dirs.Each(func(d kadm.DescribedLogDir) {
		d.Topics.Each(func(p kadm.DescribedLogDirPartition) { s.say("replica %s-%d in %s", p.Topic, p.Partition, p.Dir) })
	})
	m.Topics.FilterInternal()
	return m.Topics
}

func (s *survey) offsets(
	what string, list func(context.Context, ...string) (kadm.ListedOffsets, error), topics kadm.TopicDetails,
) kadm.ListedOffsets {
	listed, err := list(s.ctx, topics.Names()...)
	s.check(err, listed.Error())
	listed.Each(func(o kadm.ListedOffset) { s.say("%s %s-%d %d", what, o.Topic, o.Partition, o.Offset) })
	return listed
}

func (s *survey) configs(topics []string) {
	ofTopics, err := s.DescribeTopicConfigs(s.ctx, topics...)
	s.check(err)
	ofBroker, err := s.DescribeBrokerConfigs(s.ctx, 1)
	s.check(err)
	for _, r := range append(ofTopics, ofBroker...) {
		s.check(r.Err)
		for _, c := range r.Configs {
			if c.Source != kmsg.ConfigSourceDefaultConfig && c.Source != kmsg.ConfigSourceStaticBrokerConfig {
				s.say("config %s %s=%s %s", r.Name, c.Key, c.MaybeValue(), c.Source)
			}
		}
	}
	quotas, err := s.DescribeClientQuotas(s.ctx, false, nil)
	s.check(err)
	for _, q := range quotas {
		s.say("quota %s %v", q.Entity, q.Values)
	}
}

func (s *survey) groups() {
	groups, err := s.ListGroups(s.ctx)
	s.check(err)
	delete(groups, loadName)
	for name, g := range groups {
		s.say("group %s %q %s", name, g.ProtocolType, g.State)
		offsets, err := s.FetchOffsets(s.ctx, name)
		s.check(err, offsets.Error())
		offsets.Each(func(o kadm.OffsetResponse) {
			s.say("offset %s %s-%d %d %d %q", name, o.Topic, o.Partition, o.At, o.LeaderEpoch, o.Metadata)
		})
	}
}

func (s *survey) transactions() {
	all, err := s.DescribeTransactions(s.ctx)
	s.check(err)
	delete(all, loadName)
	for id, x := range all {
		s.check(x.Err)
		if strings.HasPrefix(x.State, "Prepare") {
			s.check(fmt.Errorf("transaction %s is in %s", id, x.State))
		}
		s.say("transaction %s %s %d/%d %d %v", id, x.State, x.ProducerID, x.ProducerEpoch, x.TimeoutMillis, x.Topics.Sorted())
	}
}

func (s *survey) producers() {
	all, err := s.DescribeProducers(s.ctx, kadm.TopicsSet{"once": {0: {}}, "transactions": {0: {}}})
	s.check(err)
	all.EachPartition(func(p kadm.DescribedProducersPartition) { s.check(p.Err) })
	all.EachProducer(func(p kadm.DescribedProducer) {
		s.say("producer %s-%d %d/%d sequence=%d open=%d",
			p.Topic, p.Partition, p.ProducerID, p.ProducerEpoch, p.LastSequence, p.CurrentTxnStartOffset)
	})
}
