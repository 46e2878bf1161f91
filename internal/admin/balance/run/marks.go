package run

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/protocol/ident"
)

// markPrefix is the prefix of the cluster-wide dynamic settings in which a balancing run stores its
// state. These settings are called marks, and brokers ignore them. All data of a mark is in its
// name, because brokers hide the values of unknown settings. One request can read all marks, or
// change several marks atomically.
//
//	gregor.balance.run.GENERATION.ID.ROLE
//	    a run asks for the exclusive right to move replicas
//	gregor.balance.stamp.ID.COUNT
//	    once a broker reports this mark, it has applied the run's earlier changes
//	gregor.balance.rate.BROKER.KIND.EARLIER.SET
//	    a run has replaced the rate EARLIER with the rate SET
//	gregor.balance.move.TOPIC.PARTITION.from-1-2.to-1-3.dirs.leader-1-2.follower-3
//	    a run has started this move, or is about to, with these throttle entries
//
// A mark is written before the change that it describes, and removed after that change is undone.
// So after a crash at any point, the marks cover everything that needs cleaning up.
const markPrefix = "gregor.balance."

// IsMark reports whether name is a cluster-wide setting in which a balancing run stores its state.
// To clean up the settings of a run that has died, call Execute with the zero Goal.
func IsMark(name string) bool { return strings.HasPrefix(name, markPrefix) }

// marks is the state that balancing runs have stored in cluster-wide settings, in parsed form.
type marks struct {
	// claims lists the runs that want to lock the cluster. It is sorted, and the first run holds
	// the lock.
	claims []claim
	stamps []stamp
	rates  []rateMark
	moves  []*move
}

func (m *marks) isEmpty() bool { return len(m.claims)+len(m.stamps)+len(m.rates)+len(m.moves) == 0 }

// role decides which run wins when several balancing runs want to lock the cluster.
type role string

const (
	// While an ordinary run is active, later runs are refused.
	ordinary role = "ordinary"
	// A yielding run, started with Options.Yield, stops as soon as an ordinary or cancelling run
	// starts.
	yielding role = "yielding"
	// A run that cancels moves takes over from any other run.
	cancelling role = "cancelling"
)

// claim is a balancing run's request for the cluster-wide lock. Only the holder of that lock may
// move replicas.
type claim struct {
	// generation orders the claims: the lowest holds the lock. A run picks a generation above those
	// of all claims that it has seen.
	generation int64
	id         string
	role       role
}

func (c claim) name() string {
	return fmt.Sprintf("%srun.%d.%s.%s", markPrefix, c.generation, c.id, c.role)
}

func (c claim) displaces(other claim) bool {
	return c.role == cancelling || c.role == ordinary && other.role == yielding
}

// stamp lets a balancing run check that its config changes have reached a broker. The run stores a
// counter in a cluster-wide setting along with the changes. Once a broker reports that counter
// value, it has applied them.
type stamp struct {
	id    string
	count int64
}

func (s stamp) name() string { return fmt.Sprintf("%sstamp.%s.%d", markPrefix, s.id, s.count) }

// rateMark records that a run has set a throttle rate, and the rate's previous value.
type rateMark struct {
	broker int32 // broker is a broker id or allBrokers.
	kind   rateKind
	// earlier is the previous throttle rate, or noRate. set is the rate that replaced it.
	earlier, set int64
}

func (r rateMark) name() string {
	return fmt.Sprintf("%srate.%d.%s.%d.%d", markPrefix, r.broker, r.kind, r.earlier, r.set)
}

// markName returns the name of the cluster-wide setting that records the move. See markPrefix for
// the format.
func (m *move) markName() string {
	return strings.Join([]string{
		markPrefix + "move",
		m.Topic,
		strconv.Itoa(int(m.Partition)),
		formatBrokers("from", m.from),
		formatBrokers("to", m.to),
		formatBrokers("dirs", m.betweenDirs),
		formatBrokers("leader", m.leaderEntries),
		formatBrokers("follower", m.followerEntries),
	}, ".")
}

func formatBrokers(label string, brokers []int32) string {
	var text strings.Builder
	text.WriteString(label)
	for _, id := range brokers {
		fmt.Fprintf(&text, "-%d", id)
	}
	return text.String()
}

// parseMarks extracts the state of balancing runs from the names of the cluster-wide settings. It
// skips any name that does not survive a round trip through parsing and formatting, such as one
// from a later release. The exact name is needed to delete the setting.
func parseMarks(shared settings) *marks {
	m := &marks{}
	for _, name := range sortedKeys(shared) {
		if IsMark(name) {
			m.add(name)
		}
	}
	slices.SortFunc(m.claims, func(a, b claim) int {
		return cmp.Or(cmp.Compare(a.generation, b.generation), cmp.Compare(a.id, b.id))
	})
	return m
}

func (m *marks) add(name string) {
	kind, rest, _ := strings.Cut(strings.TrimPrefix(name, markPrefix), ".")
	fields := strings.Split(rest, ".")
	switch {
	case kind == "run" && len(fields) == 3:
		c := claim{generation: number(fields[0]), id: fields[1], role: role(fields[2])}
		if c.name() == name {
			m.claims = append(m.claims, c)
		}
	case kind == "stamp" && len(fields) == 2:
		s := stamp{id: fields[0], count: number(fields[1])}
		if s.name() == name {
			m.stamps = append(m.stamps, s)
		}
	case kind == "rate" && len(fields) == 4:
		r := rateMark{broker: int32(number(fields[0])), kind: rateKind(fields[1]), earlier: number(fields[2]), set: number(fields[3])}
		if r.name() == name && slices.Contains(rateKinds(), r.kind) {
			m.rates = append(m.rates, r)
		}
	case kind == "move" && len(fields) >= 7:
		marked := parseMove(fields)
		if marked.markName() == name && len(marked.to) > 0 {
			m.moves = append(m.moves, marked)
		}
	}
}

// parseMove parses the dot-separated fields of a setting name that records a replica move. It
// counts fields from the end, because a topic name may contain dots.
func parseMove(fields []string) *move {
	topic := strings.Join(fields[:len(fields)-6], ".")
	fields = fields[len(fields)-6:]
	m := &move{
		TopicPartition:  ident.TopicPartition{Topic: topic, Partition: int32(number(fields[0]))},
		from:            parseBrokers(fields[1]),
		to:              parseBrokers(fields[2]),
		betweenDirs:     parseBrokers(fields[3]),
		leaderEntries:   parseBrokers(fields[4]),
		followerEntries: parseBrokers(fields[5]),
		adopted:         true,
		marked:          true,
	}
	// The ISR size before the move was not stored, but is needed to decide whether the move can be
	// cancelled safely. Assume a full ISR, which is the most cautious choice.
	m.inSyncBefore = len(m.from)
	return m
}

func parseBrokers(field string) []int32 {
	var brokers []int32
	for _, id := range strings.Split(field, "-")[1:] {
		brokers = append(brokers, int32(number(id)))
	}
	return brokers
}

// number parses a decimal integer, and returns 0 if text is not a number.
func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// belongToOther reports whether another balancing run has locked the cluster and taken over the
// replica moves. A run that only cancels moves does not count.
func (m *marks) belongToOther(own claim) bool {
	return len(m.claims) > 0 && m.claims[0] != own && m.claims[0].role != cancelling
}
