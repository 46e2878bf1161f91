package leave

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"

	"gregor/internal/admin/balance/run"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// allDirs is the value of cordoned.log.dirs that cordons every directory.
const allDirs = "*"

// ErrNoCordon means that the cluster's metadata.version does not support cordoned.log.dirs.
var ErrNoCordon = errors.New(config.CordonKey + " needs metadata.version 4.3 or later")

// settings contains the settings of one broker, by name.
type settings map[string]request.Config

func readSettings(ctx context.Context, broker kmsg.Requestor, id int32) (settings, error) {
	req := request.NewDescribeBrokerConfigs(id)
	req.IncludeSynonyms = true
	configs, err := request.DescribeConfigs(ctx, withTimeout(broker), req, needing("DescribeConfigs"))
	if err != nil {
		return nil, err
	}
	s := settings{}
	for _, c := range configs {
		s[c.Name] = c
	}
	return s, nil
}

func (s settings) value(name string) string {
	if v := s[name].Value; v != nil {
		return *v
	}
	return ""
}

func (s settings) logDirs() []string {
	return config.SplitDirs(cmp.Or(s.value("log.dirs"), s.value("log.dir")))
}

// dirsIn returns the directories in a value of cordoned.log.dirs.
func (s settings) dirsIn(value string) []string {
	dirs := config.SplitDirs(value)
	if slices.Contains(dirs, allDirs) {
		return s.logDirs()
	}
	return dirs
}

// cordoned returns the cordoned directories. It prefers the stored dynamic value to the effective
// value, because Apache Kafka does not apply a value that names a directory outside log.dirs.
func (s settings) cordoned() []string {
	stored, ok := s.cordonFrom(kmsg.ConfigSourceDynamicBrokerConfig)
	if !ok {
		stored = s.value(config.CordonKey)
	}
	return s.dirsIn(stored)
}

// cordonedInFile returns the directories that are cordoned in the broker's properties file.
func (s settings) cordonedInFile() []string {
	value, _ := s.cordonFrom(kmsg.ConfigSourceStaticBrokerConfig)
	return s.dirsIn(value)
}

func (s settings) cordonFrom(source kmsg.ConfigSource) (value string, ok bool) {
	for _, synonym := range s[config.CordonKey].ConfigSynonyms {
		if synonym.Source == source && synonym.Value != nil {
			return *synonym.Value, true
		}
	}
	return "", false
}

func (s settings) isMarked(dir string) bool {
	_, ok := s[markOf(dir)]
	return ok
}

func markOf(dir string) string {
	return fmt.Sprintf("%s%08x", config.CordonMarkPrefix, crc32.ChecksumIEEE([]byte(dir)))
}

// cordoning returns the config edits that cordon dirs, or nil if they are already cordoned. An
// extra setting for each directory marks the cordon as the work of a decommission.
func (s settings) cordoning(dirs []string) (changes []request.ConfigEdit) {
	next := s.cordoned()
	onlyOurs := len(s.marked(next)) == len(next)
	for _, dir := range dirs {
		if !slices.Contains(next, dir) {
			next = append(next, dir)
			changes = append(changes, request.SetConfig(markOf(dir), "true"))
		}
	}
	if len(changes) == 0 {
		return nil
	}
	if onlyOurs && slices.Equal(s.inLogDirs(next), s.logDirs()) {
		// All directories are now cordoned, and none of them by the operator. Write "*" instead of
		// a list, so that the setting can be deleted after this broker has stopped. That request
		// must go through another broker, which accepts it only if the value is "*" (see
		// ForgetCordon).
		return append(changes, setCordon(allDirs))
	}
	return append(changes, s.cordonOf(next))
}

// uncordoning returns the config edits that uncordon dirs, or nil if there is nothing to change. A
// decommission marks each directory that it cordons with an extra setting, which the edits also
// delete.
func (s settings) uncordoning(dirs []string) (changes []request.ConfigEdit) {
	for _, dir := range dirs {
		if s.isMarked(dir) {
			changes = append(changes, request.DeleteConfig(markOf(dir)))
		}
	}
	next := slices.DeleteFunc(s.cordoned(), func(dir string) bool { return slices.Contains(dirs, dir) })
	if len(next) == len(s.cordoned()) {
		return changes
	}
	return append(changes, s.cordonOf(next))
}

// forgetting returns the config edits for a directory that was removed from log.dirs. They delete
// whatever is left of its cordon. The result is nil if nothing is left.
func (s settings) forgetting(dir string) []request.ConfigEdit {
	entries := entriesFor(s.cordoned(), dir)
	if len(entries) == 0 {
		return s.uncordoning([]string{dir})
	}
	// A decommission marks each directory that it cordons with an extra dynamic setting. Delete
	// that setting even if the broker does not list it, because it may be hidden: Apache Kafka
	// ignores its dynamic settings while cordoned.log.dirs names an unknown directory.
	unmark := request.DeleteConfig(markOf(entries[0]))
	return []request.ConfigEdit{unmark, s.cordonOf(s.cordoned())}
}

