package tutorial

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/cli/screen"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	topicPartitions = 3
	// outcomeTimeout is how long a step waits for an expected outcome. Outcomes normally take a few
	// seconds; the rest allows for a busy machine.
	outcomeTimeout = 30 * time.Second

	topicName      = "kafka_temp_topic"
	firstTopicName = "kinaction_helloworld"
	groupName      = "kafka_temp_group"
)

// tutorial is one run of the tutorial.
type tutorial struct {
	stage     *stage
	say       *narrator
	short     bool
	terminals []*terminal // the running terminals, oldest first
	client    *kgo.Client // used to verify the effects of the commands

	coordinator *terminal
	brokers     [brokerCount]*terminal
	producer    *terminal
	consumers   []*terminal
	sent        []string // every message of kafka_temp_topic so far
}

// finding is the error for an unexpected outcome of a step.
type finding struct {
	wrong string
	look  []*terminal // the terminals whose output may explain the failure
}

func (f *finding) Error() string { return f.wrong }

// stepResult is one step's line in the final summary.
type stepResult struct {
	Number  string  `json:"step"`
	Title   string  `json:"title"`
	OK      bool    `json:"ok"`
	Seconds float64 `json:"seconds"`
	Skipped string  `json:"skipped,omitempty"`
	Error   string  `json:"error,omitempty"`
}

// result is the final summary, in the format of --output json.
type result struct {
	OK        bool         `json:"ok"`
	Seconds   float64      `json:"seconds"`
	ZooKeeper string       `json:"zookeeper"`
	Directory string       `json:"directory,omitempty"` // set only if the directory is kept
	Steps     []stepResult `json:"steps"`
}

func play(ctx context.Context, command tool.IO, scripts []string, at place, short, keep, json bool) error {
	began := time.Now()
	out := tool.AsIs(command.Out) // The tutorial has colours, and prints only its own records.
	if json {
		out = io.Discard
	}
	colour := tool.IsTerminal(out) && os.Getenv("NO_COLOR") == ""
	t := &tutorial{short: short, say: &narrator{screen: &screen.Screen{Out: out}, colour: colour}}
	var err error
	if t.stage, err = setStage(at, scripts); err != nil {
		return err
	}
	t.client, err = kgo.NewClient(kgo.SeedBrokers(t.stage.brokers()...), kgo.ClientID("gregor-tutorial"), kgo.DialTimeout(time.Second),
		kgo.RetryTimeout(3*time.Second), kgo.MetadataMinAge(20*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration {
			return 50 * time.Millisecond
		}))
	if err != nil {
		t.stage.remove()
		return err
	}
	t.introduce()
	steps, failure := t.play(ctx)
	ended := time.Since(began)
	t.client.Close()
	t.endAll(outcomeTimeout)
	if !t.stage.ours {
		t.sweep()
	}
	result := result{OK: failure == nil, Seconds: seconds(ended), ZooKeeper: t.stage.zookeeper, Steps: steps}
	if keep || failure != nil && ctx.Err() == nil {
		result.Directory = t.stage.dir
	}
	t.verdict(result, failure, ctx.Err() != nil)
	if result.Directory == "" {
		t.stage.remove()
	}
	if json {
		if err := tool.PrintJSON(command.Out, result); err != nil {
			return err
		}
	}
	switch {
	case ctx.Err() != nil:
		return tool.Exit(tool.Interrupted)
	case failure != nil:
		return tool.Exit(1)
	}
	return nil
}

// introduce prints what the tutorial does, and which ports and directories differ from the shipped
// configuration files.
func (t *tutorial) introduce() {
	t.say.title("The tutorial: a coordinator, three brokers, a topic of three partitions, a producer, and a consumer group of three")
	t.say.text("Everything below is typed in %s, with the scripts of bin/ and the files of config/.", t.stage.dir)
	t.say.text("Ports and directories alone differ from what is shipped, so that nothing else on this machine is in the way:")
	for _, m := range t.stage.moved {
		t.say.text("  %-22s %s", m.file, m.was+"  ->  "+strings.TrimPrefix(m.is, strings.SplitN(m.was, "=", 2)[0]+"="))
	}
}

