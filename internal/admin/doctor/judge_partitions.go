package doctor

import (
	"fmt"
	"maps"
	"slices"

	"gregor/internal/base/words"
)

func judgeOffline(f *facts) (found findings) {
	var offline affected
	for _, t := range f.Topics {
		for _, p := range t.Partitions {
			if p.Leader < 0 {
				offline.addPartition(p.TopicPartition, fmt.Sprintf(" (replicas %v)", p.Replicas))
			}
		}
	}
	found.addAbout(offline, StatusError,
		fmt.Sprintf("%s without a leader: nobody can read or write there.", words.Count(len(offline.lines), "partition")),
		"Start the brokers of the replicas, and check their disks. If they are gone for good, gregor recover --bootstrap-server HOST:PORT "+
			"shows what would be lost without them. With --execute it elects leaders, as kafka-leader-election.sh --election-type unclean does.")
	return found
}

func judgeReplicas(f *facts) (found findings) {
	behind := map[int32]affected{}
	for _, t := range f.Topics {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				if p.Leader >= 0 && !slices.Contains(p.ISR, id) {
					onBroker := behind[id]
					onBroker.addPartition(p.TopicPartition, "")
					behind[id] = onBroker
				}
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(behind)) {
		advice := "Start the broker. Restart no other until it has caught up."
		if slices.ContainsFunc(f.Brokers, func(b *broker) bool { return b.ID == id && b.Unreachable == "" }) {
			advice = "After a restart or during a reassignment, wait. Otherwise check the broker's disks, network and replication throttles."
		}
		found.addAbout(behind[id], StatusWarning,
			fmt.Sprintf("Broker %d is out of sync in %s.", id, words.Count(len(behind[id].lines), "partition")), advice)
	}
	return found
}

func judgeMinISR(f *facts) (found findings) {
	var under affected
	var above, equal, weak, single []string
	for _, t := range f.Topics {
		setting, known := t.settings.number("min.insync.replicas")
		if !known || len(t.Partitions) == 0 {
			continue
		}
		need, factor := int(setting), len(t.Partitions[0].Replicas)
		for _, p := range t.Partitions {
			factor = min(factor, len(p.Replicas))
			if p.Leader >= 0 && len(p.ISR) < min(need, len(p.Replicas)) {
				under.addPartition(p.TopicPartition, "")
			}
		}
		switch {
		case need > factor:
			above = append(above, t.Name)
		case need == factor && factor > 1:
			equal = append(equal, t.Name)
		case need == 1 && factor >= 3:
			weak = append(weak, t.Name)
		case factor == 1 && len(f.Brokers) > 1:
			single = append(single, t.Name)
		}
	}
	const addOrLower = "Add replicas with gregor balance --replication-factor, or lower min.insync.replicas with kafka-configs.sh."
	found.addAbout(under, StatusError, fmt.Sprintf("%s below min.insync.replicas: writes with acks=all are refused.",
		words.Count(len(under.lines), "partition")),
		"Bring back the replicas that are out of sync. Lowering min.insync.replicas allows writes at once, with fewer copies.")
	found.addAbout(affectedTopics(above), StatusWarning,
		"min.insync.replicas is above the replication factor: records cannot get that many copies.", addOrLower)
	found.addAbout(affectedTopics(equal), StatusWarning,
		"min.insync.replicas equals the replication factor: writes with acks=all stop when one broker stops.", addOrLower)
	found.addAbout(affectedTopics(weak), StatusNote,
		"min.insync.replicas is 1 with three or more replicas: acks=all may acknowledge a single copy.",
		"Set min.insync.replicas=2 with kafka-configs.sh, unless availability matters more than durability.")
	found.addAbout(affectedTopics(single), StatusNote, "Topics with one replica are offline when their broker stops.",
		"Add replicas with gregor balance --replication-factor if the records matter.")
	return found
}
