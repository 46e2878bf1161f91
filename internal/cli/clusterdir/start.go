package clusterdir

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/words"
)

// Follow is for commands that are about to use the data of a node. If the node's file is in a folder that was copied or renamed, it
// corrects the paths in the file, and says so. overrides are the key=value pairs of the command line.
//
// Files that were only deployed to another place still find their keys and have no data beside them. They stay as they are.
// The correction is saved, because a copy whose own data is removed later must not fall back to that of its original.
func Follow(file string, overrides []string, say io.Writer) error {
	c, n := openMoved(file)
	if n == nil {
		return nil
	}
	old := *n
	former := c.Relocate(n)
	findsKeys := c.Kind == Plain || old.hasKeys()
	gained := slices.DeleteFunc(n.Dirs(), func(dir string) bool {
		return slices.ContainsFunc(old.Dirs(), func(before string) bool { return tool.SameFile(before, dir) })
	})
	hasData := slices.ContainsFunc(gained, func(dir string) bool { return clusterID(dir) != "" })
	canBegin := c.Kind == Secured && len(gained) > 0 && isWritable(c.Dir) && isWritable(filepath.Dir(c.Dir))
	if findsKeys && !hasData && !canBegin || slices.ContainsFunc(overrides, setsPath) {
		fmt.Fprintf(say, "Warning: %s was written for %s, and names the data in %s. If it is to be another cluster, give it data of its own. %s\n",
			file, former, strings.Join(old.Dirs(), " and "), c.RelocationAdvice())
		return nil
	}
	store, _ := config.PathOfURL(n.Get(config.StoreURLKey))
	if data, isOfUp := strings.CutSuffix(store, StoreSuffix); isOfUp && !exists(store) {
		return fmt.Errorf("%s was in %s, and has moved without its store. Start it once with: %s", file, former, c.upCommand(data, "--tiered"))
	}
	if err := n.Save(); err != nil {
		return fmt.Errorf("%s still names the files in %s, and cannot be changed: %v. %s", file, former, err, c.RelocationAdvice())
	}
	fmt.Fprintln(say, n.RelocationText(former))
	return nil
}

// openMoved returns nil unless gregor has written the file for a folder that is now elsewhere. The caller reports a file that is not valid.
func openMoved(file string) (*Cluster, *Node) {
	file, _ = filepath.Abs(file)
	for _, kind := range []Kind{Secured, Plain} {
		c := &Cluster{Dir: filepath.Dir(file), Kind: kind}
		n := c.nodeOfFile(filepath.Base(file))
		if n == nil || n.read() != nil || c.FormerDir(n) == "" {
			continue
		}
		isWhole := exists(filepath.Join(c.Dir, authorityFile)) && strings.Contains(n.text, "`gregor secure`") &&
			!tool.SameFile(filepath.Dir(n.Get(TrustStoreKey)), c.Dir)
		if kind == Plain {
			isWhole = exists(filepath.Join(c.Dir, n.Name)) && strings.Contains(n.text, "gregor up")
		}
		if isWhole {
			return c, n
		}
	}
	return nil, nil
}

// hasKeys reports whether the files with the node's certificates exist, as far as its settings name them by a path.
func (n *Node) hasKeys() bool {
	paths := []string{n.Get(KeyStoreKey), n.Get(TrustStoreKey)}
	return !slices.ContainsFunc(paths, func(path string) bool {
		isReference := hasReference(path) && n.Get("config.providers") != ""
		return filepath.IsAbs(path) && !isReference && !exists(path)
	})
}

func setsPath(override string) bool {
	key, _, _ := strings.Cut(override, "=")
	return slices.Contains(append([]string{KeyStoreKey, TrustStoreKey}, dataKeys...), strings.TrimSpace(key))
}

func isWritable(dir string) bool {
	probe, err := os.CreateTemp(dir, ".probe-*.tmp")
	return err == nil && errors.Join(probe.Close(), os.Remove(probe.Name())) == nil
}

// RelocationAdvice returns a sentence that ends with the command which corrects the paths.
func (c *Cluster) RelocationAdvice() string {
	command := tool.ProgramPath() + " " + words.Command("secure", "--relocate", "--dir", tool.FromHere(c.Dir))
	if c.Kind == Plain {
		command = c.upCommand(c.Dir)
	}
	return "To use the files where they are now, run: " + command
}

func (c *Cluster) upCommand(data string, options ...string) string {
	if all, err := Open(c.Dir, c.Kind); err == nil {
		options = append(options, "--brokers", fmt.Sprint(len(all.Nodes)))
	}
	return tool.ProgramPath() + " " + words.Command(append([]string{"up", "--data", tool.FromHere(data)}, options...)...)
}

// RelocationText says what Relocate has done.
func (n *Node) RelocationText(former string) string {
	return fmt.Sprintf("Corrected the paths in %s, which was in %s. The node keeps its data in %s.",
		tool.FromHere(n.File), former, strings.Join(n.Dirs(), " and "))
}
