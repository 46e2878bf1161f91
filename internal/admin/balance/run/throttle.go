package run

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A throttle has two parts (KIP-73): two lists of each topic say which replicas it is for, and settings of the brokers say how fast.
// This file decides how both change. Other people use the same settings, and what they have set must survive.

const (
	leaderList   = "leader.replication.throttled.replicas"
	followerList = "follower.replication.throttled.replicas"
	everyReplica = "*"
)

func entry(number, broker int32) string { return fmt.Sprintf("%d:%d", number, broker) }

func splitList(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
}

// entriesOf returns the entries that the moves of a topic own in one of its lists.
func entriesOf(moves []*move, topic, list string) []string {
	var entries []string
	for _, m := range moves {
		if m.Topic != topic {
			continue
		}
		brokers := m.leaderEntries
		if list == followerList {
			brokers = m.followerEntries
		}
		for _, broker := range brokers {
			entries = append(entries, entry(m.Partition, broker))
		}
	}
	return entries
}

func withoutEntries(entries, others []string) []string {
	return slices.DeleteFunc(slices.Clone(entries), func(e string) bool { return slices.Contains(others, e) })
}

// chooseEntries decides which entries a move owns: those that it needs, and that nobody else has put there. marked are the moves
// whose entries may still be in the lists. Any old replica may lead while the move lasts, and so may a new one that is in sync first.
func (m *move) chooseEntries(lists settings, marked []*move) {
	if len(m.adding()) == 0 {
		return
	}
	missing := func(list string, brokers []int32) []int32 {
		theirs := withoutEntries(splitList(lists[list]), entriesOf(marked, m.Topic, list))
		return slices.DeleteFunc(brokers, func(broker int32) bool { return slices.Contains(theirs, entry(m.Partition, broker)) })
	}
	m.leaderEntries = missing(leaderList, slices.Concat(m.from, m.adding()))
	m.followerEntries = missing(followerList, m.adding())
}

// addEntries returns the edits that put the entries of moves into the lists of their topics.
func addEntries(moves []*move, topics map[string]settings) request.ConfigEdits {
	edits := request.ConfigEdits{}
	for topic, lists := range topics {
		for _, list := range []string{leaderList, followerList} {
			present := splitList(lists[list])
			missing := withoutEntries(entriesOf(moves, topic, list), present)
			if len(missing) > 0 && !slices.Contains(present, everyReplica) {
				edit := request.ConfigEdit{Name: list, Op: kmsg.IncrementalAlterConfigOpAppend, Value: new(strings.Join(missing, ","))}
				edits[topic] = append(edits[topic], edit)
			}
		}
	}
	return edits
}

// removeEntries returns the edits that take the entries of ended moves out of the lists. topics must be from after the last edit.
// A list that becomes empty is deleted, so that the topic has no such setting any more.
func removeEntries(ended, running []*move, topics map[string]settings, reassignments map[ident.TopicPartition]reassignment) request.ConfigEdits {
	edits := request.ConfigEdits{}
	for topic, lists := range topics {
		shared := sharedEntries(ended, topic, lists, reassignments)
		for _, list := range []string{leaderList, followerList} {
			present := splitList(lists[list])
			needed := slices.Concat(entriesOf(running, topic, list), shared[list])
			obsolete := withoutEntries(entriesOf(ended, topic, list), needed)
			rest := withoutEntries(present, obsolete)
			_, isSet := lists[list]
			switch {
			case isSet && len(present) == 0 && len(obsolete) > 0 && len(needed) == 0:
				// A subtraction has emptied the list: it came late, or a broker that was behind showed more entries than were left.
				edits[topic] = append(edits[topic], request.DeleteConfig(list))
			case len(rest) == len(present):
			case len(rest) == 0:
				edits[topic] = append(edits[topic], request.DeleteConfig(list))
			default:
				found := withoutEntries(present, rest)
				edit := request.ConfigEdit{Name: list, Op: kmsg.IncrementalAlterConfigOpSubtract, Value: new(strings.Join(found, ","))}
				edits[topic] = append(edits[topic], edit)
			}
		}
	}
	return edits
}

