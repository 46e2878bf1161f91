package plan

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/words"
)

// Differences records between which brokers a topic cannot move safely, because the target's
// settings would retain its records differently. Several topics may share one Differences. A nil
// value means that all moves are safe.
//
// Brokers that are down belong to no group. They receive no replicas, and their settings need not
// be preserved: on their return they delete the records that the leader has deleted. So a dead
// broker never blocks its own replacement.
type Differences struct {
	Group map[int32]int // Group maps each broker id to a group of brokers with equal settings.
	Harms [][]*Harm     // Harms[source][target] is indexed by group, and is nil for a safe move.
}

// Harm describes a setting that makes a broker an unsafe target for a topic's replicas.
type Harm struct {
	// Has names the target's setting, as in "log.retention.hours=1 instead of
	// log.retention.hours=168".
	Has    string
	Remedy string // Remedy is a sentence that tells the operator what to change.
}

// Between returns the setting that makes it unsafe to move a replica from one broker to another, or
// nil if no such setting is known.
func (d *Differences) Between(from, to int32) *Harm {
	if d == nil || from == to {
		return nil
	}
	source, knowsSource := d.Group[from]
	target, knowsTarget := d.Group[to]
	if !knowsSource || !knowsTarget {
		return nil
	}
	return d.Harms[source][target]
}

// Explain returns the cause and the remedy in sentences.
func (h *Harm) Explain(from, to int32) string {
	return fmt.Sprintf("Unlike broker %d, broker %d has %s. %s", from, to, h.Has, h.Remedy)
}

func (m *model) differencesOf(p int32) *Differences {
	return m.topics[m.partitions[p].topic].differences
}

// harmOn compares the retention settings of b with those of the brokers that hold partition p. If a
// setting makes a move from one of these brokers to b unsafe, such as a shorter retention, harmOn
// returns the setting and that broker's id.
//
// A single replica with such a setting can lose records: it may become leader after any failure,
// and the followers then delete the records that it has deleted. The exception is a partition that
// must replace a failed replica. Its new replica need not match the followers that stay, because
// matching the leader loses no record.
func (m *model) harmOn(p int32, b *broker) (harm *Harm, from int32) {
	d := m.differencesOf(p)
	if d == nil {
		return nil, Unknown
	}
	for _, r := range m.referenceReplicas(p) {
		if harm := d.Between(r.Broker, b.id); harm != nil {
			return harm, r.Broker
		}
	}
	return nil, Unknown
}

// referenceReplicas returns the existing replicas whose retention settings a new replica must
// match.
func (m *model) referenceReplicas(p int32) []Replica {
	given := m.given(p)
	if !m.isRepair(p) {
		return given.Replicas
	}
	return slices.DeleteFunc(slices.Clone(given.Replicas), func(r Replica) bool {
		return r.Broker != given.Leader && !m.givenDisk(r).leaving
	})
}

// isRepair reports whether a partition has a leader and must replace an offline replica, and the
// goal only empties brokers or directories.
func (m *model) isRepair(p int32) bool {
	if m.goal.Even || m.goal.Relieve || len(m.goal.Fill) > 0 || m.goal.ReplicationFactor != 0 || m.given(p).Leader == Unknown {
		return false
	}
	return slices.ContainsFunc(m.given(p).Replicas, func(r Replica) bool { return m.givenDisk(r).offline && m.givenDisk(r).leaving })
}

// isBarred reports whether the settings of b rule out a replica of p on b. An existing replica may
// stay, unless the replication factor is being lowered: then it must not displace a replica with
// safer settings.
func (m *model) isBarred(p int32, b *broker) bool {
	harm, _ := m.harmOn(p, b)
	return harm != nil && (m.partitions[p].factor < m.partitions[p].slots || indexOfBroker(m.given(p).Replicas, b.id) < 0)
}

// leadsWorse reports whether b's settings make it a less safe leader of p than the current leader,
// for example because b has a shorter retention.
func (m *model) leadsWorse(p int32, b *broker) bool {
	d := m.differencesOf(p)
	return d != nil && d.Between(m.given(p).Leader, b.id) != nil
}

