package container

import (
	"context"
	"os"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/cli/container/images"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
)

// Users of Confluent's image add commands between its steps configure and launch. These commands
// read or edit the file that configure has written.

// uneditedFile is a copy of what Configure has written. The edits are the difference from it.
const uneditedFile = images.StartScripts + "/kafka.properties.unedited"

func (c *Container) isConfigured() bool { return tool.MayExist(c.path(uneditedFile)) }

// Configure writes the broker's settings to the file that Confluent's image has them in. It keeps a
// file that the user has put there, and writes nothing into a mounted or read-only directory.
func (c *Container) Configure(ctx context.Context) error {
	file := c.path(images.ConfluentFile)
	if tool.MayExist(file) && !c.isConfigured() || c.mounts.has("/etc/kafka") || c.checkWritable("/etc/kafka") != nil {
		return nil
	}
	if err := os.RemoveAll(file); err != nil { // forget the edits of an earlier start
		return err
	}
	b, err := c.brokerWithoutJava(ctx)
	if err != nil {
		return err
	}
	var text strings.Builder
	for _, key := range sortedNames(b.Properties) {
		text.WriteString(properties.Line(key, b.Properties[key]))
	}
	// The copy comes first. Without it, the next start would take the file for one of the user.
	if err := os.WriteFile(c.path(uneditedFile), []byte(text.String()), 0o600); err != nil {
		return err
	}
	return os.WriteFile(file, []byte(text.String()), 0o600)
}

// addEdits applies the changes that a script has made to the file of Configure.
func (s *Settings) addEdits() error {
	if !s.isConfigured() || !tool.MayExist(s.path(images.ConfluentFile)) {
		return nil
	}
	before, err := config.ReadProperties(s.path(uneditedFile))
	if err != nil {
		return err
	}
	after, err := config.ReadProperties(s.path(images.ConfluentFile))
	if err != nil {
		return err
	}
	for key := range before {
		if _, stays := after[key]; !stays {
			delete(s.Properties, key)
		}
	}
	for key, value := range after {
		if old, ok := before[key]; !ok || old != value {
			s.set(key, value, images.ConfluentFile)
		}
	}
	return nil
}