// sharedEntries returns, for each list, the entries that somebody else needs who has replaced one of our moves with a throttled
// reassignment. It is throttled if its new replicas have entries, and those of the partition are not just ours. That person's tool
// removes them.
func sharedEntries(ended []*move, topic string, lists settings, reassignments map[ident.TopicPartition]reassignment) map[string][]string {
	var theirs []*move
	present := splitList(lists[followerList])
	for _, m := range ended {
		r, reassigning := reassignments[m.TopicPartition]
		if !reassigning || sameBrokers(r.to, m.to) {
			continue
		}
		adding := without(r.to, r.from)
		listed := slices.DeleteFunc(slices.Concat(adding, without(m.followerEntries, adding)), func(broker int32) bool {
			return !slices.Contains(present, entry(m.Partition, broker))
		})
		if overlap(listed, adding) && !sameBrokers(listed, m.followerEntries) {
			theirs = append(theirs, &move{TopicPartition: m.TopicPartition, leaderEntries: r.from, followerEntries: adding})
		}
	}
	return map[string][]string{
		leaderList:   entriesOf(theirs, topic, leaderList),
		followerList: entriesOf(theirs, topic, followerList),
	}
}

// rateKind is one of the three rates of a broker.
type rateKind string

const (
	leaderRate   rateKind = "send"
	followerRate rateKind = "receive"
	dirsRate     rateKind = "dirs"
)

func rateKinds() []rateKind { return []rateKind{leaderRate, followerRate, dirsRate} }

func (k rateKind) setting() string {
	switch k {
	case leaderRate:
		return "leader.replication.throttled.rate"
	case followerRate:
		return "follower.replication.throttled.rate"
	}
	return "replica.alter.log.dirs.io.max.bytes.per.second"
}

// noRate stands for a rate that is not set.
const noRate int64 = -1

// rateChange is the way from a rate to the wanted one. Its edits are made in the order of the fields, or all at once.
type rateChange struct {
	newMarks []request.ConfigEdit
	rates    []request.ConfigEdit
	oldMarks []request.ConfigEdit
	// lower is the operator's own rate if that is below the wanted one, else noRate.
	lower int64
}

// in returns the rate among some settings, or noRate.
func (k rateKind) in(values settings) int64 {
	rate, err := strconv.ParseInt(strings.TrimSpace(values[k.setting()]), 10, 64)
	if err != nil {
		return noRate
	}
	return rate
}

// operatorsRate returns what a dynamic rate of a broker, or of allBrokers, would be without the runs.
//
// The present value is ours only if a mark says that we have set this very value. Otherwise somebody has changed or deleted it since,
// and that is the operator's wish now. So an operator's rate is never raised, and one that was deleted does not come back.
func operatorsRate(broker int32, kind rateKind, present int64, marked []rateMark) int64 {
	for _, r := range slices.Backward(marked) {
		if r.broker == broker && r.kind == kind && r.set == present {
			return r.earlier
		}
	}
	return present
}

// changeRate decides how one rate of a broker, or of allBrokers, becomes at most limit. With noRate it becomes what the operator had.
// inherits says that the broker follows the rate of all brokers unless it has its own.
func changeRate(broker int32, kind rateKind, found layers, marked []rateMark, limit int64, inherits bool) rateChange {
	present := kind.in(found.own)
	operators := operatorsRate(broker, kind, present, marked)
	inFile := noRate
	if operatorsRate(allBrokers, kind, kind.in(found.shared), marked) == noRate {
		inFile = kind.in(found.file)
	}
	marked = slices.DeleteFunc(slices.Clone(marked), func(r rateMark) bool { return r.broker != broker || r.kind != kind })

	c := rateChange{lower: noRate}
	wanted := operators
	switch {
	case limit == noRate:
	case operators == noRate && inFile != noRate && inFile < limit:
		// Our rate for all brokers overrides the file, so the broker needs that of the file as its own.
		wanted = inFile
		c.lower = inFile
	case operators == noRate && inherits:
	case operators == noRate || operators > limit:
		wanted = limit
	case operators < limit:
		c.lower = operators
	}
	mark := rateMark{broker: broker, kind: kind, earlier: operators, set: wanted}
	if wanted != operators && !slices.Contains(marked, mark) {
		c.newMarks = []request.ConfigEdit{setMark(mark.name())}
	}
	switch wanted {
	case present:
	case noRate:
		c.rates = []request.ConfigEdit{request.DeleteConfig(kind.setting())}
	default:
		c.rates = []request.ConfigEdit{request.SetConfig(kind.setting(), strconv.FormatInt(wanted, 10))}
	}
	for _, r := range marked {
		if wanted == operators || r != mark {
			c.oldMarks = append(c.oldMarks, request.DeleteConfig(r.name()))
		}
	}
	return c
}

func setMark(name string) request.ConfigEdit { return request.SetConfig(name, "true") }
