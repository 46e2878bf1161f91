package docs

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"gregor/test/docs/page"
)

const resetBilling = "kafka-consumer-groups.sh --bootstrap-server localhost:9092 --group billing --reset-offsets "

// A group that follows the page reads exactly the records since 00:00 UTC of yesterday again.
func TestReplayPage(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	// "yesterday" must mean the same day during the whole test, so let a near midnight pass.
	if left := time.Until(time.Now().Truncate(day).Add(day)); left < 3*time.Minute {
		time.Sleep(left)
	}
	now := time.Now()
	today := now.Truncate(day)
	yesterday := today.Add(-day)
	p := page.Open(t, "docs/applications/replay.md")
	p.Env = append(p.Env, "TZ=Pacific/Kiritimati") // the page says that the machine's zone does not matter
	broker := p.Broker()
	p.Topic("orders", 2)
	writeOrdersAt(p, yesterday.Add(-day), yesterday.Add(-time.Millisecond), yesterday, yesterday.Add(14*time.Hour), today, now)

	running := p.Background("kafka-console-consumer.sh --bootstrap-server localhost:9092 --topic orders --group billing"+
		" --from-beginning --command-property auto.commit.interval.ms=50").Prints("order 5", "order 6")
	p.Await("--describe")
	p.Background(resetBilling + "--all-topics --to-earliest --execute").Exits(1).Prints(p.Block("Assignments can only be reset"))
	running.Interrupt()

	p.Await("--state")
	p.Run("cat billing-offsets.csv", "orders,0,3\norders,1,3\n")
	p.Run("--from yesterday", "order 3", "order 4")
	p.Run("--describe").Find(`orders +0 +1 +3 +(2) .*\n.*orders +1 +1 +3 +2 `)
	replay := p.Start("kafka-console-consumer.sh").PrintsAsShown().Prints("order 5", "order 6").Interrupt()
	got := regexp.MustCompile(`order \d`).FindAllString(replay.Output(), -1)
	slices.Sort(got)
	if want := []string{"order 3", "order 4", "order 5", "order 6"}; !slices.Equal(got, want) {
		t.Errorf("the group has read %q again, want %q", got, want)
	}

	// The replay has reached the saved offsets by itself. Move the group away from them, so that
	// the undo has something to do.
	const offsets = resetBilling + "--all-topics --to-current --dry-run --export"
	p.Sh(resetBilling + "--all-topics --to-earliest --execute")
	p.Run("--from-file")
	p.Sh(offsets, "orders,0,3\norders,1,3\n")
	p.Run("--offset 1", "order 4")
	p.Run("--to-offset")
	p.Sh(offsets, "orders,0,3\norders,1,2\n")

	inZone := yesterday.In(time.FixedZone("", 3600)).Format("2006-01-02T15:04-07:00")
	p.Sh(resetBilling+"--all-topics --dry-run --export --to-datetime "+inZone, "orders,0,1\norders,1,1\n")
	p.Sh(resetBilling+"--topic orders:1 --dry-run --to-datetime now", "Partition 1 from topic orders is empty")
	p.Write("delete.json", `{"version":1,"partitions":[{"topic":"orders","partition":0,"offset":2}]}`)
	p.Sh("kafka-delete-records.sh --bootstrap-server localhost:9092 --offset-json-file delete.json")
	p.Sh(resetBilling+"--all-topics --dry-run --export --to-datetime yesterday", "orders,0,2\norders,1,1\n")
	p.Sh(resetBilling+"--topic orders:0 --dry-run --to-offset 1", "WARN New offset (1) is lower than earliest offset")
	broker.Interrupt()

	replayOnSecuredCluster(t, p)
	p.KillAll()

	p.Broker("log.dirs=/tmp/practice")
	p.Run("--max-messages 6", "order of 72 hours ago")
	p.Sh(resetBilling+"--all-topics --dry-run --export --to-datetime 30h", "orders,0,3\n")
}

// replayOnSecuredCluster checks that Describe is enough for a preview, and that a reset needs the
// permissions that the page grants.
func replayOnSecuredCluster(t *testing.T, p *page.Page) {
	p.Background("gregor up --secure --topic orders").Prints("Ctrl-C")
	admin, err := os.ReadFile(p.Path("data/secure/clients/admin.properties"))
	if err != nil {
		t.Fatal(err)
	}
	const login = `sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="ann" password="secret";`
	for name, text := range map[string]string{"admin.properties": string(admin), "ann.properties": string(admin) + "\n" + login} {
		if err := os.WriteFile(p.Path(name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const asAdmin = " --bootstrap-server localhost:9092 --command-config admin.properties"
	p.Sh("kafka-configs.sh --alter --user ann --add-config 'SCRAM-SHA-512=[password=secret]'" + asAdmin)
	p.Sh("kafka-acls.sh --add --allow-principal User:ann --operation Describe --group billing --topic orders" + asAdmin)
	const asAnn = resetBilling + "--topic orders --to-earliest --command-config ann.properties "
	p.Background(asAnn + "--dry-run").Until("NEW-OFFSET")
	p.Background(asAnn + "--execute").Prints("uthoriz").Wait()
	p.Await("ann.properties", "NEW-OFFSET")
}

// writeOrdersAt writes "order 1", "order 2" and so on with the given timestamps, alternating
// between the partitions 0 and 1 of the topic orders.
func writeOrdersAt(p *page.Page, timestamps ...time.Time) {
	producer := p.Background("gregor produce orders --input json")
	for i, at := range timestamps {
		producer.Type(fmt.Sprintf(`{"partition":%d,"timestamp":%d,"key":"a%d","value":"order %[3]d"}`, i%2, at.UnixMilli(), i+1))
	}
	producer.Exits(0)
}
