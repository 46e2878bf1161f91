package groups

import (
	"strings"
	"testing"

	"gregor/test/kit"
)

// TestNoDeadLetterTopicStopsAPartition rejects records in a share group whose dead-letter topic is
// compacted, has a tiny message size limit, or cannot be created. In each case the group must move
// past the rejected record.
func TestNoDeadLetterTopicStopsAPartition(t *testing.T) {
	settings := []string{"errors.deadletterqueue.auto.create.topics.enable=true", "default.replication.factor=3"}
	playOurs(t, settings, func(s *script, _ *kit.Server) {
		const enable = "errors.deadletterqueue.group.enable"
		s.otherTopic("dlq.compacted", enable, "true", "cleanup.policy", "compact", "min.insync.replicas", "3")
		s.otherTopic("dlq.small", enable, "true", "max.message.bytes", "100")
		a, _ := s.queue(nil, 3)
		a.expect("0-2/1")
		for i, queue := range []string{"dlq.compacted", "dlq.small", "dlq.not-creatable"} {
			s.configure("errors.deadletterqueue.topic.name=" + queue)
			s.settle()
			a.acknowledge("rejects", acks(int64(i), int64(i), reject))
			s.until("the record is finished with "+queue, func() bool {
				s.lag()
				return strings.HasSuffix(s.text.String(), []string{"lag 2\n", "lag 1\n", "lag 0\n"}[i])
			})
		}
		if letter := kit.ReadPartition(t, s.addr, "dlq.compacted", 0, 1)[0]; !strings.HasSuffix(string(letter.Key), ":0:0") {
			t.Errorf("the letter has the key %q, want one that ends with its partition and offset", letter.Key)
		}
	})
}
