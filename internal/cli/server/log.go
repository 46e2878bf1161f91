package server

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/cli/process"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/zookeeper"
)

const logUsage = `  --log-format FORMAT        text (the default), or json for an object on each line. Also: GREGOR_LOG_FORMAT.
  --log-file-max-bytes N     With -daemon, begin a new file at this size (default: 104857600; 0: never).
  --log-old-files N          How many older files to keep, as NAME.1, NAME.2 and so on (default: 9).
`

// formatEnv is the variable that selects the log format, for users who cannot change the command
// line of a container image or package.
const formatEnv = "GREGOR_LOG_FORMAT"

// logOptions are the options that all servers have for their log.
type logOptions struct {
	level    slog.Level
	format   string // "text", "json", or "" if not specified
	rotation process.Rotation
}

func defaultLogOptions() logOptions {
	return logOptions{level: slog.LevelInfo, rotation: process.Rotation{MaxBytes: 100 << 20, OldFiles: 9}}
}

func isLogOption(name string) bool {
	return slices.Contains([]string{"--log-level", "--log-format", "--log-file-max-bytes", "--log-old-files"}, name)
}

// set parses the value of the named log option, or of formatEnv.
func (o *logOptions) set(name, value string) (err error) {
	switch name {
	case "--log-level":
		o.level, err = logging.ParseLevel(value)
		return err
	case "--log-file-max-bytes":
		o.rotation.MaxBytes, err = strconv.ParseInt(value, 10, 64)
		if err != nil || o.rotation.MaxBytes < 0 {
			return fmt.Errorf("%s %q: must be a number of bytes, or 0", name, value)
		}
	case "--log-old-files":
		o.rotation.OldFiles, err = strconv.Atoi(value)
		if err != nil || o.rotation.OldFiles < 1 || o.rotation.OldFiles > 1000 {
			return fmt.Errorf("%s %q: must be a number from 1 to 1000", name, value)
		}
	default:
		o.format = strings.ToLower(value)
		if o.format != "text" && o.format != "json" {
			return fmt.Errorf("%s %q: must be text or json", name, value)
		}
	}
	return nil
}

// readEnvironment takes the format from the environment, unless an option has set it.
func (o *logOptions) readEnvironment() error {
	if value := os.Getenv(formatEnv); value != "" && o.format == "" {
		return o.set(formatEnv, value)
	}
	return nil
}

// open returns the loggers of a server. For the JSON format it also replaces io.Err, so that a
// fatal error is printed as JSON too.
func (o *logOptions) open(service *process.Service, io *tool.IO, problems *health.Board) *logging.Logs {
	newLogs := logging.New
	if o.format == "json" {
		newLogs = logging.NewJSON
	}
	// Rotation failures occur during a write to the main log, whose lock is held. Report them
	// through a separate logger to avoid a deadlock.
	failures := newLogs(io.Err, slog.LevelWarn).Part("process")
	if o.format == "json" {
		io.Err = logging.ErrorWriter{Log: failures}
	}
	out := o.rotation.Apply(io.Out, func(err error) {
		problems.Track(health.LogNotRotated, "", err)
		if err != nil {
			failures.Warn("cannot begin a new file for this log, so the present one goes on growing", "error", err)
		}
	})
	logs := newLogs(service.Log(out), o.level)
	service.WatchMemory(logs.Part("process"), problems)
	return logs
}

// nodeLogName names a node's log file after its id. It falls back to the first port, and then to
// the name of the properties file.
func nodeLogName(v *config.Values, file string) process.LogName {
	name := process.LogName{Program: "kafkaServer", Node: stemOf(file)}
	if id, ok := v.NodeID(); ok {
		name.Node = strconv.Itoa(int(id))
	} else if ls, err := v.Listeners(); err == nil && len(ls.Broker) > 0 && ls.Broker[0].Port != 0 {
		name.Node = fmt.Sprint("port-", ls.Broker[0].Port)
	}
	return name
}

func zookeeperLogName(c *zookeeper.Config, file string) process.LogName {
	name := process.LogName{Program: "zookeeper", Node: stemOf(file)}
	if c.ClientPort != 0 {
		name.Node = strconv.Itoa(c.ClientPort)
	}
	return name
}

func stemOf(file string) string {
	return strings.TrimSuffix(filepath.Base(file), filepath.Ext(file))
}
