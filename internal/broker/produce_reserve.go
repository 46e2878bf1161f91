package broker

import (
	"strings"

	"gregor/internal/logreport"
	"gregor/internal/metadata"
	"gregor/internal/replica"
)

// checkReserve keeps producers out of the reserve of a full disk, also if they write to a topic that may use it. The list of remote
// segments is written with Produce too: by our brokers, by Apache Kafka's, and by gregor tiered. Their client ids guard against a
// mistake, such as a mirror of all topics. Only ACLs keep out a client that pretends.
func checkReserve(part *replica.Partition, clientID string) error {
	l := part.Log()
	if l == nil || !logreport.UsesReserve(part.Topic()) {
		return nil
	}
	for _, prefix := range []string{"broker-", metadata.RemoteLogTopic, "adminclient-"} {
		if strings.HasPrefix(clientID, prefix) {
			return nil
		}
	}
	return l.CheckSpace()
}
