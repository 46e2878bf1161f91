package tiered

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/setup"
)

// Command returns the command `gregor tiered`.
func Command() tool.Command {
	return tool.Family("tiered", "Check the remote store of tiered storage, or restore topics from it", commands)
}

func commands() []tool.Command {
	return []tool.Command{
		{Name: "tiered check", Summary: "List missing and orphaned objects", Build: buildCheck, NeedsOnlyCluster: true},
		{Name: "tiered restore", Summary: "Recreate the topics of the store in a new cluster", Build: buildRestore},
		{
			Name: "tiered generations", Summary: "List the times to which a restore can go back",
			Build: buildGenerations, NeedsOnlyCluster: true,
		},
		{Name: "tiered claim", Summary: "Make a cluster the owner of its prefix, and restore nothing", Build: buildClaim},
	}
}

// options contains the options that all subcommands share.
type options struct {
	flags      *tool.Flags
	connection *client.Connection
	config     *tool.Flag
	url        *tool.Flag
	execute    *tool.Flag
}

func newOptions(f *tool.Flags, executeHelp string) *options {
	o := newReadingOptions(f)
	o.execute = f.Switch("execute", executeHelp)
	return o
}

func newReadingOptions(f *tool.Flags) *options {
	o := &options{flags: f, connection: client.NewConnection(f)}
	o.connection.Bootstrap.Required()
	o.config = f.String("config", "file",
		"A broker's properties file, from which the command takes the address of the remote store, its credentials and "+
			"its encryption keys. Without this option and --url, the command asks the brokers where the store is, and takes "+
			"the credentials from the environment.")
	o.url = f.String("url", "url", "The store, as in "+config.StoreURLKey+".")
	f.Output()
	f.TakesWords()
	return o
}

// ErrInterrupted ends a command that can be continued.
//
//nolint:staticcheck // a sentence for the user
var ErrInterrupted = &tool.ExitError{
	Code: tool.Interrupted, Err: errors.New("Interrupted. The same command goes on where this one has stopped."),
}

// session holds the connection and the output of one invocation of a subcommand.
type session struct {
	cluster admin.Client
	bucket  *layout.Bucket
	text    io.Writer
	json    io.Writer // nil without --output json
}

func newSession(streams tool.IO) *session {
	if streams.JSONOnly {
		return &session{text: streams.Err, json: streams.Out}
	}
	return &session{text: streams.Out}
}

// run connects to the cluster and to the store, and calls do.
func (o *options) run(ctx context.Context, streams tool.IO, do func(*session) error) error {
	// Reject stray arguments, which other tools ignore. Otherwise "--topic a b" would silently
	// apply only to topic a.
	if len(o.flags.Rest) > 0 {
		return tool.Usagef("%q belongs to no option, so nothing was done. Put each value after its option",
			tool.HideSecret(o.flags.Rest[0]))
	}
	s := newSession(streams)
	kafka, hangUp, err := o.connection.DialForLong(ctx, streams)
	if err != nil {
		return err
	}
	defer hangUp()
	s.cluster = connect.Through(kafka)
	storage, err := o.openStore(ctx, s.cluster)
	if err != nil {
		return err
	}
	defer storage.Store.Close()
	s.bucket = layout.New(storage.Store, storage.Layout)
	err = do(s)
	if err != nil && ctx.Err() != nil {
		return ErrInterrupted
	}
	if errors.Is(err, layout.ErrNoKey) {
		return fmt.Errorf("%w. Give the properties of a broker that has it with --config", err)
	}
	return err
}

func (o *options) openStore(ctx context.Context, cluster admin.Client) (setup.Storage, error) {
	if !o.config.Seen() && !o.url.Seen() {
		return storeOfBrokers(ctx, cluster)
	}
	props := map[string]string{}
	if o.config.Seen() {
		var err error
		props, err = tool.LoadProperties(o.config.Value())
		if err != nil {
			return setup.Storage{}, err
		}
	}
	if o.url.Seen() {
		props[config.StoreURLKey] = o.url.Value()
	}
	return setup.FromProperties(props)
}

// storeOfBrokers opens the object store with the settings that the brokers report.
func storeOfBrokers(ctx context.Context, cluster admin.Client) (setup.Storage, error) {
	const advice = "Give the properties of a broker with --config"
	props, hidden, err := cluster.BrokerSettings(ctx)
	if err != nil {
		return setup.Storage{}, err
	}
	maps.DeleteFunc(props, func(key, _ string) bool { return !namesStore(key) })
	if len(props) == 0 {
		return setup.Storage{}, errors.New("the brokers name no store: they have no tiered storage, or hide its settings. " +
			advice + ", or the store with --url")
	}
	// Brokers do not reveal their secret key. If they use one, require a key in the environment;
	// otherwise the S3 client would fall back to unrelated credentials on this machine.
	hasKey := slices.ContainsFunc(hidden, func(key string) bool { return strings.HasSuffix(key, ".secret.access.key") })
	hasOwnKey := os.Getenv("AWS_SECRET_ACCESS_KEY") != ""
	if hasKey && !hasOwnKey {
		return setup.Storage{}, errors.New("the brokers do not show their key for the store. " +
			advice + ", or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	// If the environment has an AWS access key, use it instead of the brokers' credential settings.
	// These may name a file or a role that is not available on this machine.
	if hasOwnKey {
		delete(props, "rsm.config.storage.aws.access.key.id")
		delete(props, "rsm.config.storage.aws.credentials.file")
		delete(props, "rsm.config.storage.aws.credentials.provider.class")
	}
	storage, err := setup.FromProperties(props)
	if err != nil {
		return setup.Storage{}, fmt.Errorf("the store that the brokers name cannot be used from here: %w. %s", err, advice)
	}
	return storage, nil
}

// namesStore reports whether a setting is needed to locate or reach the object store. The other
// tiered storage settings control how segments are written, or refer to key files that the brokers
// do not reveal.
func namesStore(key string) bool {
	return key == config.StoreURLKey || key == "rsm.config.key.prefix" || strings.HasPrefix(key, "rsm.config.storage.")
}

func (s *session) say(format string, args ...any) { fmt.Fprintf(s.text, format+"\n", args...) }

func (s *session) sayLine(line string) { s.say("%s", line) }

// sayAll prints the lines after a blank line. It prints nothing if there are no lines.
func (s *session) sayAll(lines []string) {
	if len(lines) > 0 {
		s.say("\n%s", strings.Join(lines, "\n"))
	}
}

func (s *session) printJSON(v any) error {
	if s.json == nil {
		return nil
	}
	return tool.PrintJSON(s.json, v)
}

// place formats an object store and a key prefix for a message.
func place(store, prefix string) string {
	if prefix == "" {
		return store
	}
	return fmt.Sprintf("%s, prefix %s", store, prefix)
}
