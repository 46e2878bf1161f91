package cub

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/cli/tool"
)

// attemptTimeout limits one attempt, so that a connection that hangs does not use up a long wait.
const attemptTimeout = 10 * time.Second

var errUsage = errors.New("wrong arguments")

// option has the spellings of one option in cub and ub. The first is its key in call.options.
type option struct {
	names    []string
	isSwitch bool
}

// call is one run of an action.
type call struct {
	command string
	io      tool.IO
	words   []string
	options map[string]string
}

func isHelp(arg string) bool { return arg == "-h" || arg == "--help" }

// parse reads options and words in any order. The name of an option may have _ in place of -.
func (c *call) parse(known []option, args []string) error {
	c.options = map[string]string{}
	for ; len(args) > 0; args = args[1:] {
		if !strings.HasPrefix(args[0], "-") {
			c.words = append(c.words, args[0])
			continue
		}
		name, value, hasValue := strings.Cut(args[0], "=")
		if len(name) > 2 && name[1] != '-' { // as in -bkafka:9092
			name, value, hasValue = name[:2], args[0][2:], true
		}
		i := slices.IndexFunc(known, func(o option) bool { return slices.Contains(o.names, strings.ReplaceAll(name, "_", "-")) })
		switch {
		case isHelp(name):
			return tool.ErrHelp
		case i < 0:
			return fmt.Errorf("%w: %s is not an option of this action", errUsage, name)
		case hasValue && known[i].isSwitch && value != "true" && value != "false":
			return fmt.Errorf("%w: %s takes no value, or true or false", errUsage, name)
		case hasValue:
		case known[i].isSwitch:
			value = "true"
		case len(args) == 1:
			return fmt.Errorf("%w: %s needs a value", errUsage, name)
		default:
			args = args[1:]
			value = args[0]
		}
		c.options[known[i].names[0]] = value
	}
	return nil
}

// await repeats an attempt until it succeeds, for the seconds in the last word. Even with a limit
// of 0 the first attempt gets a second.
func (c *call) await(ctx context.Context, what string, attempt func(context.Context) error) error {
	word := c.words[len(c.words)-1]
	seconds, err := strconv.ParseFloat(word, 64)
	if err != nil || math.IsNaN(seconds) {
		return fmt.Errorf("%w: %q is no number of seconds", errUsage, word)
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(min(max(seconds, 1), math.MaxInt32)*float64(time.Second)))
	defer cancel()
	deadline, _ := ctx.Deadline()
	pauses := backoff.Backoff{First: 50 * time.Millisecond, Max: time.Second}
	var cause error
	for {
		limited, cancel := context.WithTimeout(ctx, attemptTimeout)
		err := attempt(limited)
		cancel()
		if err == nil {
			return nil
		}
		// An attempt that the deadline has cut short says less than the attempt before it.
		if cause == nil || time.Now().Before(deadline) {
			cause = err
		}
		if seconds == 0 || !pauses.Wait(ctx) {
			return fmt.Errorf("%s is not ready after %s s: %w", what, word, cause)
		}
	}
}
