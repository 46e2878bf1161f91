package container

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/cli/container/images"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
)

// initializedFile tells Bitnami's image that the scripts for the first start have run.
const initializedFile = "/bitnami/kafka/.user_scripts_initialized"

// evaluate runs commands of bash, and adds the variables that they set to those of the container.
// The commands find arg in $1.
func (c *Container) evaluate(ctx context.Context, out io.Writer, commands, arg string) error {
	command := c.bash(ctx, "-ac", `exec 9>&1 >&2; trap 'env -0 >&9' EXIT; eval "$2"`, "bash", arg, commands)
	command.Stderr = out
	output, err := command.Output()
	for pair := range strings.SplitSeq(string(output), "\x00") {
		if name, value, ok := strings.Cut(pair, "="); ok && name != "KAFKA_HOME" {
			c.env[name] = value
		}
	}
	if errors.Is(err, exec.ErrWaitDelay) {
		return nil
	}
	return err
}

// RunScripts runs what the user wants done before a broker starts: wurstmeister's
// CUSTOM_INIT_SCRIPT, and Bitnami's scripts for the first start. It returns a warning for each that
// fails, because they often use parts of those images that gregor's lacks.
func (c *Container) RunScripts(ctx context.Context, out io.Writer) (warnings []config.Warning) {
	run := func(name, commands string) {
		fmt.Fprintf(out, "The broker starts when %s has ended.\n", name)
		if err := c.evaluate(ctx, out, commands, name); err != nil {
			message := "the broker starts although this script has failed: " + err.Error()
			warnings = append(warnings, config.Warning{Key: name, Message: message})
		}
	}
	if script := c.env["CUSTOM_INIT_SCRIPT"]; script != "" {
		run("CUSTOM_INIT_SCRIPT", script)
	}
	scripts, _ := filepath.Glob(filepath.Join(c.path(images.BitnamiInitScripts), "*.sh"))
	if len(scripts) > 0 && c.isFirstStart(ctx) {
		for _, script := range scripts {
			run(script, `bash "$1" 9>&-`)
		}
		_ = os.WriteFile(c.path(initializedFile), nil, 0o644)
	}
	return warnings
}

// isFirstStart reports whether the broker has no data yet. A script for the first start may delete
// and create topics. Settings that are refused count as a first start, unless a usual directory
// has data, because the scripts may supply what is missing.
func (c *Container) isFirstStart(ctx context.Context) bool {
	dirs := []string{images.BitnamiDataDir, images.Volume}
	dirs = append(dirs, splitList(c.env[bitnamiPrefix+"LOG_DIRS"]+","+c.env["KAFKA_LOG_DIRS"])...)
	if tool.MayExist(c.path(initializedFile)) || slices.ContainsFunc(dirs, c.isFormatted) {
		return false
	}
	b, err := c.Broker(ctx)
	if err != nil {
		return true
	}
	id, err := b.storedClusterID()
	return id == "" && err == nil
}

// readJavaEnv reads the scripts beside zoo.cfg, in which users of ZooKeeper set Java's options.
func (c *Container) readJavaEnv(ctx context.Context) error {
	dirs := splitList(c.env["ZOO_CONF_DIR"])
	for _, image := range images.Of(images.ZooKeeper) {
		for _, file := range image.Files {
			dirs = append(dirs, path.Dir(file))
		}
	}
	for _, dir := range dirs {
		for _, name := range images.ZooKeeperEnvFiles {
			file := path.Join(dir, name)
			if !tool.MayExist(c.path(file)) {
				continue
			}
			var output strings.Builder
			if err := c.evaluate(ctx, &output, `. "$1"`, c.path(file)); err != nil {
				return fmt.Errorf("%s has failed (%w: %.300q); correct it, or put its options into JVMFLAGS", file, err, output.String())
			}
		}
	}
	return nil
}