// cordonOf returns the edit that makes dirs the set of cordoned directories. It omits directories
// that are no longer in log.dirs, because a broker refuses them.
func (s settings) cordonOf(dirs []string) request.ConfigEdit {
	dirs = s.inLogDirs(dirs)
	if slices.Equal(dirs, s.inLogDirs(s.cordonedInFile())) {
		return request.DeleteConfig(config.CordonKey)
	}
	return setCordon(config.JoinDirs(dirs...))
}

func setCordon(value string) request.ConfigEdit {
	return request.SetConfig(config.CordonKey, value)
}

// inLogDirs returns the elements of dirs that are in log.dirs, in the order of log.dirs.
func (s settings) inLogDirs(dirs []string) []string {
	return slices.DeleteFunc(s.logDirs(), func(dir string) bool { return !slices.Contains(dirs, dir) })
}

// marked returns the elements of dirs that were cordoned by a decommission.
func (s settings) marked(dirs []string) []string {
	return slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool { return !s.isMarked(dir) })
}

// alter changes the dynamic settings of a broker.
func alter(ctx context.Context, broker kmsg.Requestor, id int32, changes []request.ConfigEdit) error {
	if len(changes) == 0 {
		return nil
	}
	req := request.NewAlterConfigs(kmsg.ConfigResourceTypeBroker, request.ConfigEdits{strconv.Itoa(int(id)): changes})
	return request.AlterConfigs(ctx, withTimeout(broker), req, needing("AlterConfigs"))
}

// cordon cordons one entry of a broker's log.dirs, or all entries if entry is empty. It reports
// whether a change was needed.
func cordon(ctx context.Context, broker kmsg.Requestor, id int32, entry string) (changed bool, err error) {
	s, err := readSettings(ctx, broker, id)
	if err != nil {
		return false, err
	}
	dirs := s.logDirs()
	if entry != "" {
		dirs = []string{entry}
	}
	changes := s.cordoning(dirs)
	return len(changes) > 0, alter(ctx, broker, id, changes)
}

// CanCordon reports whether a cluster with the given feature levels supports cordons.
func CanCordon(features map[string]int16) bool {
	return features[metadata.MetadataVersionFeature] >= metadata.LevelCordonedDirs
}

// Cordon keeps new replicas away from a running broker, by setting cordoned.log.dirs. The requestor
// must be connected to that broker. Unlike a decommission, Cordon writes no other settings, so
// ForgetCordon undoes it completely.
func Cordon(ctx context.Context, broker kmsg.Requestor, id int32) error {
	return alter(ctx, broker, id, []request.ConfigEdit{setCordon(allDirs)})
}

// ForgetCordon deletes cordoned.log.dirs of a stopped broker, so that a later broker with the same
// id is not cordoned.
//
// The request can be sent to a controller, which always accepts it, or to a running gregor broker.
// A broker accepts it only if a decommission ([Execute]) has cordoned all the directories. The
// broker then also deletes the settings with which the decommission marked them.
func ForgetCordon(ctx context.Context, to kmsg.Requestor, id int32) error {
	return alter(ctx, to, id, []request.ConfigEdit{request.DeleteConfig(config.CordonKey)})
}

// forgetCordon calls ForgetCordon on each running broker in turn, until a broker accepts the
// request or returns a permanent error.
func (m *members) forgetCordon(ctx context.Context, client run.Client, id int32) error {
	var errs []error
	for _, other := range m.ids(func(n member) bool { return n.serves }) {
		err := ForgetCordon(ctx, client(other), id)
		if err == nil || IsFinal(err) {
			return err
		}
		errs = append(errs, err)
	}
	return cmp.Or(errors.Join(errs...), request.ErrIncomplete)
}

// Uncordon removes the dynamic setting cordoned.log.dirs=* from a running broker, regardless of who
// set it. Cordons of individual directories are kept.
func Uncordon(ctx context.Context, broker kmsg.Requestor, id int32) error {
	s, err := readSettings(ctx, broker, id)
	if err != nil || s.value(config.CordonKey) != allDirs || s[config.CordonKey].Source != kmsg.ConfigSourceDynamicBrokerConfig {
		return err
	}
	changes := s.uncordoning(s.marked(s.logDirs()))
	if len(changes) == 0 {
		changes = []request.ConfigEdit{request.DeleteConfig(config.CordonKey)}
	}
	return alter(ctx, broker, id, changes)
}

// UncordonCommand returns the command that uncordons a running broker.
func UncordonCommand(id int32) string { return uncordonCommand("--bootstrap-server", id) }

func uncordonCommand(bootstrap string, id int32) string {
	return fmt.Sprintf("kafka-configs %s HOST:PORT --alter --entity-type brokers --entity-name %d --delete-config %s",
		bootstrap, id, config.CordonKey)
}
