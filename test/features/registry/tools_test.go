package registry

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"gregor/test/kit"

	"github.com/rogpeppe/go-internal/testscript"
)

// TestTools runs the test scripts in testdata/tools, each with its own broker and schema registry.
// In a script, $NOWHERE is a URL on which nothing listens. These commands are available:
//   - "schemas COMMAND OPTION..." runs gregor schemas.
//   - "produce TOOL TOPIC ARG..." runs kafka-TOOL-producer. An ARG that is not an option is passed
//     as a property.
//   - "consume TOOL TOPIC COUNT ARG..." runs kafka-TOOL-consumer from the beginning of the topic.
//   - "put PATH BODY" sends a PUT request to the registry.
//   - "windows FILE" writes the copies utf8-FILE and utf16-FILE, with CRLF and a byte-order mark.
func TestTools(t *testing.T) {
	t.Parallel()
	stories, err := filepath.Glob("testdata/tools/*.txtar")
	if err != nil || len(stories) == 0 {
		t.Fatalf("there are no stories: %v", err)
	}
	for _, story := range stories {
		url := fmt.Sprintf("http://127.0.0.1:%d", kit.FreePort(t))
		broker := kit.Start(t, kit.Options{
			Ours: true, Extra: []string{"schema.registry.listener=" + url, "num.partitions=1", "group.initial.rebalance.delay.ms=0"},
		})
		vars := []string{
			"GREGOR=" + kit.Binary(t), "B=--bootstrap-server=" + broker.Addr,
			"URL=" + url, fmt.Sprintf("NOWHERE=http://127.0.0.1:%d", kit.FreePort(t)),
			"KAFKA=org.apache.kafka.common.serialization", "CONFLUENT=io.confluent.kafka",
		}
		testscript.Run(t, testscript.Params{
			Files: []string{story},
			Setup: func(env *testscript.Env) error {
				env.Vars = append(env.Vars, vars...)
				return nil
			},
			Cmds: map[string]func(*testscript.TestScript, bool, []string){
				"schemas": storySchemas, "produce": storyProduce, "consume": storyConsume, "put": storyPut, "windows": storyWindows,
			},
		})
	}
}

func storySchemas(ts *testscript.TestScript, mustFail bool, args []string) {
	storyRun(ts, mustFail, slices.Concat([]string{"schemas"}, args, []string{"--url", ts.Getenv("URL")}))
}

func storyProduce(ts *testscript.TestScript, mustFail bool, args []string) {
	storyRun(ts, mustFail, consoleToolLine(ts, args[0]+"-producer", args[1], args[2:]))
}

func storyConsume(ts *testscript.TestScript, mustFail bool, args []string) {
	line := consoleToolLine(ts, args[0]+"-consumer", args[1], args[3:])
	line = append(line, "--max-messages", args[2], "--timeout-ms", fmt.Sprint(kit.Patience.Milliseconds()))
	if args[0] != "console-share" {
		line = append(line, "--partition=0", "--from-beginning")
	}
	storyRun(ts, mustFail, line)
}

func consoleToolLine(ts *testscript.TestScript, tool, topic string, words []string) []string {
	line := []string{"kafka-" + tool, ts.Getenv("B"), "--topic", topic, "--property", "schema.registry.url=" + ts.Getenv("URL")}
	for _, word := range words {
		if !strings.HasPrefix(word, "--") {
			line = append(line, "--property")
		}
		line = append(line, word)
	}
	return line
}

// storyRun runs a gregor command for a test script, and writes its exit status to the file "exit".
func storyRun(ts *testscript.TestScript, mustFail bool, args []string) {
	err := ts.Exec(ts.Getenv("GREGOR"), args...)
	if (err != nil) != mustFail {
		ts.Fatalf("got the error %v, want one: %v", err, mustFail)
	}
	ts.Check(os.WriteFile(ts.MkAbs("exit"), fmt.Append(nil, err), 0o600))
}

func storyPut(ts *testscript.TestScript, _ bool, args []string) {
	req, err := http.NewRequest(http.MethodPut, ts.Getenv("URL")+args[0], strings.NewReader(args[1]))
	ts.Check(err)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	ts.Check(err)
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		ts.Fatalf("got %s, want 200", resp.Status)
	}
}

func storyWindows(ts *testscript.TestScript, _ bool, args []string) {
	text := "\ufeff" + strings.ReplaceAll(ts.ReadFile(args[0]), "\n", "\r\n")
	wide, err := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(text)))
	ts.Check(err)
	ts.Check(os.WriteFile(ts.MkAbs("utf8-"+args[0]), []byte(text), 0o600))
	ts.Check(os.WriteFile(ts.MkAbs("utf16-"+args[0]), wide, 0o600))
}
