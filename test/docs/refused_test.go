package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestRefusedPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/refused.md", "curl")
	p.Broker("web.listener=http://localhost:8092", "web.console=open",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS")
	const customers = " --bootstrap-server localhost:9092 --topic customers"
	p.Sh("kafka-topics.sh --create --config cleanup.policy=compact" + customers)
	p.Background("echo Ada | kafka-console-producer.sh" + customers).Prints("It has no key").Wait()

	const cause = "Compacted topic cannot accept message without key in topic partition customers-0"
	// The exit code is 3 instead of 2 if the disk of the test machine is nearly full.
	doctor := p.Start("gregor doctor")
	if code := doctor.Wait(); code != 2 && code != 3 {
		t.Errorf("got the exit code %d, want a warning: %v", code, doctor)
	}
	p.Background("curl -fsS localhost:8092/refusals").Until("invalid record", "console-producer", cause)
	p.Sh("curl -fsS localhost:8092/metrics | grep '^gregor_refusals_total.*invalid_record.* 1$'")

	p.Rest()
	p.Sh("kafka-console-consumer.sh --partition 0 --offset 0 --max-messages 1"+customers, "Ada")
}