// isUnsafeFirst reports whether putting b first in the replica list could elect a leader with worse
// retention settings. If b is out of sync, the other replicas matter too: when a move removes the
// leader, the controller elects the first in-sync replica. Call isUnsafeFirst only after
// restoreOrder.
func (m *model) isUnsafeFirst(p int32, b *broker) bool {
	if m.differencesOf(p) == nil {
		return false
	}
	isWorse := func(r replica) bool { return r.broker != none && m.leadsWorse(p, m.brokers[r.broker]) }
	return m.leadsWorse(p, b) || m.isOutOfSync(p, b) && m.hasOtherBrokers(p) && slices.ContainsFunc(m.replicasOf(p), isWorse)
}

// refuseBarred returns a refusal if any of the given brokers could take a replica of p, were it not
// for its settings.
func (m *model) refuseBarred(p int32, brokers ...*broker) error {
	for _, b := range brokers {
		if b == nil || !b.open || m.hasReplica(p, b) || !m.isBarred(p, b) {
			continue
		}
		harm, from := m.harmOn(p, b)
		reason := fmt.Sprintf("The partition %s needs broker %d, which would not keep its records as they are kept now. %s",
			m.nameOf(p), b.id, harm.Explain(from, b.id))
		return &Refusal{Reason: reason, isAboutSettings: true}
	}
	return nil
}

// withhold reverts the planned moves of a partition, freezes the partition, and records the first
// refusal for Plan.Withheld.
func (m *model) withhold(p int32, refusal *Refusal) {
	for i, replica := range m.replicasOf(p) {
		r := m.partitions[p].first + int32(i)
		m.take(step{r, m.diskAt(replica.home)})
		m.unlist(r)
		m.replicas[r].tie = tiedToDisk
	}
	m.partitions[p].frozen = true
	if m.withheld == "" {
		m.withheld = refusal.Reason
	}
}

// holding lists the topics that share a Differences value and have replicas in the same group of
// brokers.
type holding struct {
	differences *Differences
	broker      int32 // broker is any member of the group.
	topics      []string
}

func (m *model) holdings() []*holding {
	type key struct {
		differences *Differences
		group       int
	}
	var all []*holding
	byKey := map[key]*holding{}
	for i, t := range m.cluster.Topics {
		if t.Differences == nil || !m.topics[i].selected {
			continue
		}
		for index := range t.Partitions {
			for _, r := range m.referenceReplicas(m.topics[i].firstPartition + int32(index)) {
				group, known := t.Differences.Group[r.Broker]
				k := key{t.Differences, group}
				switch h := byKey[k]; {
				case !known:
				case h == nil:
					byKey[k] = &holding{t.Differences, r.Broker, []string{t.Name}}
					all = append(all, byKey[k])
				case h.topics[len(h.topics)-1] != t.Name:
					h.topics = append(h.topics, t.Name)
				}
			}
		}
	}
	return all
}

// notesOnDifferences returns a note for each setting that prevents some of the given brokers from
// receiving replicas.
func (m *model) notesOnDifferences(brokers []*broker) (notes []string) {
	type finding struct {
		harm    Harm
		from    int32
		brokers []int32
		topics  []string
	}
	var findings []*finding
	for _, h := range m.holdings() {
		listed := map[*finding]bool{}
		for _, b := range brokers {
			harm := h.differences.Between(h.broker, b.id)
			if harm == nil {
				continue
			}
			i := slices.IndexFunc(findings, func(f *finding) bool { return f.harm == *harm })
			if i < 0 {
				i = len(findings)
				findings = append(findings, &finding{harm: *harm, from: h.broker})
			}
			f := findings[i]
			f.brokers = append(f.brokers, b.id)
			if !listed[f] {
				listed[f] = true
				f.topics = append(f.topics, h.topics...)
			}
		}
	}
	for _, f := range findings {
		slices.Sort(f.brokers)
		slices.Sort(f.topics)
		notes = append(notes,
			fmt.Sprintf("Replicas and leaders of %s are kept from %s, which would not keep the records as they are kept now. %s",
				words.SomeNamed("topic", slices.Compact(f.topics), 5),
				brokersNamed(slices.Compact(f.brokers)), f.harm.Explain(f.from, f.brokers[0])))
	}
	return notes
}

// whatIsWithheld explains which broker settings prevent part of the goal, or returns "". The result
// becomes Plan.Withheld.
func (m *model) whatIsWithheld() string {
	if m.withheld != "" || len(m.goal.Fill) == 0 {
		return m.withheld
	}
	toFill := slices.DeleteFunc(slices.Clone(m.open), func(b *broker) bool { return !b.fill })
	return strings.Join(m.notesOnDifferences(toFill), " ")
}
