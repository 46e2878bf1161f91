package groups

import (
	"strings"
	"testing"

	"gregor/test/kit"
)

// A share group rejects a record while its dead-letter topic is missing. The record must get its
// letter when the topic has been created, even if that topic is compacted.
func TestDeadLetterWaitsForItsTopic(t *testing.T) {
	playOurs(t, nil, func(s *script, _ *kit.Server) {
		a, _ := s.queue(nil, 3)
		a.expect("0-2/1")
		s.configure("errors.deadletterqueue.topic.name=dlq.late")
		s.settle()
		a.acknowledge("rejects", acks(0, 0, reject))
		s.otherTopic("dlq.late", "errors.deadletterqueue.group.enable", "true", "cleanup.policy", "compact", "min.insync.replicas", "3")
		s.until("the record is finished", func() bool {
			s.lag()
			return strings.HasSuffix(s.text.String(), "lag 2\n")
		})
		if letter := kit.ReadPartition(t, s.addr, "dlq.late", 0, 1)[0]; !strings.HasSuffix(string(letter.Key), ":0:0") {
			t.Errorf("the letter has the key %q, want one that ends with its partition and offset", letter.Key)
		}
	})
}
