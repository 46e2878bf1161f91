package broker

import (
	"slices"
	"strings"

	"gregor/internal/config"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Loggers reads and sets the log levels of this process while it runs (KIP-412). A logger is named
// after its part of the program; "root" is the default for parts without their own level. Levels
// are log4j's: TRACE, DEBUG, INFO, WARN, ERROR, FATAL.
type Loggers interface {
	Levels() map[string]string
	// Set sets the log level of one part of the program. An empty level makes that part inherit the
	// level of the logger "root". Set returns false and changes nothing if the part or level is
	// unknown, or if the level is empty for "root" itself.
	Set(part, level string) bool
}

func (n *node) loggerEntries() []config.Entry {
	if n.loggers == nil {
		return nil
	}
	levels := n.loggers.Levels()
	var entries []config.Entry
	for _, name := range sortedKeys(levels) {
		level := levels[name]
		entries = append(entries, config.Entry{Name: name, Value: &level, Source: config.SourceBrokerLogger, Type: config.TypeString})
	}
	return entries
}

var logLevels = []string{"TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"}

// alterLoggers applies the log level changes in res. If any change is invalid, no level is changed.
func (n *node) alterLoggers(res *kmsg.IncrementalAlterConfigsRequestResource, validateOnly bool) error {
	if err := n.checkNodeID(res.ResourceName, "Node", "Unexpected node id. Expected %d, but received %s"); err != nil {
		return err
	}
	if n.loggers == nil {
		return invalidRequest("This broker's log levels cannot be changed.")
	}
	known := n.loggers.Levels()
	for _, c := range res.Configs {
		switch config.Op(c.Op) {
		case config.OpSet:
			if !slices.Contains(logLevels, strings.ToUpper(*c.Value)) {
				return invalidConfig("Cannot set the log level of %s to %s as it is not a supported log level. Valid log levels are %s",
					c.Name, *c.Value, strings.Join(logLevels, ", "))
			}
			if _, ok := known[c.Name]; !ok {
				return invalidConfig("Logger %s does not exist!", c.Name)
			}
		case config.OpDelete:
			if c.Name == "root" {
				return invalidRequest("Removing the log level of the root logger is not allowed")
			}
			if _, ok := known[c.Name]; !ok {
				return invalidConfig("Logger %s does not exist!", c.Name)
			}
		default:
			return invalidRequest("Operation %d is not supported for log levels", c.Op)
		}
	}
	if validateOnly {
		return nil
	}
	for _, c := range res.Configs {
		level := ""
		if config.Op(c.Op) == config.OpSet {
			level = strings.ToUpper(*c.Value)
		}
		n.loggers.Set(c.Name, level)
	}
	return nil
}
