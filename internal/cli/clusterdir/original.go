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

// FollowsComment is a comment that gregor writes into a node's properties file. It tells the user
// that the data paths are corrected if the cluster directory is copied.
//
// A file without the comment comes from an earlier release, which did not correct the paths. If
// that file is in a copied directory, its node has kept using the data in the original directory.
// The data in the copy may then be years out of date.
const FollowsComment = "If this folder is copied or renamed, gregor corrects the paths in this file."

func (n *Node) isOfEarlierRelease() bool {
	return !strings.Contains(n.text, FollowsComment) && !strings.Contains(n.text, startBegins)
}

// RelocateUnasked corrects the data paths of a starting node whose cluster directory was copied or
// renamed. It runs automatically, so it is more careful than Relocate. It returns an error, and
// leaves n unchanged, in two cases:
//   - The node would switch to data that may be stale.
//   - The node would share data with the original cluster.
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
			return former, fmt.Errorf(
				"%s is a copy from %s, and names the original's data in %s. For a second cluster, name another directory "+
					"in that file. If the copy is to replace the original, run: %s", n.File, former, dir, c.RelocationCommand())
		}
	}
	*n = next
	return former, nil
}

// isUsedByOriginal reports whether the cluster from which c was copied stores any data in dir. The
// first argument is that cluster's directory.
func (c *Cluster) isUsedByOriginal(former, dir string) bool {
	original, err := Open(former, c.Kind)
	if err != nil { // The directory may belong to another user.
		return false
	}
	return slices.ContainsFunc(original.Nodes, func(other *Node) bool {
		// The original cluster's directory may have been renamed too, for example if two
		// directories swapped names. So correct the paths in its node's config before comparing
		// them.
		original.Relocate(other)
		return slices.ContainsFunc(other.Dirs(), func(taken string) bool { return tool.SameFile(taken, dir) })
	})
}

// canReplace reports whether a node can switch from its old data directory to a new one, dir,
// without losing data. It can if the old directory is gone, belongs to another cluster, or has the
// same content as the new one.
func canReplace(dir, old string) bool {
	was, is := clusterID(old), clusterID(dir)
	if !tool.MayExist(old) || tool.SameFile(dir, old) || was != "" && is != "" && was != is {
		return true
	}
	// Compare the file sizes first, which finds most differences without reading the files.
	for _, withContent := range []bool{false, true} {
		a, errA := fingerprints(os.DirFS(dir), withContent)
		b, errB := fingerprints(os.DirFS(old), withContent)
		if errA != nil || errB != nil || !maps.Equal(a, b) {
			return false
		}
	}
	return true
}

// fingerprints maps each file in dir to its size and, if withContent is set, a digest of its
// content.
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
