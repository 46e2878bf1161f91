package clusterdir

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/words"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
)

// Follow corrects the paths in a node's configuration file if its directory was copied or renamed,
// and prints a message about the change. Commands call it before they use a node's data. The
// overrides argument holds the key=value pairs from the command line.
//
// The correction is saved in the file. Otherwise, if the copied data were deleted later, the node
// would fall back to the data in the original directory.
func Follow(file string, overrides []string, say io.Writer) error {
	c, n := openMoved(file)
	if n == nil || setsAny(overrides, "log.dirs") {
		return nil
	}
	before := *n
	former, err := c.RelocateUnasked(n)
	if err == nil && slices.Equal(before.Dirs(), n.Dirs()) && (before.hasKeys() || setsAny(overrides, KeyStoreKey, TrustStoreKey)) {
		return nil // The file works without a correction.
	}
	if err == nil && setsAny(overrides, "metadata.log.dir") {
		err = fmt.Errorf("%s was written for %s, and --override names only a part of its data. To correct its paths, run: %s",
			file, former, c.RelocationCommand())
	}
	if err == nil {
		err = c.saveRelocated(n, former)
	}
	switch {
	case err == nil:
		fmt.Fprintln(say, n.RelocationText(former))
	case before.isOfEarlierRelease() && (tool.MayExist(former) || slices.ContainsFunc(before.Dirs(), tool.MayExist)):
		// The paths could not be corrected, but the old ones still exist. Only warn: an earlier
		// release wrote this file, and the node may have been running with the old paths all along.
		fmt.Fprintln(say, "Warning: the node keeps using the data that its file names.", err)
	default:
		return err
	}
	return nil
}

func (c *Cluster) saveRelocated(n *Node, former string) error {
	store, _ := config.PathOfURL(n.Get(config.StoreURLKey))
	if data, isOfUp := strings.CutSuffix(store, StoreSuffix); isOfUp && !tool.MayExist(store) {
		return fmt.Errorf("%s was in %s, and has moved without its store. Start it once with: %s",
			n.File, former, c.upCommand(data, "--tiered"))
	}
	if err := n.Save(); err != nil {
		return fmt.Errorf("%s still names the files in %s, and cannot be changed: %v. As its owner, run: %s",
			n.File, former, err, c.RelocationCommand())
	}
	return nil
}

// openMoved opens a node's properties file if gregor generated it, and its whole directory has
// since been copied or renamed. It returns nil otherwise, and also if the file cannot be read.
func openMoved(file string) (*Cluster, *Node) {
	file, _ = filepath.Abs(file)
	for _, kind := range []Kind{Secured, Plain} {
		c := &Cluster{Dir: filepath.Dir(file), Kind: kind}
		n := c.nodeOfFile(filepath.Base(file))
		if n == nil || n.read() != nil || c.FormerDir(n) == "" {
			continue
		}
		isWhole := tool.MayExist(filepath.Join(c.Dir, authorityFile)) && strings.Contains(n.text, "`gregor secure`") &&
			!tool.SameFile(filepath.Dir(n.Get(TrustStoreKey)), c.Dir)
		if kind == Plain {
			isWhole = tool.MayExist(filepath.Join(c.Dir, n.Name)) && strings.Contains(n.text, "gregor up")
		}
		if isWhole {
			return c, n
		}
	}
	return nil, nil
}

// hasKeys reports whether the node's key store and trust store exist. It checks only absolute paths
// that do not come from a config provider.
func (n *Node) hasKeys() bool {
	paths := []string{n.Get(KeyStoreKey), n.Get(TrustStoreKey)}
	return !slices.ContainsFunc(paths, func(path string) bool {
		isReference := hasReference(path) && n.Get("config.providers") != ""
		return filepath.IsAbs(path) && !isReference && !tool.MayExist(path)
	})
}

func setsAny(overrides []string, keys ...string) bool {
	return slices.ContainsFunc(overrides, func(override string) bool {
		key, _, _ := strings.Cut(override, "=")
		return slices.Contains(keys, strings.TrimSpace(key))
	})
}

// RelocationCommand returns the command line that corrects the paths in the node files after their
// directory was copied or renamed.
func (c *Cluster) RelocationCommand() string {
	if c.Kind == Plain {
		return c.upCommand(c.Dir)
	}
	return tool.ProgramPath() + " " + words.Command("secure", "--relocate", "--dir", tool.FromHere(c.Dir))
}

func (c *Cluster) upCommand(data string, options ...string) string {
	if all, err := Open(c.Dir, c.Kind); err == nil {
		options = append(options, "--brokers", fmt.Sprint(len(all.Nodes)))
	}
	return tool.ProgramPath() + " " + words.Command(append([]string{"up", "--data", tool.FromHere(data)}, options...)...)
}

// RelocationText returns the message to print after a node's properties file has moved and its
// paths have been corrected. former is the old location.
func (n *Node) RelocationText(former string) string {
	return fmt.Sprintf("Corrected the paths in %s, which was in %s. The node keeps its data in %s.",
		tool.FromHere(n.File), former, strings.Join(n.Dirs(), " and "))
}
