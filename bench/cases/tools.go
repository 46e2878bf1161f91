package cases

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"gregor/bench/harness"
	"gregor/bench/load"
)

// ScriptMs names the measurement of a tool's run time when it is started through its shell script.
const ScriptMs = "by its script ms"

// Tools returns the cases that measure command-line tools.
func Tools() []harness.Case {
	return []harness.Case{
		{Name: "list", Title: "kafka-topics --list of 100 topics, each project's own on its own server", NoTopic: true, Measure: list,
			Main: harness.Millis, Show: []string{ScriptMs}},
		applyCase(),
	}
}

// listed is the number of runs of each tool. The median time is reported.
const listed = 7

func list(ctx context.Context, t *harness.Target) (harness.Figures, error) {
	tools, ok := t.Instance.(harness.Toolbox)
	if !ok {
		return nil, harness.ErrNotThisOne
	}
	if err := listedTopics(ctx, t.Addrs()[0]); err != nil {
		return nil, err
	}
	f := harness.Figures{}
	for name, make := range map[string]func(context.Context, string, ...string) (*exec.Cmd, error){
		harness.Millis: tools.Tool, ScriptMs: tools.Script,
	} {
		var times []time.Duration
		// The first run is a warm-up. It also lets the wrapper script rebuild an outdated binary.
		for i := range listed + 1 {
			cmd, err := make(ctx, "topics", "--list", "--bootstrap-server", t.Addrs()[0])
			if errors.Is(err, harness.ErrNotThisOne) {
				break
			}
			if err != nil {
				return nil, err
			}
			began := time.Now()
			out, err := cmd.Output()
			took := time.Since(began)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", cmd, err)
			}
			if lines := strings.Count(string(out), "list-"); lines != 100 {
				return nil, fmt.Errorf("%s lists %d topics of 100:\n%s", cmd, lines, out)
			}
			if i > 0 {
				times = append(times, took)
			}
		}
		slices.Sort(times)
		if times != nil {
			f[name] = harness.Ms(times[len(times)/2])
		}
	}
	return f, nil
}

// listedTopics creates the 100 topics that the benchmark lists, unless they already exist.
func listedTopics(ctx context.Context, addr string) error {
	topics := load.Topics{Name: "list", Count: 100, Partitions: 1, Replicas: 1}
	now, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	if _, err := topics.Leaders(now, addr); err == nil {
		return nil
	}
	if err := topics.Create(ctx, addr); err != nil {
		return err
	}
	_, err := topics.Leaders(ctx, addr)
	return err
}
