package cub

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
)

// modes maps the modes of the action path to the bits of access(2).
var modes = map[string]uint32{"exists": 0, "existence": 0, "executable": 1, "writable": 2, "readable": 4}

func checkPath(_ context.Context, c *call) error {
	path, mode := c.words[0], c.words[1]
	bits, ok := modes[mode]
	if !ok {
		return fmt.Errorf("%w: there is no mode %s", errUsage, mode)
	}
	if err := access(path, bits); err != nil {
		return fmt.Errorf("%s fails the check %q for user %d: %w", path, mode, os.Getuid(), err)
	}
	return nil
}

func pathReady(ctx context.Context, c *call) error {
	return c.await(ctx, c.words[0], func(context.Context) error { return access(c.words[0], modes["exists"]) })
}

// checkVariables succeeds if one of the variables is set. Only ub counts an empty variable as set.
func checkVariables(_ context.Context, c *call) error {
	for _, name := range c.words {
		if value, isSet := os.LookupEnv(name); value != "" || isSet && c.command == "ub" {
			return nil
		}
	}
	return fmt.Errorf("%s is required", strings.Join(c.words, " or "))
}

func printListeners(_ context.Context, c *call) error {
	if c.words[0] == "" {
		return fmt.Errorf("%w: the advertised listeners are empty", errUsage)
	}
	_, err := fmt.Fprintln(c.io.Out, regexp.MustCompile(`://[^,]*:`).ReplaceAllString(c.words[0], "://0.0.0.0:"))
	return err
}
