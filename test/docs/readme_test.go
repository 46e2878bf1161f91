package docs

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"gregor/test/docs/page"
	"gregor/test/kit"
)

// TestReadme runs the README's commands in the order in which a new user would: the quick start,
// the manual steps of the tutorial, and the three-broker cluster.
func TestReadme(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "README.md")
	// Except in `make soak`, skip the slow steps of the tutorial. test/e2e covers them.
	if !kit.Soak() {
		p.Replace("gregor tutorial", "gregor tutorial --short")
	}
	p.Run("gregor tutorial")
	up := p.Start("gregor up").Prints("localhost:9092", "Ctrl-C")
	p.Run("--from-beginning", "hello")
	up.Interrupt().Exits(0)

	followTutorialByHand(t, p)
	p.KillAll()

	up = p.Start("up --brokers 3").Prints("Ctrl-C", "http://localhost:8081", "http://localhost:8092")
	p.AwaitBrokers(9092, 9093, 9094)
	up.Interrupt().Exits(0)
}

func followTutorialByHand(t *testing.T, p *page.Page) {
	p.Start("zookeeper-server-start")
	brokers := []*page.Job{p.Start("server0"), p.Start("server1"), p.Start("server2")}
	p.AwaitBrokers(9092, 9093, 9094)
	p.Run("--describe", "Leader: 0", "Leader: 1", "Leader: 2")
	producer := p.Start("console-producer")
	first := p.Start("console-consumer")
	consumers := []*page.Job{first, first.Again(), first.Again()}

	group := p.Await("consumer-groups", "kafka_temp_topic")
	kit.Eventually(t, func() error {
		members := map[string]bool{}
		group = group.Again().Until()
		for _, id := range regexp.MustCompile(`console-consumer-\S+`).FindAllString(group.Output(), -1) {
			members[id] = true
		}
		if len(members) != len(consumers) {
			return fmt.Errorf("got %d consumers with a partition, want %d: %v", len(members), len(consumers), group)
		}
		return nil
	})
	// Keep typing until a line arrives. A new group starts at the end of each partition, so it may
	// miss the first lines.
	kit.Until(t, "a consumer prints what is typed", func() bool {
		producer.Type("hello")
		return strings.Contains(consumers[0].Output()+consumers[1].Output()+consumers[2].Output(), "hello")
	})

	p.Run("SIGNAL=KILL", "SIGKILL", "server1.properties")
	brokers[1].Wait()
	brokers[1].Again().Serves()
	p.Await("zookeeper-shell", "/brokers/topics/kafka_temp_topic/partitions/2/state")
}
