package install

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/cli/tool"
)

// ErrCodePage is returned on Windows if the executable's path cannot be encoded in a batch file.
var ErrCodePage = errors.New("the path has characters that the code page of batch files lacks")

// LinksCommand returns the command `gregor links`. The scripts argument supplies the file names of
// Kafka's scripts.
func LinksCommand(scripts func() []string) tool.Command {
	return tool.Command{
		Name: "links", Summary: "Create links to this program under the names of Kafka's scripts.", NoArgs: true,
		Build: func(f *tool.Flags) tool.Action {
			f.About = "Creates links to this program under the names of Kafka's scripts, with and without .sh. On Windows they are .bat files.\nIt never replaces or removes another file."
			dir := f.String("dir", "DIR", "Where the links are. By default beside this program.")
			remove := f.Switch("remove", "Remove the links.")
			f.TakesWords()
			f.Examples = []string{"gregor links", "gregor links --dir ~/.local/bin", "gregor links --remove"}
			return func(_ context.Context, io tool.IO) error {
				if len(f.Rest) > 0 {
					return tool.Usagef("%s: no such argument; give a directory with --dir", f.Rest[0])
				}
				return runLinks(dir.Value(), withShortNames(scripts()), remove.Seen(), io)
			}
		},
	}
}

// withShortNames adds the names without .sh, under which Confluent ships the tools.
func withShortNames(scripts []string) []string {
	names := slices.Clone(scripts)
	for _, script := range scripts {
		short := strings.TrimSuffix(script, ".sh")
		if linkName(short) != linkName(script) {
			names = append(names, short)
		}
	}
	return names
}

func runLinks(dir string, names []string, remove bool, io tool.IO) error {
	program, err := tool.ThisProgram()
	if err != nil {
		return err
	}
	if dir == "" {
		dir = filepath.Dir(program)
	}
	change, done := Link, "Created"
	if remove {
		change, done = unlink, "Removed"
	}
	if !remove {
		names = withoutConfluents(program, dir, names, io)
	}
	n, err := change(program, dir, names)
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w; run this as the owner of the directory, or give another one with --dir", err)
	}
	if err == nil {
		fmt.Fprintf(io.Out, "%s %d link%s in %s.\n", done, n, tool.Plural(n), dir)
	}
	return err
}

// withoutConfluents returns the link names that do not collide with Confluent's tools, which may be
// installed in the same directory. Those tools have no .sh suffix. So a name such as kafka-topics
// is dropped, with a warning, if another file already has it.
func withoutConfluents(program, dir string, names []string, io tool.IO) (free []string) {
	for _, name := range names {
		file := filepath.Join(dir, name)
		if _, err := os.Lstat(file); err == nil && filepath.Ext(name) == "" && !tool.SameFile(file, program) {
			fmt.Fprintf(io.Err, "WARN %s is another program, and stays. Use gregor %s.\n", file, name)
			continue
		}
		free = append(free, name)
	}
	return free
}

// Link creates the missing links to program in dir, and returns how many it created. If another
// file uses any of the names, it creates no links. The links are relative, so they keep working
// when moved together with the program.
func Link(program, dir string, names []string) (int, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return 0, err
	}
	var missing []string
	for _, name := range names {
		link := filepath.Join(dir, linkName(name))
		if _, err := os.Lstat(link); err != nil {
			missing = append(missing, link)
		} else if !isLink(program, link) && !tool.SameFile(link, program) {
			return 0, fmt.Errorf("%s exists and is not a link to this program; remove it, or use another directory", link)
		}
	}
	for i, link := range missing {
		if err := createLink(program, link); err != nil {
			return i, err
		}
	}
	return len(missing), nil
}

// targetOf returns the program's path relative to the link's directory. If no relative path exists,
// as across Windows drives, it returns the absolute path.
func targetOf(program, link string) string {
	dir, err := filepath.Abs(filepath.Dir(link))
	if err != nil {
		return program
	}
	dir, err = filepath.EvalSymlinks(dir)
	if err != nil {
		return program
	}
	target, err := filepath.Rel(dir, program)
	if err != nil {
		return program
	}
	return target
}

func unlink(program, dir string, names []string) (removed int, _ error) {
	for _, name := range names {
		link := filepath.Join(dir, linkName(name))
		if !isLink(program, link) {
			continue
		}
		if err := os.Remove(link); err != nil {
			return removed, err
		}
		removed++
	}
	return removed, nil
}
