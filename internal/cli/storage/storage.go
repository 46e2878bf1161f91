package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/cli/clusterdir"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
	"gregor/internal/metadata"
	"gregor/internal/node/format"
	"gregor/internal/node/membership"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logfile"
)

func run(_ context.Context, args []string, io tool.IO) int {
	args, err := withFiles(args)
	if err != nil {
		fmt.Fprintf(io.Err, "%skafka-storage: error: %v\n", tool.Advice(storageUsage), err)
		return 1
	}
	if len(args) == 0 {
		fmt.Fprint(io.Err, tool.Advice(storageUsage), "kafka-storage: error: too few arguments\n")
		return 1
	}
	usage := map[string]string{
		"info": storageInfoUsage, "format": storageFormatUsage,
		"random-uuid": "usage: kafka-storage random-uuid [-h]\n",
	}[args[0]]
	switch {
	case args[0] == "-h" || args[0] == "--help":
		fmt.Fprint(io.Out, tool.Advice(storageUsage))
		return 0
	case usage == "":
		fmt.Fprintf(io.Err, "%skafka-storage: error: invalid choice: '%s' (choose from 'info', 'format', 'random-uuid')\n",
			tool.Advice(storageUsage), args[0])
		return 1
	}
	f, err := parseStorage(args[0], args[1:])
	if err != nil {
		fmt.Fprintf(io.Err, "%skafka-storage: error: %v\n", tool.Advice(usage), err)
		return 1
	}
	switch {
	case f.help:
		fmt.Fprint(io.Out, tool.Advice(usage))
		return 0
	case args[0] == "random-uuid":
		fmt.Fprintln(io.Out, ident.NewUUID())
		return 0
	case args[0] == "format":
		if err := clusterdir.Follow(f.config, nil, io.Err); err != nil {
			fmt.Fprintln(io.Err, err)
			return 1
		}
	}
	props, err := config.ReadProperties(f.config)
	var values *config.Values
	if err == nil && args[0] == "format" {
		// Validate the JVM options too, so that nothing is formatted for a node that would refuse
		// to start.
		config.AddJava(props, jvm.Read(jvm.Broker, os.Getenv))
	}
	if err == nil {
		values, _, err = config.ParseBroker(props)
	}
	if err == nil {
		if args[0] == "info" {
			return storageInfo(values, f.output == "json", io)
		}
		err = storageFormat(values, f, io)
	}
	if err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf("%s: no such file", f.config)
		}
		fmt.Fprintln(io.Err, err)
		return 1
	}
	return 0
}

// NewCluster contains the initial state of a cluster, for formatting.
type NewCluster struct {
	ID                 string
	InitialControllers string // the value of --initial-controllers
	Standalone         bool
	Users              []*metadata.UserScramCredentialRecord
}

// FormatEmpty formats the empty directories of a node. Directories with meta.properties must belong
// to this cluster and node. Directories with data but without meta.properties are left for the node
// to examine when it starts.
func FormatEmpty(v *config.Values, c NewCluster, io tool.IO) error {
	formatted, err := logfile.ReadMetaProperties(vfs.OS{}, v.MetadataDir())
	if err != nil {
		return err
	}
	u, err := useOf(v.MetadataDir())
	if err != nil {
		return err
	}
	f := options{config: "the settings", clusterID: c.ID, ignoreFormatted: true, skipUsed: true, users: c.Users}
	if formatted != nil || u.what != "" {
		f.noInitialControllers = true // An existing metadata log already lists its voters.
	} else {
		f.initialControllers, f.standalone = c.InitialControllers, c.Standalone
	}
	return storageFormat(v, f, io)
}

