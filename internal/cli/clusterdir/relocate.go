package clusterdir

import (
	"bytes"
	"errors"
	"io/fs"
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

// The paths in the files are absolute, so that a node starts from any working directory, also with Apache Kafka. They also tell where the
// directory was when they were written. Each file tells that by itself, so a relocation that is interrupted can be repeated.

// The settings that name a node's certificates.
const (
	KeyStoreKey   = "ssl.keystore.location"
	TrustStoreKey = "ssl.truststore.location"
)

const authorityFile = "ca.pem"

// dataKeys are the settings with the directories of a node.
var dataKeys = []string{"log.dirs", "log.dir", "metadata.log.dir"}

// move says that what was in one directory is now in another.
type move struct{ from, to string }

// FormerDir returns the directory for which a node's file was written, or "" if it is still there.
func (c *Cluster) FormerDir(n *Node) string {
	// Each candidate is a path in the file, and where the directory was as seen from that path's parent.
	type candidate struct{ path, name, toDir string }
	candidates := []candidate{{n.Get(KeyStoreKey), n.Name + ".pem", "."}, {n.Get(TrustStoreKey), authorityFile, "."}}
	for _, dir := range n.Dirs() {
		if c.Kind == Plain {
			candidates = append(candidates, candidate{dir, n.Name, "."})
		} else if exists(filepath.Join(c.Dir, "..", n.Name)) {
			candidates = append(candidates, candidate{dir, n.Name, filepath.Base(c.Dir)})
		}
	}
	for _, seen := range candidates {
		former := filepath.Join(filepath.Dir(seen.path), seen.toDir)
		switch {
		case filepath.Base(seen.path) != seen.name || !filepath.IsAbs(seen.path):
		case tool.SameFile(former, c.Dir):
			return ""
		case exists(seen.path) && !exists(filepath.Join(former, n.Name+fileSuffix)): // the operator has put only that file elsewhere
		default:
			return former
		}
	}
	return ""
}

// Relocate corrects the paths in a node's file if the directory was copied or renamed. It returns where that was, or "".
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

// movesOfData returns the moves in the folder that had both the files and a directory with data, if the data has come along. What
// has stayed behind, the node must find where it was. Data on this machine that does not exist yet comes along from the usual places.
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
	comesAlong := exists(movePath(data, whole)) || isLocal && isUsual && !exists(data)
	if !comesAlong || isOfAnotherCluster(data, files, whole) {
		return nil
	}
	entries, _ := os.ReadDir(whole.from) // none after a rename
	for _, entry := range entries {
		path := filepath.Join(whole.from, entry.Name())
		if !exists(movePath(path, whole)) {
			moves = append(moves, move{path, path})
		}
	}
	if isOfUp {
		moves = append(moves, move{whole.from + StoreSuffix, whole.to + StoreSuffix})
	}
	return append(moves, whole)
}

// isOfAnotherCluster reports whether the place to which data would have come along is another cluster's, beside which the files were put.
func isOfAnotherCluster(data string, files, whole move) bool {
	if whole == files {
		return false
	}
	if hasOtherAuthority(movePath(files.from, whole), files.to) {
		return true
	}
	old, found := clusterID(data), clusterID(movePath(data, whole))
	// After a rename a new cluster may have been made at the old place. The data there is then the foreign one.
	return old != "" && found != "" && old != found && !hasOtherAuthority(files.from, files.to)
}

func hasOtherAuthority(dir, own string) bool {
	theirs, _ := os.ReadFile(filepath.Join(dir, authorityFile))
	ours, _ := os.ReadFile(filepath.Join(own, authorityFile))
	return len(theirs) > 0 && len(ours) > 0 && !bytes.Equal(theirs, ours)
}

// clusterID returns "" for a directory that is not formatted.
func clusterID(dir string) string {
	meta, _ := config.ReadProperties(filepath.Join(dir, logfile.MetaPropertiesFile))
	return meta["cluster.id"]
}

// follow changes all paths in a file, also those in URLs, in JAAS entries and in references to config providers. The first move that
// applies to a path counts.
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

// AllowOwnPaths tells the node that a ${...} in the name of its directory is no placeholder that somebody has forgotten.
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

// isBelow reports whether a path is a directory or lies in it, by their names.
func isBelow(path, dir string) bool {
	rest, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rest)
}

// exists also holds for what this user may not look at.
func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
