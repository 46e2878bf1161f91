package image

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/docker"
)

const (
	started = "Transitioning from RECOVERY to RUNNING"
	stopped = `\[node\] stopped`
	local   = "localhost:9092"
)

// begin returns an engine of the test's own, which has the image "gregor". A start takes seconds,
// so related cases share one engine as subtests.
func begin(t *testing.T) *docker.Engine {
	t.Helper()
	if os.Getenv("GREGOR_PACKAGES") == "" {
		t.Skip("run make packages")
	}
	t.Parallel()
	e := docker.Start(t)
	e.Load(t, docker.Image(t), "gregor")
	return e
}

// produce creates the topic "t" if necessary, and writes one record. Here and in consume, more
// options may follow the broker's address.
func produce(c *docker.Container, broker, record string) {
	c.Sh(fmt.Sprintf(`kafka-topics.sh --create --if-not-exists --topic t --bootstrap-server %s
		echo %s | kafka-console-producer.sh --topic t --bootstrap-server %[1]s`, broker, record))
}

// consume checks that the topic "t" starts with these records.
func consume(c *docker.Container, broker string, records ...string) {
	const command = "kafka-console-consumer.sh --topic t --partition 0 --offset earliest --timeout-ms 60000"
	c.Sh(fmt.Sprintf("%s --max-messages %d --bootstrap-server %s", command, len(records), broker),
		"(?m)^"+strings.Join(records, "\n")+"\n")
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	kit.Must(t, err)
	return string(text)
}

// example returns the first indented block of a page in docs/ that contains a text.
func example(t *testing.T, page, part string) string {
	t.Helper()
	var block string
	for line := range strings.Lines(read(t, filepath.Join(kit.Root(), "docs", page)) + "end\n") {
		code, indented := strings.CutPrefix(line, "    ")
		switch {
		case indented || line == "\n":
			block += code
		case strings.Contains(block, part):
			return strings.TrimSpace(block) + "\n"
		default:
			block = ""
		}
	}
	t.Fatalf("no example in %s contains %q", page, part)
	return ""
}
