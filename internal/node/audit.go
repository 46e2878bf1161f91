package node

import (
	"fmt"

	"gregor/internal/auth/audit"
	"gregor/internal/broker"
	"gregor/internal/config"
	"gregor/internal/node/audittopic"
)

// newAudit creates the audit log if the settings enable it. It does not open the log's destinations
// yet.
func (n *Node) newAudit(v *config.Values) error {
	s, err := audit.ReadSettings(v, n.log)
	if err != nil {
		return err
	}
	if s.Topic != "" && !broker.IsOrdinaryTopic(s.Topic) {
		return fmt.Errorf(
			"audit.log.topic=%q must be the name of a topic, of letters, digits, '.', '_' and '-', and not one of Kafka's internal topics",
			s.Topic)
	}
	n.audit = audit.New(s, n.log)
	return nil
}

// openAuditTopic begins to write the audit log to its topic. It does not wait for the topic, which
// may need brokers that start later.
func (n *Node) openAuditTopic() {
	name := n.audit.Topic()
	if name == "" {
		return
	}
	n.audit.OpenTopic(audittopic.New(audittopic.Options{
		Name: name, NodeID: n.NodeID(), ReplicationFactor: int16(n.live.Load().Int("offsets.topic.replication.factor")),
		Image: n.Image, Replicas: n.broker.replicas, Links: n.brokerDialer().Links("audit", n.logs.Part("broker")),
		Create: n.sendToController,
	}))
}
