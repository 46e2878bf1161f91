package clusterdir

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/storage/log/logfile"
)

// This file updates the nodes' properties files after the cluster directory has moved. The files
// contain absolute paths, so that a node starts from any working directory, even with Apache Kafka.
// Each file's own paths show where the directory used to be, so an interrupted update can simply be
// repeated.

// The settings that name a node's certificates.
const (
	KeyStoreKey   = "ssl.keystore.location"
	TrustStoreKey = "ssl.truststore.location"
)

const authorityFile = "ca.pem"

// dataKeys are the settings with the directories of a node.
var dataKeys = []string{"log.dirs", "log.dir", "metadata.log.dir"}

// move records the old and the new path of a directory that was copied or renamed.
type move struct{ from, to string }

// FormerDir returns the directory in which a node's properties file used to be, or "" if the file
// has not moved.
func (c *Cluster) FormerDir(n *Node) string {
	// A candidate is a path from the properties file that may show where the cluster directory used
	// to be. If its base name is the expected name, that directory was Join(Dir(path), toDir).
	type candidate struct{ path, name, toDir string }
	candidates := []candidate{{n.Get(KeyStoreKey), n.Name + ".pem", "."}, {n.Get(TrustStoreKey), authorityFile, "."}}
	for _, dir := range n.Dirs() {
		if c.Kind == Plain {
			candidates = append(candidates, candidate{dir, n.Name, "."})
		} else if tool.MayExist(filepath.Join(c.Dir, "..", n.Name)) {
			candidates = append(candidates, candidate{dir, n.Name, filepath.Base(c.Dir)})
		}
	}
	for _, seen := range candidates {
		former := filepath.Join(filepath.Dir(seen.path), seen.toDir)
		switch {
		case filepath.Base(seen.path) != seen.name || !filepath.IsAbs(seen.path):
		case tool.SameFile(former, c.Dir):
			return ""
		case tool.MayExist(seen.path) && !tool.MayExist(filepath.Join(former, n.Name+fileSuffix)):
			// The path is valid, and does not lead to another cluster directory. So the operator
			// chose it on purpose, and it is no sign of a move.
		default:
			return former
		}
	}
	return ""
}

// Relocate corrects the paths in a node's file if the directory was copied or renamed. It returns
// the former directory, or "" if the file has not moved.
func (c *Cluster) Relocate(n *Node) (former string) {
	former = c.FormerDir(n)
	if former == "" {
		return ""
	}
	moves := []move{{former, c.Dir}}
	for _, dir := range n.Dirs() {
		moves = append(moves, movesOfData(moves[0], dir, config.IsLoopback(n.Host()))...)
	}
	n.follow(moves...)
	if n.isOfEarlierRelease() {
		n.Append(FollowsComment)
	}
	return former
}

// movesOfData is called after the nodes' properties files have moved. If a data directory has moved
// with them, because a common parent was copied or renamed, it returns the path replacements to
// apply. Otherwise it returns nil.
//
// Files that exist only in the old parent keep their old paths. A data directory that does not
// exist yet counts as moved if its path is a default one on this machine.
func movesOfData(files move, data string, isLocal bool) (moves []move) {
	whole := files
	for !isBelow(data, whole.from) {
		whole = move{filepath.Dir(whole.from), filepath.Dir(whole.to)}
		if whole.from == filepath.Dir(whole.from) {
			return nil
		}
	}
	isOfUp := filepath.Dir(data) == whole.from
	isUsual := isOfUp || filepath.Dir(data) == filepath.Join(files.from, "..", "data")
	comesAlong := tool.MayExist(movePath(data, whole)) || isLocal && isUsual && !tool.MayExist(data)
	if !comesAlong || isOfAnotherCluster(data, files, whole) {
		return nil
	}
	// The old directory no longer exists if it was renamed, so ignore the error.
	entries, _ := os.ReadDir(whole.from)
	for _, entry := range entries {
		path := filepath.Join(whole.from, entry.Name())
		if !tool.MayExist(movePath(path, whole)) {
			moves = append(moves, move{path, path})
		}
	}
	if isOfUp {
		moves = append(moves, move{whole.from + StoreSuffix, whole.to + StoreSuffix})
	}
	return append(moves, whole)
}

