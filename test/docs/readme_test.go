package docs

import (
	"strings"
	"testing"

	"gregor/test/docs/page"
	"gregor/test/kit"
)

// TestReadme runs the README's commands in the order in which a new user would. TestTutorialPage
// checks the steps of the tutorial in detail.
func TestReadme(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "README.md")
	// Except in `make soak`, skip the slow steps of the tutorial. test/e2e covers them.
	if !kit.Soak() {
		p.Replace("gregor tutorial", "gregor tutorial --short")
	}
	p.Run("gregor tutorial")
	up := p.Start("gregor up").Prints("localhost:9092", "http://localhost:8092", "Ctrl-C")
	p.Run("gregor consume")
	up.Interrupt().Exits(0)

	p.Start("zookeeper-server-start")
	for _, file := range []string{"server0", "server1", "server2"} {
		p.Start(file)
	}
	p.AwaitBrokers(9092, 9093, 9094)
	p.Run("--describe", "Leader: 0", "Leader: 1", "Leader: 2")
	producer := p.Start("console-producer")
	consumer := p.Start("console-consumer")
	p.Await("consumer-groups", "console-consumer-")
	// Keep typing until a line arrives. A new group starts at the end of each partition, so it may
	// miss the first lines.
	kit.Until(t, "the consumer prints what is typed", func() bool {
		producer.Type("hello")
		return strings.Contains(consumer.Output(), "hello")
	})
}
