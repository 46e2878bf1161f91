package clusterdir

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/config"
)

// Node is the properties file of a node. Edits preserve comments and unrelated lines, and never
// resolve references to config providers.
type Node struct {
	// ID is the node id in the file name.
	ID int
	// Name is the base name of the node's properties file, key store and data directory.
	Name string
	File string

	// text is the current content. It is always a valid properties file, to which lines can be
	// appended.
	text string
	// props is the parsed form of text.
	props map[string]string
	// saved is the content on disk, or "" for a new node.
	saved string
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
	// Parsing cannot fail: the file was valid when it was read, and edits change only whole
	// entries.
	n.props, _ = properties.Parse(n.Text())
}

// Get returns the value of a property without surrounding white space, or "" if it is not set.
func (n *Node) Get(key string) string { return strings.TrimSpace(n.props[key]) }

// Dirs returns the directories with the node's data.
func (n *Node) Dirs() []string {
	return append(config.SplitDirs(cmp.Or(n.Get("log.dirs"), n.Get("log.dir"))), config.SplitDirs(n.Get("metadata.log.dir"))...)
}

// Append adds a paragraph of key=value settings, with an optional comment above them.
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

// line formats one property. It writes a newline as \u000a. With the usual escape \n, a node that
// reads the file would suspect a Windows path with an unescaped backslash, such as C:\new.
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

// change calls the given function for each property, and replaces the property's value with the
// result.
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

// RemoveComment removes the comment lines that end with the given text, and reports whether it
// found any.
func (n *Node) RemoveComment(end string) bool {
	before := n.text
	n.setText(regexp.MustCompile(`(?m)^#.*`+regexp.QuoteMeta(end)+`\n`).ReplaceAllString(n.text, ""))
	return n.text != before
}

// These comments enclose the block of settings that gregor up derives from its command line.
const (
	startBegins    = "gregor up writes the next lines anew at each start, and keeps the rest of this file."
	overridesBegin = "The values of --override. The next start removes all lines from here to the end mark."
	startEnds      = "End of the lines of gregor up."
)

// SetForStart replaces the block of key=value lines that `gregor up` writes into the node's
// properties file at each start. The block comes last, so it overrides the operator's settings
// without deleting them.
//
// The owned argument lists all keys that `gregor up` may write. Any other key in the old block is
// preserved.
func (n *Node) SetForStart(owned, settings []string) {
	before, rest, _ := strings.Cut(n.text, paragraph(startBegins, nil))
	previous, after, _ := strings.Cut(rest, paragraph(startEnds, nil))
	previous, _, _ = strings.Cut(previous, paragraph(overridesBegin, nil))
	kept, _ := properties.Without([]byte(previous), func(key string) bool { return slices.Contains(owned, key) })
	text := strings.TrimRight(before+strings.TrimLeft(kept+after, "\n"), "\n") + "\n\n"
	n.setText(text + paragraph(startBegins, settings) + paragraph(startEnds, nil))
}

// OverrideForStart adds settings to the block that SetForStart has just written. The next call of
// SetForStart removes them. They may have passwords, so the file becomes private.
func (n *Node) OverrideForStart(overrides map[string]string) error {
	text := paragraph(overridesBegin, nil)
	for _, key := range slices.Sorted(maps.Keys(overrides)) {
		text += line(key, overrides[key])
	}
	end := paragraph(startEnds, nil)
	n.setText(strings.TrimSuffix(n.text, end) + text + end)
	n.mode = Secret
	if n.saved == "" {
		return nil
	}
	return os.Chmod(n.File, Secret)
}
