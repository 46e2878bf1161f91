package plan

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/words"
)

// Differences says which brokers would not keep a topic as well as others do. Topics may share one. nil means that all brokers would.
//
// Brokers that are down are in no group. They get no replicas anyway. Their replicas set no standard either: when they return, they
// drop what the leader has dropped meanwhile. So a dead broker never holds up its own replacement.
type Differences struct {
	Group map[int32]int // by broker; those of a group have the same settings
	Harms [][]*Harm     // by the group that has a replica, and the group that would get one
}

// Harm is why a broker would not keep a topic as well as another.
type Harm struct {
	Has    string // what it has, such as "log.retention.hours=1 instead of log.retention.hours=168"
	Remedy string // a sentence
}

// Between returns the harm if a broker takes the place of another, or nil.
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

// harmOn returns why a broker would not keep a partition as well as one of its replicas does, and the broker of that replica.
//
// One such replica is too many. It may lead after any failure, and the others then drop what it has dropped. But a partition
// that has lost a replica needs another. One that is kept as the leader keeps it costs no record, if the better followers stay.
func (m *model) harmOn(p int32, b *broker) (harm *Harm, from int32) {
	d := m.differencesOf(p)
	if d == nil {
		return nil, Unknown
	}
	for _, r := range m.standards(p) {
		if harm := d.Between(r.Broker, b.id); harm != nil {
			return harm, r.Broker
		}
	}
	return nil, Unknown
}

// standards returns the replicas with which a new one is compared.
func (m *model) standards(p int32) []Replica {
	given := m.given(p)
	if !m.isRepair(p) {
		return given.Replicas
	}
	return slices.DeleteFunc(slices.Clone(given.Replicas), func(r Replica) bool { return r.Broker != given.Leader && !m.givenDisk(r).leaving })
}

// isRepair reports whether a partition with a leader must replace an offline replica, for a goal that moves only what must leave.
func (m *model) isRepair(p int32) bool {
	if m.goal.Even || m.goal.Relieve || len(m.goal.Fill) > 0 || m.goal.ReplicationFactor != 0 || m.given(p).Leader == Unknown {
		return false
	}
	return slices.ContainsFunc(m.given(p).Replicas, func(r Replica) bool { return m.givenDisk(r).offline && m.givenDisk(r).leaving })
}

// isBarred reports whether a broker's settings keep it from getting a replica. It may keep one that it has, but must not get it back in
// place of a better one when the replication factor is lowered.
func (m *model) isBarred(p int32, b *broker) bool {
	harm, _ := m.harmOn(p, b)
	return harm != nil && (m.partitions[p].factor < m.partitions[p].slots || indexOfBroker(m.given(p).Replicas, b.id) < 0)
}

// leadsWorse reports whether a broker would not keep a partition as well as its leader does.
func (m *model) leadsWorse(p int32, b *broker) bool {
	d := m.differencesOf(p)
	return d != nil && d.Between(m.given(p).Leader, b.id) != nil
}

// isUnsafeFirst reports whether a worse leader may follow if a broker is the first of a partition's replicas. When a move takes the
// leader away, the controller elects the first replica that is in sync. It is valid after restoreOrder.
func (m *model) isUnsafeFirst(p int32, b *broker) bool {
	if m.differencesOf(p) == nil {
		return false
	}
	isWorse := func(r replica) bool { return r.broker != none && m.leadsWorse(p, m.brokers[r.broker]) }
	return m.leadsWorse(p, b) || m.isOutOfSync(p, b) && m.hasOtherBrokers(p) && slices.ContainsFunc(m.replicasOf(p), isWorse)
}

// refuseBarred returns a refusal if the settings of one of these brokers keep it from taking a partition, and else nil.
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

// withhold gives up the demanded moves of a partition.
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

// holding are the topics with the same differences that have replicas in one group of brokers.
type holding struct {
	differences *Differences
	broker      int32 // one of the group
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
			for _, r := range m.standards(m.topics[i].firstPartition + int32(index)) {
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

// notesOnDifferences has a note for each setting that keeps replicas from some of these brokers.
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
		notes = append(notes, fmt.Sprintf("Replicas and leaders of %s are kept from %s, which would not keep the records as they are kept now. %s",
			words.SomeNamed("topic", slices.Compact(f.topics), 5), brokersNamed(slices.Compact(f.brokers)), f.harm.Explain(f.from, f.brokers[0])))
	}
	return notes
}

// whatIsWithheld returns Plan.Withheld.
func (m *model) whatIsWithheld() string {
	if m.withheld != "" || len(m.goal.Fill) == 0 {
		return m.withheld
	}
	toFill := slices.DeleteFunc(slices.Clone(m.open), func(b *broker) bool { return !b.fill })
	return strings.Join(m.notesOnDifferences(toFill), " ")
}
