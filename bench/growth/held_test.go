package growth

import (
	"slices"

	"gregor/internal/protocol/record"
	requests "gregor/internal/protocol/request"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// thing is a function that adds n items of one kind of state to a broker, such as topics or ACLs.
type thing func(b *broker, n int)

func things() map[string]thing {
	return map[string]thing{
		"topics":          inBatches(addTopics),
		"partitions":      inBatches(func(b *broker, names []string) { b.addPartitions(wide, len(names)) }),
		"segments":        func(b *broker, n int) { b.addSegments(long, n) },
		"remote-segments": func(b *broker, n int) { b.addSegments(remote, n) },
		"groups":          oneByOne(func(b *broker) { b.ask(b.commit(b.newName())) }),
		"members":         oneByOne(func(b *broker) { b.ask(joinConsumer(crowd, b.newName())) }),
		"producers":       oneByOne(addProducer),
		"acls":            inBatches(addACLs),
		"users":           inBatches(addUsers),
		"schemas":         oneByOne(func(b *broker) { b.register(b.newName()) }),
		"connections":     addConnections,
	}
}

func oneByOne(add func(*broker)) thing {
	return func(b *broker, n int) {
		for range n {
			add(b)
		}
	}
}

func inBatches(add func(b *broker, names []string)) thing {
	return func(b *broker, n int) {
		names := make([]string, n)
		for i := range names {
			names[i] = b.newName()
		}
		for batch := range slices.Chunk(names, 1000) {
			add(b, batch)
		}
	}
}

func addTopics(b *broker, names []string) {
	var topics []kmsg.CreateTopicsRequestTopic
	for _, name := range names {
		topics = append(topics, newTopic(name, "retention.ms=86400000"))
	}
	b.create(topics...)
}

// addSegments writes records that are so far apart in time that each begins a segment.
func (b *broker) addSegments(topic string, n int) {
	end := b.offsetAt(topic, requests.Latest)
	for i := range int64(n) {
		b.ask(b.produce(topic, batch(record.BuilderOptions{}, timeOf(end+i), "value")))
	}
}

// timeOf returns the timestamp that addSegments gives the record at an offset.
func timeOf(offset int64) int64 { return 1_700_000_000_000 + 1000*offset }

func (b *broker) awaitRemote() {
	last := b.offsetAt(remote, requests.Latest) - 1
	kit.Until(b.t, "the sealed segments are only remote", func() bool { return b.offsetAt(remote, requests.EarliestLocal) >= last })
}

// addProducer adds a transactional id, and a producer that has written to a partition.
func addProducer(b *broker) {
	b.initProducer(new(b.newName()))
	b.ask(b.produce(busy, batchOf(b.initProducer(nil), false)))
}

func addACLs(b *broker, names []string) {
	req := &kmsg.CreateACLsRequest{}
	for i, name := range names {
		acl := allow(name, kmsg.ACLResourceTypeTopic, name)
		if i%2 == 0 {
			acl.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
		}
		req.Creations = append(req.Creations, acl)
	}
	b.ask(req)
}

// addUsers adds users with a password and a quota.
func addUsers(b *broker, names []string) {
	b.ask(setPasswords(names...))
	b.ask(setQuotas(1e9, names...))
}

// addConnections opens only n/2 connections. Both ends are in this process, so each connection uses
// two file descriptors.
func addConnections(b *broker, n int) {
	for range n / 2 {
		b.login("ann")
	}
}
