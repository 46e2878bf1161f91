package spec

import (
	"context"
	"slices"

	"gregor/internal/base/lists"
	"gregor/internal/config"
)

// Guards reports whether one of the ACLs applies to a topic.
func Guards(acls []ACL, topic string) bool {
	return slices.ContainsFunc(acls, func(a ACL) bool { return a.isOnTopic() && a.covers(topic) })
}

// OpenTopics returns those of the topics that the cluster's authorizer would let everybody use,
// even with some added ACLs. The topics need not exist. It finds none if the user may not read the
// ACLs, or the settings of the brokers.
func OpenTopics(ctx context.Context, client Client, topics []string, added []ACL) ([]string, error) {
	s, err := connect(ctx, client)
	if err != nil {
		return nil, err
	}
	onlyBrokers := ReadOptions{Topics: func(string) bool { return false }}
	has, err := s.read(ctx, onlyBrokers, &Cluster{Topics: []Topic{}, ACLs: []ACL{}})
	if err != nil || has.Lacks[ACLs] != "" || has.hides(Place{Part: ACLs}) != "" {
		return nil, err
	}
	brokers, err := s.brokerSettings(ctx, has.brokers, allowEveryoneKey)
	if !slices.ContainsFunc(brokers, func(b layers) bool { return config.IsTrue(b.value(allowEveryoneKey, nil)) }) {
		return nil, err
	}
	return lists.Filter(topics, func(topic string) bool { return !Guards(has.ACLs, topic) && !Guards(added, topic) }), nil
}
