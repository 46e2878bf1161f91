package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestTroubleshootingPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/troubleshooting.md")
	nodes := p.Cluster()
	p.Sh("kafka-topics.sh --bootstrap-server localhost:9092 --create --topic orders --replica-assignment 2")
	nodes[1].Interrupt()
	p.Await("--unavailable-partitions", "Leader: none")
}

func TestDiskProblemsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/disk-problems.md")
	broker := p.Broker()
	p.Topic("orders", 1, "first order")
	p.Run("retention.bytes")
	broker.Interrupt()

	check := p.Run("gregor check", "0 findings")
	const segment = "orders-0/00000000000000000000.log"
	p.Sh("printf damage | dd bs=1 seek=68 conv=notrunc of=/tmp/kafka-logs/" + segment)
	check.Again().Exits(1).Prints(segment)
}

func TestDoctorPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/doctor.md")
	p.Broker("web.listener=http://localhost:8080", "web.debug.enable=true")
	p.Topic("orders", 1, "first order")
	const customers = " --bootstrap-server localhost:9092 --topic customers"
	p.Sh("kafka-topics.sh --create --config cleanup.policy=compact" + customers)
	p.Background("echo Ada | kafka-console-producer.sh" + customers).Prints("It has no key").Wait()

	// gregor doctor takes ten seconds, so run both commands concurrently.
	for _, run := range []*page.Job{p.Start("doctor"), p.Start("--bundle")} {
		// The exit code is 3 instead of 2 if the disk of the test machine is nearly full.
		if code := run.Wait(); code != 2 && code != 3 {
			t.Fatalf("got the exit code %d, want a warning: %v", code, run)
		}
	}
	p.Sh("cat support.zip", "findings.txt", "findings.json", "metadata.json", "topic-settings.json",
		"brokers/1/settings.json", "brokers/1/metrics.txt", "brokers/1/log.txt", "brokers/1/goroutines.txt", "brokers/1/heap.pprof")
}
