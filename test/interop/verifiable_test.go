package interop

import (
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/reference"
)

// apacheTool runs one of Apache Kafka's tools in a separate JVM. That is necessary for tools that
// read standard input, or that print output when the JVM exits.
func apacheTool(t *testing.T, k *reference.Kafka, stdin, name string, args ...string) reference.Result {
	t.Helper()
	cmd, err := k.Tool(kit.Context(t), name, args...)
	if err != nil {
		t.Fatal(err)
	}
	var stdout, stderr strings.Builder
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	err = cmd.Run()
	if _, exited := err.(*exec.ExitError); err != nil && !exited {
		t.Fatal(err)
	}
	return reference.Result{Code: cmd.ProcessState.ExitCode(), Stdout: stdout.String(), Stderr: stderr.String()}
}

func TestVerifiableToolsPrintKafkasEvents(t *testing.T) {
	t.Parallel()
	s := kit.Start(t, kit.Options{Extra: []string{"offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0"}})
	p := &pair{kafka: kafka(t), server: s}
	for _, name := range []string{"ours", "them"} {
		kit.CreateTopic(t, s.Addr, name, 1)
	}
	kit.CreateTopic(t, s.Addr, "compacted", 1, "cleanup.policy", "compact")
	lines := []string{
		"verifiable-producer --topic NAME --max-messages 3 --repeating-keys 2 --value-prefix 7",
		"verifiable-consumer --topic NAME --group-id NAME --max-messages 3 --verbose",
		"verifiable-consumer --topic NAME --group-id NAME-auto --max-messages 3 --enable-autocommit --group-instance-id a",
		"verifiable-consumer --topic NAME --group-id NAME-new --max-messages 3 --group-protocol consumer",
		"verifiable-consumer --topic NAME",
		"verifiable-producer --topic NAME --max-messages 2 --acks 0 --throughput 10 --producer.config /dev/null",
		"verifiable-producer --topic compacted --max-messages 1",
		"verifiable-producer --topic NAME --acks 2",
	}
	for _, line := range lines[:kit.Size(2, len(lines))] {
		ours := p.ours(t, "ours", "", words(line))
		name, args := p.args("them", words(line))
		theirs := apacheTool(t, p.kafka, "", name, args...)
		st := step{args: words(line), onlyOursFails: strings.Contains(line, "compacted")}
		p.diff(t, st, comparableEvents(t, ours), comparableEvents(t, theirs))
	}
}

// comparableEvents normalizes the JSON lines that a tool has printed. It sorts their keys, and
// blanks the values that vary between runs or clients, such as timestamps.
func comparableEvents(t *testing.T, r reference.Result) reference.Result {
	var out strings.Builder
	for line := range strings.Lines(r.Stdout) {
		var event map[string]any
		if json.Unmarshal([]byte(line), &event) != nil {
			out.WriteString(line)
			continue
		}
		for _, key := range []string{"timestamp", "avg_throughput", "message"} {
			if event[key] != nil {
				event[key] = ""
			}
		}
		if err := json.NewEncoder(&out).Encode(event); err != nil {
			t.Fatal(err)
		}
	}
	r.Stdout = out.String()
	return r
}
