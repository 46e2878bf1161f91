package run

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A replication throttle has two parts (KIP-73). Two lists per topic name the throttled replicas as
// PARTITION:BROKER entries, and broker settings give the rates. This file computes the edits to
// both. Operators and other tools use the same settings, and their values must be preserved.

const (
	leaderList   = "leader.replication.throttled.replicas"
	followerList = "follower.replication.throttled.replicas"
	everyReplica = "*"
)

func entry(number, broker int32) string { return fmt.Sprintf("%d:%d", number, broker) }

// entriesOf returns the partition:broker entries that the given moves add to one of a topic's
// throttled-replicas lists.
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

// chooseEntries selects the PARTITION:BROKER entries that this move will add to the topic's
// throttled-replicas lists. It skips entries that another tool has added, because the move removes
// its entries when it ends. An entry counts as another tool's unless it belongs to a move in the
// last argument.
//
// leader.replication.throttled.replicas gets the old and the new replicas, because any of them may
// become leader during the move.
func (m *move) chooseEntries(lists settings, marked []*move) {
	if len(m.adding()) == 0 {
		return
	}
	missing := func(list string, brokers []int32) []int32 {
		theirs := without(properties.List(lists[list]), entriesOf(marked, m.Topic, list))
		return slices.DeleteFunc(brokers, func(broker int32) bool { return slices.Contains(theirs, entry(m.Partition, broker)) })
	}
	m.leaderEntries = missing(leaderList, slices.Concat(m.from, m.adding()))
	m.followerEntries = missing(followerList, m.adding())
}

// addEntries returns the config edits that add the moving replicas to their topics'
// throttled-replicas lists, unless they are already listed.
func addEntries(moves []*move, topics map[string]settings) request.ConfigEdits {
	edits := request.ConfigEdits{}
	for topic, lists := range topics {
		for _, list := range []string{leaderList, followerList} {
			present := properties.List(lists[list])
			missing := without(entriesOf(moves, topic, list), present)
			if len(missing) > 0 && !slices.Contains(present, everyReplica) {
				edit := request.ConfigEdit{Name: list, Op: kmsg.IncrementalAlterConfigOpAppend, Value: new(strings.Join(missing, ","))}
				edits[topic] = append(edits[topic], edit)
			}
		}
	}
	return edits
}

// removeEntries returns the config edits that remove finished moves from the throttled-replicas
// lists. A list that would become empty is deleted instead. The given topic settings must reflect
// all earlier edits of this run.
func removeEntries(
	ended, running []*move, topics map[string]settings, reassignments map[ident.TopicPartition]reassignment,
) request.ConfigEdits {
	edits := request.ConfigEdits{}
	for topic, lists := range topics {
		shared := sharedEntries(ended, topic, lists, reassignments)
		for _, list := range []string{leaderList, followerList} {
			present := properties.List(lists[list])
			needed := slices.Concat(entriesOf(running, topic, list), shared[list])
			obsolete := without(entriesOf(ended, topic, list), needed)
			rest := without(present, obsolete)
			_, isSet := lists[list]
			switch {
			case isSet && len(present) == 0 && len(obsolete) > 0 && len(needed) == 0:
				// The throttled-replicas setting exists but is empty, so delete it. An earlier
				// SUBTRACT edit can leave it empty if that edit arrived late or was based on stale
				// metadata.
				edits[topic] = append(edits[topic], request.DeleteConfig(list))
			case len(rest) == len(present):
			case len(rest) == 0:
				edits[topic] = append(edits[topic], request.DeleteConfig(list))
			default:
				found := without(present, rest)
				edit := request.ConfigEdit{Name: list, Op: kmsg.IncrementalAlterConfigOpSubtract, Value: new(strings.Join(found, ","))}
				edits[topic] = append(edits[topic], edit)
			}
		}
	}
	return edits
}

// sharedEntries returns the throttled-replicas entries that another tool still needs, because it
// has replaced one of the ended moves with its own throttled reassignment. That tool removes the
// entries later.
//
// A reassignment counts as throttled if both of these hold:
//   - One of its new replicas is in the list of throttled followers.
//   - The partition's entries in that list differ from those that the move added.
func sharedEntries(ended []*move, topic string, lists settings, reassignments map[ident.TopicPartition]reassignment) map[string][]string {
	var theirs []*move
	present := properties.List(lists[followerList])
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

// rateKind identifies one of a broker's three throttle rates.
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

// rateChange contains the edits that change one throttle rate. Apply them atomically, or in the
// order newMarks, rates, oldMarks. A mark is a setting that remembers which rate the balancer has
// replaced.
type rateChange struct {
	newMarks []request.ConfigEdit
	rates    []request.ConfigEdit
	oldMarks []request.ConfigEdit
	// lower is the rate that the operator has configured, if that rate is stricter than the
	// throttle that this rebalancing asks for. Otherwise it is noRate.
	lower int64
}

// in returns the rate of kind k in values, or noRate.
func (k rateKind) in(values settings) int64 {
	rate, err := strconv.ParseInt(strings.TrimSpace(values[k.setting()]), 10, 64)
	if err != nil {
		return noRate
	}
	return rate
}

// operatorsRate returns the dynamic throttle rate that the operator has chosen for a broker or the
// cluster.
//
// The last argument lists the rates that the balancer has set. If the present rate is one of them,
// operatorsRate returns the value that it replaced. Otherwise the present rate is the operator's
// own.
func operatorsRate(broker int32, kind rateKind, present int64, marked []rateMark) int64 {
	for _, r := range slices.Backward(marked) {
		if r.broker == broker && r.kind == kind && r.set == present {
			return r.earlier
		}
	}
	return present
}

// changeRate returns the config edits that cap one replication throttle rate at limit. The edits
// apply to one broker, or to the cluster-wide default if broker is allBrokers. If limit is noRate,
// they restore the rate that the operator had configured. The inherits argument is true if the
// broker falls back to the cluster-wide rate when it has none of its own.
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
		// The broker's properties file sets a lower rate than this rebalancing does. But the
		// rebalancing uses a cluster-wide dynamic setting, which overrides the file. To keep the
		// lower rate in effect, copy it into a dynamic setting of this broker.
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
