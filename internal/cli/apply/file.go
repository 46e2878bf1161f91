package apply

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/admin/spec"
	"gregor/internal/base/userfile"
	"gregor/internal/base/words"
	"gregor/internal/cli/input"
	"gregor/internal/cli/tool"
)

const (
	maxFileBytes = 16 << 20
	// shownMistakes limits the lines of an error.
	shownMistakes = 20
)

// File is a description of a cluster that remembers its lines.
type File struct {
	cluster spec.Cluster
	path    string
	lines   map[spec.Place]int
	// unreadable has the passwords that are not where the file says.
	unreadable []mistake
}

// readFile reads a description from a path, or from in if the path is "-".
func readFile(path string, in io.Reader, getenv func(string) string) (*File, error) {
	name, dir := "standard input", "."
	var data []byte
	var err error
	if path == "-" {
		data, err = readInput(in)
	} else {
		name, dir = path, filepath.Dir(path)
		data, err = userfile.Read(path, maxFileBytes)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %v", name, tool.Cause(err))
	}
	text, err := input.DecodeText(data)
	if err != nil {
		return nil, input.FileError(name, err)
	}
	return parse(name, text, dir, getenv)
}

func readInput(in io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(in, maxFileBytes+1))
	if err == nil && len(data) > maxFileBytes {
		return nil, fmt.Errorf("it is larger than %s", words.Size(maxFileBytes))
	}
	return data, err
}

// errorOf returns one line for each mistake, or nil if there is none.
func (f *File) errorOf(mistakes []mistake) error {
	if len(mistakes) == 0 {
		return nil
	}
	slices.SortStableFunc(mistakes, func(a, b mistake) int { return cmp.Compare(a.line, b.line) })
	mistakes = slices.Compact(mistakes)
	var lines []string
	for _, m := range mistakes[:min(len(mistakes), shownMistakes)] {
		where := f.path + ": "
		if m.line > 0 {
			where = fmt.Sprintf("%s line %d: ", f.path, m.line)
		}
		lines = append(lines, where+words.Printable(m.text, 1000))
	}
	if len(mistakes) > shownMistakes {
		lines = append(lines, fmt.Sprintf("and %d more", len(mistakes)-shownMistakes))
	}
	return errors.New(strings.Join(lines, "\n"))
}

// lineOf returns the line of a value, or else of its entry or its section.
func (f *File) lineOf(at spec.Place) int {
	return cmp.Or(f.lines[at], f.lines[spec.Place{Part: at.Part, Name: at.Name}], f.lines[spec.Place{Part: at.Part}])
}

// refusals returns an error with the line of each change that cannot be made, or nil.
func (f *File) refusals(refused []*spec.Change) error {
	settings := f.settings()
	var mistakes []mistake
	for _, c := range refused {
		at, text := c.Place, c.Refusal
		// The cluster refuses a new topic as a whole, and its answer names the setting.
		for _, key := range slices.Sorted(maps.Keys(settings[at])) {
			if strings.Contains(text, key) && len(key) > len(at.Key) {
				at.Key = key
			}
		}
		value, isSetting := settings[spec.Place{Part: at.Part, Name: at.Name}][at.Key]
		if isSetting && c.IsMistake {
			if err := spec.CheckSetting(at.Part, at.Key, value); err != nil {
				text = err.Error()
			}
		}
		mistakes = append(mistakes, mistake{f.lineOf(at), c.Resource() + ": " + text})
	}
	return f.errorOf(mistakes)
}

// settings returns the settings of the cluster, of each topic and of each group.
func (f *File) settings() map[spec.Place]map[string]string {
	all := map[spec.Place]map[string]string{{Part: spec.Settings}: f.cluster.Settings}
	for _, t := range f.cluster.Topics {
		all[spec.Place{Part: spec.Topics, Name: t.Name}] = t.Settings
	}
	for _, g := range f.cluster.Groups {
		all[spec.Place{Part: spec.Groups, Name: g.Name}] = g.Settings
	}
	return all
}
