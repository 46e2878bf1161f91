package docs

import (
	"testing"

	"gregor/test/docs/page"
	"gregor/test/kit"
)

// docs/operate/trash.md says that a producer creates a deleted topic again, and writes on.
// The new topic has another id, and fewer partitions.
func TestConsoleProducerGoesOnInARecreatedTopic(t *testing.T) {
	t.Parallel()
	const orders = " --bootstrap-server localhost:9092 --topic orders"
	s := page.NewSite(t)
	s.Broker()
	s.Topic("orders", 3)
	producer := s.Background("kafka-console-producer.sh"+orders).Type("old", "old", "old")
	s.Sh("kafka-console-consumer.sh --from-beginning --max-messages 3" + orders)

	s.Sh("kafka-topics.sh --delete" + orders)
	producer.Type("first", "second", "third")
	s.Background("gregor consume orders").Until("first", "second", "third")

	t.Log("the input ends before the producer has noticed the next deletion")
	s.Sh("kafka-topics.sh --delete" + orders)
	s.Topic("orders", 1)
	producer.Type("fourth", "fifth").Exits(0)
	if got := s.Sh("gregor consume orders").Output(); got != "fourth\nfifth\n" {
		t.Errorf("got the records %q, want each of the last two lines once; the producer: %v", got, producer)
	}
}

func TestSynchronousConsoleProducerGoesOnInARecreatedTopic(t *testing.T) {
	t.Parallel()
	const orders = " --bootstrap-server localhost:9092 --topic orders"
	s := page.NewSite(t)
	s.Broker()
	s.Topic("orders", 1)
	producer := s.Background("kafka-console-producer.sh --sync" + orders).Type("old")
	s.Sh("kafka-console-consumer.sh --from-beginning --max-messages 1" + orders)
	s.Sh("kafka-topics.sh --delete" + orders)
	producer.Type("first", "second").Exits(0)
	if got := s.Sh("gregor consume orders").Output(); got != "first\nsecond\n" {
		t.Errorf("got the records %q, want each of the last two lines once; the producer: %v", got, producer)
	}
}

// Like Kafka's producer, the tool keeps its records for delivery.timeout.ms while the topic is
// missing. It fails if the topic does not come back in that time.
func TestConsoleProducerWaitsForADeletedTopic(t *testing.T) {
	t.Parallel()
	const orders = " --bootstrap-server localhost:9092 --topic orders"
	s := page.NewSite(t)
	s.Broker("auto.create.topics.enable=false", "deleted.topic.retention.ms=3600000")
	s.Topic("orders", 1)
	const produce = "kafka-console-producer.sh --command-property retry.backoff.ms=1" + orders
	patient := s.Background(produce).Type("before")
	impatient := s.Background(produce + " --command-property delivery.timeout.ms=3000").Type("before")
	s.Sh("kafka-console-consumer.sh --from-beginning --max-messages 2" + orders)

	s.Sh("kafka-topics.sh --delete" + orders)
	patient.Type("meanwhile")
	impatient.Type("lost").Exits(1).Prints("1 record of the input")
	s.Sh("gregor trash restore orders --execute --bootstrap-server localhost:9092")
	patient.Type("after").Exits(0)
	s.Sh("gregor consume orders", "before\nbefore\nmeanwhile\nafter\n")
}

func TestConsoleProducerWithoutAcknowledgementsFindsARecreatedTopic(t *testing.T) {
	t.Parallel()
	const orders = " --bootstrap-server localhost:9092 --topic orders"
	s := page.NewSite(t)
	s.Broker()
	s.Topic("orders", 1)
	producer := s.Background("kafka-console-producer.sh --command-property acks=0" + orders).Type("old")
	s.Sh("kafka-console-consumer.sh --from-beginning --max-messages 1" + orders)
	s.Sh("kafka-topics.sh --delete" + orders)
	s.Background("kafka-topics.sh --create --if-not-exists" + orders).Until()
	// With acks=0, the lines before the producer notices the deletion are lost.
	kit.Until(t, "a line reaches the new topic", func() bool {
		producer.Type("new")
		return s.Background("gregor consume orders").Until().Output() != ""
	})
}

// Once the broker has closed the connection, the tool keeps its records, like Kafka's producer.
// Here a restart closes the connection, so that no line is lost before.
func TestConsoleProducerWithoutAcknowledgementsWaitsForADeletedTopic(t *testing.T) {
	t.Parallel()
	const orders = " --bootstrap-server localhost:9092 --topic orders"
	s := page.NewSite(t)
	broker := s.Broker("auto.create.topics.enable=false")
	s.Topic("orders", 1)
	const produce = "kafka-console-producer.sh --command-property acks=0" + orders
	patient := s.Background(produce).Type("old")
	impatient := s.Background(produce + " --command-property delivery.timeout.ms=3000").Type("old")
	s.Sh("kafka-console-consumer.sh --from-beginning --max-messages 2" + orders)
	s.Sh("kafka-topics.sh --delete" + orders)
	broker.Interrupt().Again().Serves()

	patient.Type("first", "second")
	impatient.Type("lost").Exits(1).Prints("1 record of the input")
	s.Topic("orders", 1)
	patient.Exits(0).Prints("The topic orders was deleted")
	if got := s.Background("gregor consume orders").Until("second").Output(); got != "first\nsecond\n" {
		t.Errorf("got the records %q, want each of the last two lines once; the producer: %v", got, patient)
	}
}