// isOfAnotherCluster reports whether the directory to which a node's data seems to have moved
// belongs to another cluster. That happens if only the properties files were moved, and now lie
// next to that cluster's data.
func isOfAnotherCluster(data string, files, whole move) bool {
	if whole == files {
		return false
	}
	if hasOtherAuthority(movePath(files.from, whole), files.to) {
		return true
	}
	old, found := clusterID(data), clusterID(movePath(data, whole))
	// If the cluster ids differ, one of the two locations holds another cluster. It is the new
	// location, unless the old one has a different CA certificate. In that case another cluster was
	// created there after ours moved away.
	return old != "" && found != "" && old != found && !hasOtherAuthority(files.from, files.to)
}

func hasOtherAuthority(dir, own string) bool {
	theirs, _ := os.ReadFile(filepath.Join(dir, authorityFile))
	ours, _ := os.ReadFile(filepath.Join(own, authorityFile))
	return len(theirs) > 0 && len(ours) > 0 && !bytes.Equal(theirs, ours)
}

// clusterID returns the cluster id of a log directory, or "" if the directory is not formatted.
func clusterID(dir string) string {
	meta, _ := config.ReadProperties(filepath.Join(dir, logfile.MetaPropertiesFile))
	return meta["cluster.id"]
}

// follow updates the paths in the node's properties file after directories have moved. That
// includes paths in URLs, JAAS entries and references to config providers. If several moves match a
// path, the first one wins.
func (n *Node) follow(moves ...move) {
	var sources []string
	for _, m := range moves {
		sources = append(sources, regexp.QuoteMeta(strings.ToValidUTF8(filepath.ToSlash(m.from), "?")))
	}
	inText := regexp.MustCompile(`(^|[:,="' ])(` + strings.Join(sources, "|") + `)([/:"]|\s*$)`)
	n.change(func(key, value string) string {
		if path, isURL := config.PathOfURL(value); isURL && !isDirList(key) && movePath(path, moves...) != path {
			return config.FileURL(movePath(path, moves...))
		}
		if isDirList(key) && !hasReference(value) {
			return changeDirs(value, func(dir string) string { return movePath(dir, moves...) })
		}
		return inText.ReplaceAllStringFunc(value, func(found string) string {
			parts := inText.FindStringSubmatch(found)
			return parts[1] + filepath.ToSlash(movePath(parts[2], moves...)) + parts[3]
		})
	})
	n.AllowOwnPaths()
}

func isDirList(key string) bool { return slices.Contains(dataKeys, key) || key == "cordoned.log.dirs" }

func changeDirs(value string, to func(dir string) string) string {
	dirs := config.SplitDirs(value)
	for i, dir := range dirs {
		dirs[i] = filepath.ToSlash(to(dir))
	}
	return config.JoinDirs(dirs...)
}

// AllowOwnPaths handles a cluster directory whose name contains ${...}. It adds the affected
// settings to config.literal.keys, so that the node does not mistake their paths for unresolved
// placeholders.
func (n *Node) AllowOwnPaths() {
	const literalKeys = "config.literal.keys"
	dir := filepath.ToSlash(filepath.Dir(n.File))
	if _, found := properties.AnyPlaceholder(dir); !found {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(n.props)) {
		rest, isInside := strings.CutPrefix(n.Get(key), dir+"/")
		if isInside && !hasReference(rest) && !slices.Contains(strings.Split(n.Get(literalKeys), ","), key) {
			n.Set(literalKeys, strings.TrimPrefix(n.Get(literalKeys)+","+key, ","))
		}
	}
}

func movePath(path string, moves ...move) string {
	for _, m := range moves {
		if rest, err := filepath.Rel(m.from, path); err == nil && filepath.IsLocal(rest) {
			return filepath.Join(m.to, rest)
		}
	}
	return path
}

// isBelow reports whether path is dir or is inside dir. The comparison is lexical.
func isBelow(path, dir string) bool {
	rest, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rest)
}
