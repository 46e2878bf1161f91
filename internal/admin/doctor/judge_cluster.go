package doctor

import "fmt"

// maxVoterLagMs is how long a voter may lag behind the metadata log before it is reported.
const maxVoterLagMs = 5000

func judgeListeners(f *facts) (found findings) {
	for _, other := range f.otherSeeds {
		found.add(StatusError,
			fmt.Sprintf("The bootstrap addresses lead to different clusters: %s to %q, and %s to %q. Only the first was checked.",
				f.seed, f.ClusterID, other.address, other.clusterID),
			"Give each client the addresses of one cluster only, or it picks a cluster by chance. If these brokers should be one "+
				"cluster, compare their zookeeper.connect or controller.quorum.* settings.")
	}
	owners := map[string]int32{}
	for _, b := range f.Brokers {
		if b.Unreachable != "" {
			found.addNaming(Targets{Brokers: []int32{b.ID}}, StatusError,
				fmt.Sprintf("Broker %d cannot be reached at %s: %s.", b.ID, b.Address, b.Unreachable),
				"Start the broker. If it runs, check the firewall, and that its advertised.listeners has an address that clients can reach.")
		}
		if b.Fenced {
			continue
		}
		if other, taken := owners[b.Address]; taken {
			found.add(StatusError, fmt.Sprintf("Brokers %d and %d both advertise %s.", other, b.ID, b.Address),
				"Give each broker its own address in advertised.listeners.")
		}
		owners[b.Address] = b.ID
	}
	return found
}

func judgeFenced(f *facts) (found findings) {
	for _, b := range f.Brokers {
		if b.Fenced {
			found.addNaming(Targets{Brokers: []int32{b.ID}}, StatusWarning,
				fmt.Sprintf("Broker %d is fenced: it leads no partitions, and clients do not see it.", b.ID),
				"Start it. If it runs, read its log: it may be recovering, or cannot reach the controllers. "+
					"If it is gone for good, remove it with gregor decommission.")
		}
	}
	return found
}

func judgeQuorum(f *facts) (found findings) {
	q := f.Quorum
	if q == nil {
		return nil
	}
	if q.Leader < 0 {
		found.add(StatusError, "No active controller answered. Without one, no leader is elected and no topic can change.",
			"Start a majority of the controllers. If they run, ask them with kafka-metadata-quorum.sh --bootstrap-controller HOST:PORT describe --status.")
		return found
	}
	// The leader is always caught up, so the latest timestamp is the leader's current time.
	var nowMs int64
	for _, v := range q.Voters {
		nowMs = max(nowMs, v.CaughtUpMs)
	}
	var behind []string
	for _, v := range q.Voters {
		if v.ID != q.Leader && nowMs-v.CaughtUpMs > maxVoterLagMs {
			behind = append(behind, fmt.Sprint("controller ", v.ID))
		}
	}
	n := len(q.Voters)
	found.addFor(behind, StatusWarning,
		fmt.Sprintf("Only %d of %d controllers are up to date, and the quorum needs %d.", n-len(behind), n, n/2+1),
		"Start those that are behind, or check their network and disks. Stop no other controller until they have caught up.")
	if n > 0 && n%2 == 0 {
		found.add(StatusNote, fmt.Sprintf("The quorum has an even number of controllers: it stops without %d of the %d.", n/2, n),
			"Add a controller with kafka-metadata-quorum.sh, so that the quorum survives one more failure.")
	}
	return found
}
