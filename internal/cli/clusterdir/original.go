package clusterdir

import (
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"gregor/internal/cli/tool"
)

// FollowsComment is in the files that get the data of their own folder when that is copied. Earlier releases did not write it. They
// ran a copy on the data of its original, so the data in such a copy may have been out of use for years.
const FollowsComment = "If this folder is copied or renamed, gregor corrects the paths in this file."

func (n *Node) isOfEarlierRelease() bool {
	return !strings.Contains(n.text, FollowsComment) && !strings.Contains(n.text, startBegins)
}

// RelocateUnasked is Relocate for a start. It returns an error, and leaves the node as it is, if only the operator can say which data
// the node is to use.
func (c *Cluster) RelocateUnasked(n *Node) (former string, err error) {
	next := *n
	former = c.Relocate(&next)
	if former == "" {
		return "", nil
	}
	for i, dir := range next.Dirs() {
		if old := n.Dirs()[i]; n.isOfEarlierRelease() && !canReplace(dir, old) {
			return former, fmt.Errorf("%s is a copy, and names the data in %s. The copied data in %s differs, and may be out of date. "+
				"To switch to it, run: %s", n.File, old, dir, c.RelocationCommand())
		}
		if c.isUsedByOriginal(former, dir) {
			return former, fmt.Errorf("%s is a copy from %s, and names the original's data in %s. For a second cluster, name another directory "+
				"in that file. If the copy is to replace the original, run: %s", n.File, former, dir, c.RelocationCommand())
		}
	}
	*n = next
	return former, nil
}

// isUsedByOriginal reports whether a node's file that is still in the former folder names a directory.
func (c *Cluster) isUsedByOriginal(former, dir string) bool {
	original, err := Open(former, c.Kind)
	if err != nil { // it belongs to another user
		return false
	}
	return slices.ContainsFunc(original.Nodes, func(other *Node) bool {
		original.Relocate(other) // it may have moved too, as when two folders swap their names
		return slices.ContainsFunc(other.Dirs(), func(taken string) bool { return tool.SameFile(taken, dir) })
	})
}

// canReplace reports whether a node loses nothing if it uses dir instead of old: its data has left old, or dir has the same bytes.
func canReplace(dir, old string) bool {
	was, is := clusterID(old), clusterID(dir)
	if !exists(old) || tool.SameFile(dir, old) || was != "" && is != "" && was != is {
		return true
	}
	for _, withContent := range []bool{false, true} { // the sizes show most differences at once
		a, errA := fingerprints(os.DirFS(dir), withContent)
		b, errB := fingerprints(os.DirFS(old), withContent)
		if errA != nil || errB != nil || !maps.Equal(a, b) {
			return false
		}
	}
	return true
}

// fingerprints returns the size of each file, or a digest of its content.
func fingerprints(dir fs.FS, withContent bool) (map[string]string, error) {
	all := map[string]string{}
	return all, fs.WalkDir(dir, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		f, err := dir.Open(name)
		if err != nil {
			return err
		}
		defer f.Close()
		info, err := f.Stat()
		if err != nil {
			return err
		}
		digest := sha256.New()
		if withContent {
			_, err = io.Copy(digest, f)
		}
		all[name] = fmt.Sprintf("%d %x", info.Size(), digest.Sum(nil))
		return err
	})
}
