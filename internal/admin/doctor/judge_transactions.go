package doctor

import (
	"fmt"
	"slices"

	"gregor/internal/protocol/ident"
)

const (
	defaultMaxTimeoutMs = 900_000 // transaction.max.timeout.ms
	abortGraceMs        = 60_000  // abortGraceMs allows for the coordinator's periodic expiry check.
)

func judgeTransactions(f *facts) (found findings) {
	var overdue []string
	for _, b := range f.Brokers {
		for _, t := range b.Transactions {
			if t.StartMs > 0 && f.timeOnMs(b)-t.StartMs > t.TimeoutMs+abortGraceMs {
				overdue = append(overdue, t.ID)
			}
		}
	}
	found.addAbout(affected{overdue, Targets{Transactions: overdue}}, StatusWarning,
		"Transactions are past their timeout, and their coordinator has not ended them.",
		"Check that their partitions (kafka-transactions.sh describe) and __transaction_state have leaders and enough in-sync replicas.")
	found.addAbout(hanging(f), StatusError,
		"Transactions hang: no coordinator knows them, and consumers with read_committed cannot pass them.",
		"Confirm with kafka-transactions.sh find-hanging, as a user that may describe all transactional ids. "+
			"Then run kafka-transactions.sh abort --topic TOPIC --partition N --start-offset OFFSET.")
	return found
}

// hanging lists old transactions that are open in a partition and unknown to the coordinators. Age
// alone proves nothing, because producers choose their timestamps.
func hanging(f *facts) (list affected) {
	for _, t := range f.Topics {
		if t.Name == ident.TransactionsTopic && slices.ContainsFunc(t.Partitions, func(p partition) bool { return p.Leader < 0 }) {
			// A coordinator is offline, so its transactions would wrongly appear to hang.
			return affected{}
		}
	}
	known := map[int64][]ident.TopicPartition{}
	for _, b := range f.Brokers {
		if b.Transactions == nil && !b.Fenced {
			return affected{} // This broker's transactions could not be listed.
		}
		for _, t := range b.Transactions {
			known[t.ProducerID] = append(known[t.ProducerID], t.Partitions...)
		}
	}
	copies := f.readOnlyCopies()
	for _, b := range f.Brokers {
		limitMs, ok := b.settings.number("transaction.max.timeout.ms")
		if !ok {
			limitMs = defaultMaxTimeoutMs
		}
		for _, o := range b.Samples[1].Open {
			if f.timeOnMs(b)-o.LastWriteMs > limitMs && !slices.Contains(known[o.ProducerID], o.TopicPartition) &&
				slices.Contains(b.Samples[0].Open, o) && !copies[o.Topic] {
				list.addPartition(o.TopicPartition, fmt.Sprintf(" (producer %d, start offset %d)", o.ProducerID, o.StartOffset))
			}
		}
	}
	return list
}

// timeOnMs returns the time at which the checks started, converted to the clock of broker b. If the
// difference between the clocks is unknown, it uses this machine's clock.
func (f *facts) timeOnMs(b *broker) int64 {
	if b.clock != nil {
		return f.Time.Add(b.clock.atLeast).UnixMilli()
	}
	return f.Time.UnixMilli()
}
