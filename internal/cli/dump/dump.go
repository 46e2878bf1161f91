package dump

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"time"

	"gregor/internal/admin/records/dump"
	"gregor/internal/admin/records/scan"
	"gregor/internal/base/vfs"
	"gregor/internal/base/when"
	"gregor/internal/base/words"
	"gregor/internal/cli/client"
	"gregor/internal/cli/screen"
	"gregor/internal/cli/tool"
)

// Command returns the command `gregor dump`.
func Command() tool.Command { return commandOn(vfs.OS{}) }

func commandOn(disk vfs.FS) tool.Command {
	return tool.Command{Name: "dump", Summary: "Save a topic to a file", Build: func(f *tool.Flags) tool.Action {
		f.About = "Saves the committed records of a topic to a file, with the topic's settings and schemas. gregor load reads the file."
		f.Examples = []string{"gregor dump orders --file orders.dump", "gregor dump orders --file today.dump --from 24h"}
		c := dumpCommand{
			options: newOptions(f, "dump", "The file to write. Only its owner may read it.",
				"Save no schemas, and do not ask the registry."),
			disk:      disk,
			from:      f.String("from", "time", "Only records of this time or later: "+when.Forms+"."),
			to:        f.String("to", "time", "Only records before this time."),
			overwrite: f.Switch("overwrite", "Replace the file if it exists, once the new dump is complete."),
		}
		return c.run
	}}
}

type dumpCommand struct {
	options
	disk                vfs.FS
	from, to, overwrite *tool.Flag
}

func (c dumpCommand) run(ctx context.Context, streams tool.IO) error {
	from, to, err := tool.Period(c.from, c.to, time.Now())
	if err != nil {
		return err
	}
	destination, err := c.resolve()
	if err != nil {
		return err
	}
	saved, err := c.save(ctx, streams, destination, scan.Selection{From: from, To: to})
	if err != nil {
		return fail(ctx, streams, "dump", err)
	}
	fmt.Fprintf(streams.Out, "Dumped %s of topic %s to %s (%s, %s).\n", words.Count(saved.Records, "record"), c.flags.Rest[0],
		c.file.Value(), words.Count(saved.Partitions, "partition"), words.Count(saved.Schemas, "schema"))
	return nil
}

func (c dumpCommand) save(ctx context.Context, streams tool.IO, d *client.Destination, selection scan.Selection) (dump.Saved, error) {
	if err := c.checkReplaceable(); err != nil {
		return dump.Saved{}, err
	}
	// The random name keeps two dumps to the same file apart, and is the name of no user's file.
	file, err := vfs.CreateAtomic(c.disk, c.file.Value(), vfs.AtomicOptions{Private: true, Suffix: "." + rand.Text()[:8] + ".partial"})
	if err != nil {
		return dump.Saved{}, notWritten(c.file.Value(), err)
	}
	defer file.Abort()
	status := screen.NewProgress(streams.Err)
	defer status.End()
	topic, hangUp, err := c.connect(ctx, streams, d, status)
	if err != nil {
		return dump.Saved{}, err
	}
	defer hangUp()
	saved, err := dump.Save(ctx, topic, selection, namedWriter{file, c.file.Value()})
	if err != nil {
		return saved, err
	}
	// The file may have appeared while the dump ran.
	return saved, file.CommitAfter(func() error { return cmp.Or(ctx.Err(), c.checkReplaceable()) })
}

func (c dumpCommand) checkReplaceable() error {
	path := c.file.Value()
	info, err := os.Lstat(path)
	switch {
	case os.IsNotExist(err):
		return nil
	case err != nil:
		return notWritten(path, err)
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s is a directory, a link, a pipe or a device; name an ordinary file", path)
	case !c.overwrite.Seen():
		return fmt.Errorf("%s exists; name another file, or give --overwrite to replace it", path)
	}
	return nil
}

// namedWriter reports errors under the name that the user has given, and not the temporary one.
type namedWriter struct {
	to   io.Writer
	path string
}

func (w namedWriter) Write(b []byte) (int, error) {
	n, err := w.to.Write(b)
	if err != nil {
		return n, notWritten(w.path, err)
	}
	return n, nil
}

func notWritten(path string, err error) error {
	return fmt.Errorf("%s cannot be written: %w", path, tool.Cause(err))
}
