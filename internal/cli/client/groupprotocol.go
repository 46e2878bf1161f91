package client

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// protocolOptions translates group.protocol and the assignor settings. With "classic" a member
// assigns the partitions, and with "consumer" the coordinator does (KIP-848).
func protocolOptions(props map[string]string) ([]kgo.Opt, error) {
	switch protocol := props["group.protocol"]; strings.ToLower(strings.TrimSpace(protocol)) {
	case "", "classic":
		if err := refuseSettings(props, "group.protocol=CLASSIC", "group.remote.assignor"); err != nil {
			return nil, err
		}
		return classicAssignors(props)
	case "consumer":
		if err := refuseSettings(props, "group.protocol=CONSUMER", "partition.assignment.strategy",
			"heartbeat.interval.ms", "session.timeout.ms"); err != nil {
			return nil, err
		}
		return remoteAssignor(props["group.remote.assignor"])
	default:
		return nil, BadValue("group.protocol", protocol, "classic, consumer")
	}
}

// remoteAssignor returns the options that select a server-side assignor. The client library derives
// the assignor's name from its first balancer.
func remoteAssignor(name string) ([]kgo.Opt, error) {
	switch strings.TrimSpace(name) {
	case "", "uniform":
		return []kgo.Opt{kgo.ServerSideBalancer(), kgo.Balancers(kgo.CooperativeStickyBalancer())}, nil
	case "range":
		return []kgo.Opt{kgo.ServerSideBalancer(), kgo.Balancers(kgo.RangeBalancer())}, nil
	}
	return nil, BadValue("group.remote.assignor", name, "uniform, range")
}

// refuseSettings returns an error if any of keys is set. when describes the situation in which
// these settings have no effect.
func refuseSettings(props map[string]string, when string, keys ...string) error {
	set := slices.DeleteFunc(keys, func(key string) bool { return props[key] == "" })
	if len(set) > 0 {
		return fmt.Errorf("%s cannot be set when %s", strings.Join(set, ", "), when)
	}
	return nil
}

func classicAssignors(props map[string]string) ([]kgo.Opt, error) {
	var balancers []kgo.GroupBalancer
	names := props["partition.assignment.strategy"]
	if names == "" {
		names = "org.apache.kafka.clients.consumer.RangeAssignor"
	}
	for _, name := range strings.Split(names, ",") {
		switch strings.TrimPrefix(strings.TrimSpace(name), "org.apache.kafka.clients.consumer.") {
		case "RangeAssignor", "range":
			balancers = append(balancers, kgo.RangeBalancer())
		case "RoundRobinAssignor", "roundrobin":
			balancers = append(balancers, kgo.RoundRobinBalancer())
		case "StickyAssignor", "sticky":
			balancers = append(balancers, kgo.StickyBalancer())
		case "CooperativeStickyAssignor", "cooperative-sticky":
			balancers = append(balancers, kgo.CooperativeStickyBalancer())
		default:
			return nil, BadValue("partition.assignment.strategy",
				name, "RangeAssignor, RoundRobinAssignor, StickyAssignor, CooperativeStickyAssignor (of org.apache.kafka.clients.consumer)")
		}
	}
	return []kgo.Opt{kgo.Balancers(balancers...)}, nil
}
