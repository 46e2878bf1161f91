package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestTroubleshootingPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/troubleshooting.md")
	broker := p.Broker()
	p.Topic("orders", 1, "first order")
	if got := p.Run("--under-replicated-partitions").Output(); got != "" {
		t.Errorf("got the report %q for a healthy broker, want none", got)
	}
	p.Run("retention.bytes", "Completed updating config for topic orders")
	broker.Interrupt()

	check := p.Run("gregor check")
	const segment = "orders-0/00000000000000000000.log"
	p.Sh("printf damage | dd bs=1 seek=68 conv=notrunc of=/tmp/kafka-logs/" + segment)
	check.Again().Exits(1).Prints(segment)
}

func TestDoctorPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/doctor.md")
	p.Broker("web.listener=http://localhost:8080")
	p.Topic("orders", 1, "first order")

	// gregor doctor takes ten seconds, so run both commands concurrently.
	for _, run := range []*page.Job{p.Start("doctor"), p.Start("--bundle")} {
		// Exit codes 2 and 3 mean that the doctor ran and found problems. Allow them, because the
		// test machine's disk may be nearly full.
		if run.Wait() == 1 {
			t.Fatalf("the doctor could not run: %v", run)
		}
		run.Find(`offline-partitions +(ok)`)
	}
	p.Sh("cat support.zip", "findings.txt", "brokers/1/metrics.txt")
}
