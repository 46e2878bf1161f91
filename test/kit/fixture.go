package kit

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit/reference"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Fixture runs the tools and clients of a test against one cluster. The tests of a feature embed it
// in a type that has their own steps.
//
// A line is a command of gregor with its arguments, separated by spaces and without the address of
// the cluster. Each text of want must be in the command's standard output or standard error.
type Fixture struct {
	T       *testing.T
	Brokers []*Server
	Addr    string   // where tools and clients connect
	Login   []string // the options of the tools for the user that they act as
}

// NewFixture returns a fixture that connects to the first of the brokers. It waits until the
// cluster has all of them.
func NewFixture(t *testing.T, brokers ...*Server) Fixture {
	t.Helper()
	f := Fixture{T: t, Brokers: brokers, Addr: brokers[0].Addr}
	f.AwaitWhole()
	return f
}

// Client returns a client that produces each record to the partition in Record.Partition.
func (f *Fixture) Client(options ...kgo.Opt) *kgo.Client {
	return Client(f.T, f.Addr, append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

// Admin returns a new client for administration.
func (f *Fixture) Admin() *kadm.Client { return kadm.NewClient(f.Client()) }

// AwaitWhole waits until all brokers are up, and all replicas are in sync.
func (f *Fixture) AwaitWhole() {
	f.T.Helper()
	AwaitWhole(f.T, f.Admin(), len(f.Brokers))
}

// Try runs a line. It returns an error unless the tool ends with the code and prints all of want.
func (f *Fixture) Try(code int, line string, want ...string) (reference.Result, error) {
	f.T.Helper()
	return TryTool(f.T, "", slices.Concat(strings.Fields(line), []string{"--bootstrap-server", f.Addr}, f.Login), code, want...)
}

// Run runs a line that must succeed, and returns its standard output and standard error.
func (f *Fixture) Run(line string, want ...string) string {
	f.T.Helper()
	result, err := f.Try(0, line, want...)
	Must(f.T, err)
	return result.Stdout + result.Stderr
}

// Stdout is like Run, but returns only the standard output.
func (f *Fixture) Stdout(line string, want ...string) string {
	f.T.Helper()
	result, err := f.Try(0, line, want...)
	Must(f.T, err)
	return result.Stdout
}

// Fails runs a line that must end with the exit code 1.
func (f *Fixture) Fails(line string, want ...string) {
	f.T.Helper()
	_, err := f.Try(1, line, want...)
	Must(f.T, err)
}

// Await repeats a line until it succeeds and prints all of want.
func (f *Fixture) Await(line string, want ...string) {
	f.T.Helper()
	Eventually(f.T, func() error {
		_, err := f.Try(0, line, want...)
		return err
	})
}

// Produce writes each word to partition 0, in a batch of its own. See [NewRecord] for the words.
func (f *Fixture) Produce(topic, words string) {
	f.T.Helper()
	client := f.Client()
	defer client.Close()
	for word := range strings.FieldsSeq(words) {
		Produce(f.T, client, NewRecord(topic, word))
	}
}

// DeleteBelow deletes the records of partition 0 below an offset.
func (f *Fixture) DeleteBelow(topic string, offset int64) {
	f.T.Helper()
	var start kadm.Offsets
	start.Add(kadm.Offset{Topic: topic, At: offset})
	Must(f.T, MustGet(f.Admin().DeleteRecords(Context(f.T), start)).Error())
}

// TryTool runs the tool args[0] with the other arguments. It returns an error unless the tool ends
// with the code, and prints each text of want on its standard output or standard error.
func TryTool(t testing.TB, stdin string, args []string, code int, want ...string) (reference.Result, error) {
	t.Helper()
	result := Tool(Context(t), t, stdin, args[0], args[1:]...)
	output := result.Stdout + result.Stderr
	if result.Code != code || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(output, text) }) {
		return result, fmt.Errorf("gregor %s ends with %d, want %d and %q:\n%s", strings.Join(args, " "), result.Code, code, want, output)
	}
	return result, nil
}
