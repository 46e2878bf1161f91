package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/backup/archive"
	"gregor/internal/base/userfile"
	"gregor/internal/cli/client"
	"gregor/internal/cli/screen"
	"gregor/internal/cli/tiered"
	"gregor/internal/cli/tool"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/setup"
)

const maxKeyBytes = 1 << 20

// Command returns the command `gregor backup`.
func Command() tool.Command {
	return tool.Family("backup", "Back up a running cluster, and restore it", func() []tool.Command {
		return []tool.Command{
			{Name: "backup create", Summary: "Add a generation to a backup", Build: buildCreate},
			{Name: "backup list", Summary: "List the generations of a backup", Build: buildList},
			{Name: "backup verify", Summary: "Download a backup, and check all its objects", Build: buildVerify},
			{Name: "backup restore", Summary: "Fill an empty cluster, or bring single topics back", Build: buildRestore},
			{Name: "backup prune", Summary: "Delete old generations", Build: buildPrune},
		}
	})
}

// options are the options that all subcommands share.
type options struct {
	flags            *tool.Flags
	url, key, config *tool.Flag
}

func newOptions(f *tool.Flags, urlName string) *options {
	o := &options{flags: f}
	o.url = f.String(urlName, "url", "The backup: file:///DIRECTORY, or s3://BUCKET/PREFIX, with ?endpoint=https://HOST if the store is "+
		"not Amazon's. The credentials come from the environment.").Required()
	o.key = f.String("key", "file", "The RSA private key of an encrypted backup, in PEM format. May be given several times; "+
		"new objects are encrypted with the first.").Repeatable()
	o.config = f.String("config", "file", "A broker's properties file, from which the command takes the credentials of the store and "+
		"the key pairs (rsm.config.*).")
	f.Output()
	f.TakesWords()
	return o
}

// session is one invocation of a subcommand.
type session struct {
	streams tool.IO
	storage setup.Storage
	archive *archive.Archive
	// text is the standard output, unless that is reserved for JSON.
	text io.Writer
}

// run opens the archive, and calls do.
func (o *options) run(ctx context.Context, streams tool.IO, do func(*session) error) error {
	if len(o.flags.Rest) > 0 {
		return tool.Usagef("%q belongs to no option, so nothing was done. Put expressions in quotes", tool.HideSecret(o.flags.Rest[0]))
	}
	storage, err := o.openStore()
	if err != nil {
		return err
	}
	defer storage.Store.Close()
	s := &session{streams: streams, storage: storage, text: streams.Out}
	if streams.JSONOnly {
		s.text = streams.Err
	}
	if s.archive, err = archive.New(storage); err != nil {
		return err
	}
	err = do(s)
	if err != nil && ctx.Err() != nil {
		return tiered.ErrInterrupted
	}
	if _, isOfNetwork := errors.AsType[net.Error](err); isOfNetwork && strings.Contains(err.Error(), storage.Store.String()) {
		// The usual advice for such an error is about brokers.
		return fmt.Errorf("%v. Check that the store runs, and that its address is right", err)
	}
	if errors.Is(err, archive.ErrNoKey) && len(storage.Layout.Keys) > 0 {
		return fmt.Errorf("%w. The given key is another one", err)
	}
	if errors.Is(err, archive.ErrNoKey) || errors.Is(err, layout.ErrNoKey) {
		return fmt.Errorf("%w. Give the key with --key, or the properties of a broker that has it with --config", err)
	}
	return err
}

func (o *options) openStore() (storage setup.Storage, err error) {
	if o.url.Value() == "" {
		return storage, tool.Usagef("Option %s is empty, so nothing was done", o.url.Name())
	}
	var props map[string]string
	if o.config.Seen() {
		if props, err = tool.LoadProperties(o.config.Value()); err != nil {
			return storage, err
		}
	}
	pairs := map[string]layout.KeyPair{}
	for _, path := range o.key.Values() {
		text, err := userfile.Read(path, maxKeyBytes)
		if err == nil {
			pairs[path], err = layout.LoadPrivateKey(text)
		}
		if err != nil {
			return storage, fmt.Errorf("cannot use the key %q: %w", path, err)
		}
	}
	if storage, err = setup.FromPropertiesAt(props, o.url.Value()); err != nil {
		return storage, err
	}
	for path, pair := range pairs {
		storage.Layout.Keys[path] = pair
		storage.Layout.Encrypt = true
		storage.Layout.KeyID = o.key.Values()[0]
	}
	return storage, nil
}

// newTopics declares --topics and --exclude.
func newTopics(f *tool.Flags, help string) *tool.Flag {
	return f.Topics(help + " The schemas always come along.")
}

// expressionOf returns the text of the selection, or "" for all topics.
func expressionOf(topics *tool.Flag) (string, error) {
	selected, err := topics.Selection()
	return selected.String(), err
}

// timeOf returns the value of --at, or the zero time.
func timeOf(at *tool.Flag) (time.Time, error) {
	if !at.Seen() || at.Value() == "latest" {
		return time.Time{}, nil
	}
	return at.Time(time.Now())
}

// connected calls do with a client of the cluster.
func (s *session) connected(ctx context.Context, connection *client.Connection, do func(admin.Client) error) error {
	kafka, hangUp, err := connection.DialForLong(ctx, s.streams)
	if err != nil {
		return err
	}
	defer hangUp()
	return do(connect.Through(kafka))
}

// orTiered passes on the error for a store without generations, unless tiered storage uses that
// store. Then it calls do instead.
func (s *session) orTiered(ctx context.Context, err error, do func(*tiered.Store) error) error {
	if !errors.Is(err, archive.ErrNoGenerations) {
		return err
	}
	store, readErr := tiered.OpenStore(ctx, s.storage, s.streams)
	if store == nil {
		return errors.Join(err, readErr)
	}
	s.say("This is the store of tiered storage. Its generations have only the records that were offloaded.")
	return do(store)
}

// showProgress shows a count of bytes until the returned function is called. total may be negative.
func (s *session) showProgress(step string, done func() int64, total int64) (end func()) {
	progress := screen.NewProgress(s.streams.Err)
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		ticker := time.NewTicker(time.Second)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				progress.Progress(step, done(), total)
			case <-stop:
				return
			}
		}
	}()
	return func() {
		close(stop)
		<-stopped
		progress.End()
	}
}

func (s *session) say(format string, args ...any) { fmt.Fprintf(s.text, format+"\n", args...) }

// sayAll prints sentences that may have text from the cluster or the store.
func (s *session) sayAll(prefix string, sentences []string) {
	for _, sentence := range sentences {
		s.say("%s%s", prefix, tool.Cell(sentence))
	}
}

func (s *session) printJSON(value any) error {
	if !s.streams.JSONOnly {
		return nil
	}
	return tool.PrintJSON(s.streams.Out, value)
}
