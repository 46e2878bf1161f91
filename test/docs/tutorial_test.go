package docs

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/test/docs/page"
	"gregor/test/kit"
)

func TestTutorialPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/start/tutorial.md")
	if shown := p.Block("broker.id=0"); !strings.Contains(page.Read(t, "config/server0.properties"), shown) {
		t.Errorf("config/server0.properties does not have the lines that the tutorial shows:\n%s", shown)
	}
	zooKeeper := p.Start("zookeeper-server-start").PrintsAsShown()
	brokers := []*page.Job{p.Start("server0"), p.Start("server1"), p.Start("server2")}
	p.AwaitBrokers(9092, 9093, 9094)
	create := p.Run("--create")
	p.Await("--describe", "Leader: 0", "Leader: 1", "Leader: 2")
	producer := p.Start("console-producer").Type("one", "two", "three")
	p.Start("--from-beginning").PrintsAsShown().Interrupt()

	first := p.Start("console-consumer")
	consumers := []*page.Job{first, first.Again(), first.Again()}
	// A consumer commits only after it has found the end of its partition. From then on it misses
	// no record.
	awaitMembers(t, p.Background("kafka-consumer-groups.sh --bootstrap-server localhost:9094 --describe --group kafka_temp_group"), 3)
	producer.Type("four", "five", "six")
	kit.Until(t, "each consumer prints one line", func() bool {
		typed := regexp.MustCompile(`four|five|six`)
		return !slices.ContainsFunc(consumers, func(c *page.Job) bool { return !typed.MatchString(c.Output()) })
	})
	producer.Interrupt()
	describe := p.Await("consumer-groups")
	consumers[2].Interrupt()
	awaitMembers(t, describe, 2)
	p.Await("--members")

	p.Run("SIGNAL=KILL", "server1.properties")
	brokers[1].Wait()
	behind := p.Await("--under-replicated-partitions")
	p.Run("seven")
	kit.Until(t, "the group prints the records that were sent while a broker was down", func() bool {
		printed := consumers[0].Output() + consumers[1].Output()
		return strings.Contains(printed, "seven") && strings.Contains(printed, "eight") && strings.Contains(printed, "nine")
	})
	brokers[1].Again().Serves()
	kit.Until(t, "all replicas are in sync", func() bool { return behind.Again().Until().Output() == "" })

	p.KillAll()
	p.Run("rm -rf")
	p.Sh("rm config/*.properties") // the page's last section writes them again
	p.Rest()
	zooKeeper.Again().Prints("ZooKeeper server started")
	for _, broker := range brokers {
		broker.Again().Serves()
	}
	p.AwaitBrokers(9092, 9093, 9094)
	create.Again().Exits(0).Prints("Created topic")
}

// awaitMembers repeats the description of the tutorial's group until this many consumers have a
// partition with a committed offset.
func awaitMembers(t *testing.T, describe *page.Job, want int) {
	t.Helper()
	row := regexp.MustCompile(`kafka_temp_topic(?: +\d+){4} +(console-consumer-\S+)`)
	kit.Eventually(t, func() error {
		describe = describe.Again().Until()
		rows := row.FindAllStringSubmatch(describe.Output(), -1)
		members := map[string]bool{}
		for _, m := range rows {
			members[m[1]] = true
		}
		if len(rows) != 3 || len(members) != want {
			return fmt.Errorf("got %d consumers for %d partitions, want %d for 3: %v", len(members), len(rows), want, describe)
		}
		return nil
	})
}