// play runs the steps in order, and stops at the first failure.
func (t *tutorial) play(ctx context.Context) (results []stepResult, failure error) {
	for _, step := range t.steps() {
		r := stepResult{Number: step.number, Title: step.title, Skipped: step.skip}
		if failure != nil {
			r.Skipped = "a step before it failed"
		}
		if r.Skipped != "" {
			results = append(results, r)
			continue
		}
		t.say.title(fmt.Sprintf("%s  %s", step.number, step.title))
		began := time.Now()
		if err := step.play(ctx); err != nil {
			failure, r.Error = fmt.Errorf("step %s: %w", step.number, err), err.Error()
		}
		r.OK, r.Seconds = failure == nil, seconds(time.Since(began))
		results = append(results, r)
	}
	return results, failure
}

func seconds(d time.Duration) float64 { return float64(d.Milliseconds()) / 1000 }

// verdict prints a line for each step, and what to look at if one failed.
func (t *tutorial) verdict(r result, failure error, interrupted bool) {
	t.say.title("Verdict")
	for _, s := range r.Steps {
		switch {
		case s.Skipped != "":
			t.say.text("%s", t.say.paint(ansiDim, fmt.Sprintf("  %-3s not played: %s", s.Number, s.Skipped)))
		case s.OK:
			t.say.text("  %-3s %s %6.2f s  %s", s.Number, t.say.paint(ansiGreen, "ok    "), s.Seconds, s.Title)
		default:
			t.say.text("  %-3s %s %6.2f s  %s", s.Number, t.say.paint(ansiRed, "FAILED"), s.Seconds, s.Title)
		}
	}
	switch {
	case interrupted:
		t.say.text("Interrupted after %.1f s; every process is ended.", r.Seconds)
	case failure != nil:
		t.say.text("%s", t.say.paint(ansiRed, fmt.Sprintf("Not as the tutorial says, after %.1f s: %v.", r.Seconds, failure)))
		t.lookAt(failure)
	default:
		t.say.text("%s", t.say.paint(ansiGreen, fmt.Sprintf("Every outcome is as the tutorial says, in %.1f s.", r.Seconds)))
	}
	if r.Directory != "" {
		t.say.text("Files, logs and data are in %s; to start it again by hand: cd %[1]s, then the commands above.", r.Directory)
	}
}

// lookAt prints the last output lines of the commands involved in a failure, and the paths of their
// log files.
func (t *tutorial) lookAt(failure error) {
	var f *finding
	var logs []string
	if errors.As(failure, &f) {
		for _, n := range f.look {
			logs = append(logs, n.log)
			t.say.text("The last lines of %s (%s):", n.name, n.command)
			lines := n.printed(0)
			for _, line := range lines[max(0, len(lines)-12):] {
				t.say.output(n.name, line)
			}
		}
	}
	if len(logs) == 0 {
		logs = []string{"logs"}
	}
	for i, l := range logs {
		logs[i] = filepath.Join(t.stage.dir, l)
	}
	t.say.text("Look at: %s", strings.Join(logs, ", "))
}

// sweep deletes the znodes of the tutorial's cluster from a ZooKeeper server that the user
// provided.
func (t *tutorial) sweep() {
	server, node, _ := strings.Cut(t.stage.zookeeper, "/")
	if o, err := t.ask(context.Background(), "zookeeper-shell.sh", server, "deleteall", "/"+node); err != nil || o.code != 0 {
		t.say.text("The node /%s of ZooKeeper at %s could not be removed: %s %s",
			node, server, tool.ScriptPath("zookeeper-shell.sh"), words.Command(server, "deleteall", "/"+node))
	}
}
