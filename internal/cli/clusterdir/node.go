package clusterdir

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/config"
)

// Node is the properties file of a node. A change leaves its comments and its other lines as they are, and references to config
// providers are never resolved.
type Node struct {
	ID   int    // as in the name of the file
	Name string // of its file, its key store and its data
	File string

	text  string            // always a valid properties file, to which lines can be appended
	props map[string]string // of text
	saved string            // the text of the file; "" for a new node
	mode  fs.FileMode
}

func (n *Node) read() error {
	info, err := os.Stat(n.File)
	if err != nil {
		return err
	}
	data, err := os.ReadFile(n.File)
	if err != nil {
		return err
	}
	n.mode = info.Mode().Perm()
	n.props, err = properties.Parse(data)
	if err == nil {
		n.text, err = properties.Without(data, func(string) bool { return false })
	}
	if err != nil {
		return fmt.Errorf("%s: %w", n.File, err)
	}
	n.saved = n.text
	return nil
}

// Save writes the file if it is new or has changed.
func (n *Node) Save() (err error) {
	if n.saved == "" {
		err = WriteNew(n.File, n.Text(), n.mode)
	} else if strings.TrimSpace(n.text) != strings.TrimSpace(n.saved) {
		err = Replace(n.File, n.Text())
	}
	if err == nil {
		n.saved = n.text
	}
	return err
}

// Text returns the content of the file.
func (n *Node) Text() []byte { return []byte(n.text) }

func (n *Node) setText(text string) {
	n.text = text
	n.props, _ = properties.Parse(n.Text()) // only whole entries have changed since it was read
}

// Get returns a setting, or "".
func (n *Node) Get(key string) string { return strings.TrimSpace(n.props[key]) }

// Dirs returns the directories with the node's data.
func (n *Node) Dirs() []string {
	return append(config.SplitDirs(cmp.Or(n.Get("log.dirs"), n.Get("log.dir"))), config.SplitDirs(n.Get("metadata.log.dir"))...)
}

// Append adds a paragraph: a comment, unless that is empty, and settings as key=value.
func (n *Node) Append(comment string, settings ...string) {
	n.setText(n.text + paragraph(comment, settings) + "\n")
}

func paragraph(comment string, settings []string) (text string) {
	if comment != "" {
		text = "# " + comment + "\n"
	}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		text += line(key, value)
	}
	return text
}

// line avoids \n, which a node would take for a part of a Windows path that has lost its backslash.
func line(key, value string) string {
	return strings.NewReplacer(`\\`, `\\`, `\n`, `\u000a`).Replace(properties.Line(key, value))
}

// Set changes a setting in its place, or appends it.
func (n *Node) Set(key, value string) {
	if _, isSet := n.props[key]; !isSet {
		n.Append("", key+"="+value)
	}
	n.change(func(name, old string) string {
		if name == key {
			return value
		}
		return old
	})
}

// change replaces each value by what a function returns for it.
func (n *Node) change(to func(key, value string) string) {
	text, _ := properties.Edit(n.Text(), func(key, old string) (string, bool) {
		value := to(key, old)
		return line(key, value), value != old
	})
	n.setText(text)
}

// Remove takes settings out of the file.
func (n *Node) Remove(keys ...string) {
	text, _ := properties.Without(n.Text(), func(key string) bool { return slices.Contains(keys, key) })
	n.setText(text)
}

// RemoveComment takes out the comments that end with a text, and reports whether there was one.
func (n *Node) RemoveComment(end string) bool {
	before := n.text
	n.setText(regexp.MustCompile(`(?m)^#.*`+regexp.QuoteMeta(end)+`\n`).ReplaceAllString(n.text, ""))
	return n.text != before
}

// The comments around the settings that follow from the options of one start.
const (
	startBegins = "gregor up writes the next lines anew at each start, and keeps the rest of this file."
	startEnds   = "End of the lines of gregor up."
)

// SetForStart replaces the settings, as key=value, of the previous start. They come last, so they win over those of the operator,
// which count again after a start without them. owned are all keys that a start can have: another one between the comments is kept.
func (n *Node) SetForStart(owned, settings []string) {
	before, rest, _ := strings.Cut(n.text, paragraph(startBegins, nil))
	previous, after, _ := strings.Cut(rest, paragraph(startEnds, nil))
	kept, _ := properties.Without([]byte(previous), func(key string) bool { return slices.Contains(owned, key) })
	text := strings.TrimRight(before+strings.TrimLeft(kept+after, "\n"), "\n") + "\n\n"
	n.setText(text + paragraph(startBegins, settings) + paragraph(startEnds, nil))
}