func storageFormat(v *config.Values, f options, io tool.IO) error {
	if v.OnZooKeeper() {
		return errors.New(
			"The kafka configuration file appears to be for a legacy cluster. Formatting is only supported for clusters in KRaft mode.")
	}
	nodeID, ok := v.NodeID()
	if !ok {
		return errors.New("node.id is not set in " + f.config)
	}
	voters, err := initialVoters(v, f)
	if err != nil {
		return err
	}
	if err := checkScramPasswords(v.Static(), f.addScram); err != nil {
		return err
	}
	users, err := scramUsers(f.addScram)
	if err != nil {
		return err
	}
	level, features, err := firstLevels(f)
	if err != nil {
		return err
	}
	first, err := format.FirstRecords(level, features, append(users, f.users...))
	if err != nil {
		return err
	}
	release, _ := metadata.ReleaseName(level)
	var empty []string
	// restored maps each directory that has data but no meta.properties to its former directory id.
	restored := map[string]membership.ID{}
	for _, dir := range v.Directories() {
		m, err := logfile.ReadMetaProperties(vfs.OS{}, dir)
		switch {
		case err != nil:
			return err
		case m == nil:
			u, err := useOf(dir)
			if err != nil {
				return err
			}
			if u.what != "" && f.skipUsed {
				continue
			}
			if u.what != "" {
				if err := checkUsed(dir, u, f, nodeID); err != nil {
					return err
				}
				restored[dir] = u.nodeState.DirectoryID
			}
			empty = append(empty, dir)
		case m.ClusterID != f.clusterID && m.ClusterID != "":
			return fmt.Errorf("Invalid cluster.id in: %s. Expected %s, but read %s",
				logfile.MetaPropertiesPath(dir), f.clusterID, m.ClusterID)
		case m.NodeID >= 0 && m.NodeID != nodeID:
			return fmt.Errorf("Invalid node.id in: %s. Expected %d, but read %d", logfile.MetaPropertiesPath(dir), nodeID, m.NodeID)
		case !f.ignoreFormatted:
			return fmt.Errorf(
				"Log directory %s is already formatted. Use --ignore-formatted to ignore this directory and format the others.", dir)
		}
	}
	_, known := restored[v.MetadataDir()]
	if len(voters) > 0 && !known && slices.Contains(empty, v.MetadataDir()) {
		if err := checkNewQuorum(v, f); err != nil {
			return err
		}
	}
	if len(empty) == 0 {
		fmt.Fprintln(io.Out, "All of the log directories are already formatted.")
	}
	for _, dir := range empty {
		if id, ok := restored[dir]; ok {
			fmt.Fprintf(io.Out, "Restoring meta.properties in %s, with its directory id %s.\n", dir, id)
			if err := logfile.FormatAs(vfs.OS{}, dir, f.clusterID, nodeID, id); err != nil {
				return fmt.Errorf("Error while writing meta.properties file %s: %w", dir, err)
			}
			continue
		}
		kind := "data directory"
		switch {
		case dir != v.MetadataDir():
		case len(voters) == 0:
			kind = "metadata directory"
		case slices.ContainsFunc(voters, func(o format.InitialVoter) bool { return o.ID == nodeID }):
			kind = "dynamic metadata voter directory"
		default:
			kind = "dynamic metadata directory"
		}
		fmt.Fprintf(io.Out, "Formatting %s %s with metadata.version %s.\n", kind, dir, release)
		if err := format.Directory(vfs.OS{}, v, dir, f.clusterID, nodeID, voters, first); err != nil {
			return fmt.Errorf("Error while writing meta.properties file %s: %w", dir, err)
		}
	}
	return nil
}

// storageState is the output of `kafka-storage info`.
type storageState struct {
	Directories []string          `json:"directories"`
	Metadata    map[string]string `json:"metadata,omitempty"`
	Problems    []string          `json:"problems"`
}

func storageInfo(v *config.Values, asJSON bool, io tool.IO) int {
	s := inspect(v)
	if asJSON {
		if err := tool.PrintJSON(io.Out, s); err != nil {
			fmt.Fprintln(io.Err, err)
			return 1
		}
	} else {
		list := func(one, many string, lines []string) {
			if len(lines) == 0 {
				return
			}
			fmt.Fprintln(io.Out, map[bool]string{true: one, false: many}[len(lines) == 1])
			for _, l := range lines {
				fmt.Fprintln(io.Out, "  "+l)
			}
			fmt.Fprintln(io.Out)
		}
		list("Found log directory:", "Found log directories:", s.Directories)
		if s.Metadata != nil {
			var pairs []string
			for _, key := range slices.Sorted(maps.Keys(s.Metadata)) {
				pairs = append(pairs, key+"="+s.Metadata[key])
			}
			fmt.Fprintf(io.Out, "Found metadata: {%s}\n\n", strings.Join(pairs, ", "))
		}
		list("Found problem:", "Found problems:", s.Problems)
	}
	return min(len(s.Problems), 1)
}

// inspect looks at the directories without changing them.
func inspect(v *config.Values) storageState {
	s := storageState{Directories: []string{}, Problems: []string{}}
	var first *logfile.MetaProperties
	dirs := slices.Sorted(slices.Values(v.Directories()))
	for _, dir := range dirs {
		info, err := os.Stat(dir)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			s.Problems = append(s.Problems, dir+" does not exist")
			continue
		case err != nil:
			s.Problems = append(s.Problems, err.Error())
			continue
		case !info.IsDir():
			s.Problems = append(s.Problems, dir+" is not a directory")
			continue
		}
		s.Directories = append(s.Directories, dir)
		m, err := logfile.ReadMetaProperties(vfs.OS{}, dir)
		switch {
		case err != nil:
			s.Problems = append(s.Problems, err.Error())
		case m == nil:
			s.Problems = append(s.Problems, dir+" is not formatted.")
		case first == nil:
			first = m
			s.Metadata = m.Map()
		case m.ClusterID != first.ClusterID:
			s.Problems = append(s.Problems, "Mismatched cluster IDs between storage directories.")
		case m.NodeID != first.NodeID:
			s.Problems = append(s.Problems, "Mismatched node IDs between storage directories.")
		}
	}
	return s
}
