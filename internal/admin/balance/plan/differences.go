package plan

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/words"
)

// Differences lists the moves of a topic's replicas that are unsafe because of the target broker's
// settings, such as a shorter retention. Several topics may share one Differences. A nil value
// means that all moves are safe.
//
// Brokers that are down are ignored, so that a dead broker can always be replaced. This is safe. No
// replica is moved to such a broker. And even if it has a longer retention, on its return it
// deletes whatever the leader has deleted.
type Differences struct {
	// Group maps each broker id to an index into Harms. Brokers with equal settings share an index.
	Group map[int32]int
	// Harms[source][target] is the setting that makes a move between two groups of brokers unsafe,
	// or nil if the move is safe. The indexes are the values in Group.
	Harms [][]*Harm
}

// Harm describes a setting that makes a broker an unsafe target for a topic's replicas.
type Harm struct {
	// Has describes the setting of the destination broker, as in "log.retention.hours=1 instead of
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

// Explain tells the operator why a move between the two brokers is unsafe, and what to change.
func (h *Harm) Explain(from, to int32) string {
	return fmt.Sprintf("Unlike broker %d, broker %d has %s. %s", from, to, h.Has, h.Remedy)
}

func (m *model) differencesOf(p int32) *Differences {
	return m.topics[m.partitions[p].topic].differences
}

// harmOn checks whether placing a replica of partition p on broker b could lose records. If b's
// settings would retain less data than those of a current replica, it returns the setting and that
// replica's broker id.
//
// One replica with a shorter retention is enough to lose records. If it ever becomes the leader,
// the followers adopt its log start offset.
//
// When b replaces a failed replica, it is not compared with the remaining followers. The leader's
// settings decide what the partition keeps now, so matching them is enough.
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

// isRepair reports whether partition p is moved only to replace a failed replica. All of these must
// hold:
//   - The goal does nothing but empty brokers or directories.
//   - One of the replicas to be moved away is offline.
//   - The partition has a leader.
func (m *model) isRepair(p int32) bool {
	if m.goal.Even || m.goal.Relieve || len(m.goal.Fill) > 0 || m.goal.ReplicationFactor != 0 || m.given(p).Leader == Unknown {
		return false
	}
	return slices.ContainsFunc(m.given(p).Replicas, func(r Replica) bool { return m.givenDisk(r).offline && m.givenDisk(r).leaving })
}

// isBarred reports whether b's settings, such as a shorter retention, forbid a replica of p on
// broker b. A replica that is already there may stay, unless the replication factor is being
// lowered: then the safer replicas should be the ones that remain.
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

// isUnsafeFirst reports whether making broker b the first replica of p could give p a leader with
// less safe settings, such as a shorter retention. Call it only after restoreOrder.
//
// If b is out of sync, the other replicas are checked too. When a move removes the current leader,
// the controller elects the first in-sync replica, which then is not b.
func (m *model) isUnsafeFirst(p int32, b *broker) bool {
	if m.differencesOf(p) == nil {
		return false
	}
	isWorse := func(r replica) bool { return r.broker != none && m.leadsWorse(p, m.brokers[r.broker]) }
	return m.leadsWorse(p, b) || m.isOutOfSync(p, b) && m.hasOtherBrokers(p) && slices.ContainsFunc(m.replicasOf(p), isWorse)
}

// refuseBarred returns a *Refusal if one of the brokers is ruled out for a replica of p only
// because of its settings, such as a shorter retention.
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

// withhold takes a partition out of the plan, because broker settings make its move unsafe. It
// reverts the partition's planned moves, and allows no further ones. The reason for the first such
// partition is reported in Plan.Withheld.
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

// holding is a set of topics for which the same target brokers are unsafe. The topics share one
// Differences value, and have replicas in the same group of brokers with equal settings.
type holding struct {
	differences *Differences
	// broker is any one of the brokers with these settings.
	broker int32
	topics []string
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

// whatIsWithheld returns the text of Plan.Withheld. It names the broker settings, such as a shorter
// retention, that prevent required moves. It returns "" if there are none.
func (m *model) whatIsWithheld() string {
	if m.withheld != "" || len(m.goal.Fill) == 0 {
		return m.withheld
	}
	toFill := slices.DeleteFunc(slices.Clone(m.open), func(b *broker) bool { return !b.fill })
	return strings.Join(m.notesOnDifferences(toFill), " ")
}
