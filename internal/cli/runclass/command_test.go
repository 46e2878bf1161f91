package runclass

import (
	"cmp"
	"strings"
	"testing"

	"gregor/internal/cli/tooltest"
)

func TestRewriteGivesTheCommandOfTheClass(t *testing.T) {
	for line, want := range map[string]string{ // "" means unchanged
		"/opt/bin/kafka-run-class.sh kafka.admin.TopicCommand --list":                 "gregor topics --list",
		"kafka-run-class -loggc -Xmx1g -name n kafka.tools.StreamsResetter --dry-run": "gregor streams-application-reset --dry-run",
		"gregor run-class -name n -daemon kafka.Kafka a.properties":                   "gregor server-start -daemon -name n a.properties",
		"gregor run-class kafka.tools.GetOffsetShell --offsets 1 --topic offsets":     "gregor get-offsets --topic offsets",
		"gregor run-class kafka.tools.GetOffsetShell --max-wait-ms=5 --time -1":       "gregor get-offsets --time -1",
		"gregor run-class kafka.admin.ConsumerGroupCommand --new-consumer --offsets":  "gregor consumer-groups --offsets",
		"gregor run-class -daemon kafka.admin.TopicCommand":                           "",
		"gregor run-class com.example.Main":                                           "",
		"grep run-class kafka.Kafka":                                                  "",
		"gregor":                                                                      "",
		"":                                                                            "",
	} {
		want = cmp.Or(want, line)
		if got := strings.Join(Rewrite(strings.Fields(line)), " "); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

func TestRefusalsSayWhatToDo(t *testing.T) {
	for line, want := range map[string]string{
		"":                                "USAGE: ",
		"-name":                           "requires an argument",
		"--list kafka.admin.TopicCommand": "come after its class",
		"-Dpassword=secret kafka.Kafka":   "-Dpassword is not read from the command line",
		"kafka.tools.JmxTool":             "/metrics",
		"org.apache.kafka.connect.cli.ConnectStandalone": "bootstrap.servers",
		"kafka.tools.TopicCommand":                       "Did you mean org.apache.kafka.tools.TopicCommand?",
		"-daemon com.example.Main":                       "Could not find or load main class com.example.Main\n",
	} {
		code, _, got := tooltest.Run(t, Command(), "", strings.Fields(line)...)
		if code != 1 || !strings.Contains(got, want) {
			t.Errorf("%s: got exit code %d and %q, want 1 and %q", line, code, got, want)
		}
	}
}
