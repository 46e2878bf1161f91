// Command shell is sh and bash in the container image, and under other names a few utilities.
// Testcontainers starts Kafka's image with a shell script, and the health checks of compose files
// are shell commands. It is not part of the gregor binary.
//
// The shell runs a script file, the text after -c, or commands from standard input. When a script
// receives SIGTERM, the shell interrupts its child processes and waits for them, so that a broker
// stops cleanly with its container.
//
// To add a utility, list it in [utility.All]. To run the tests:
//
//	go -C packaging test ./shell/...
package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"mvdan.cc/sh/v3/interp"

	"gregor/packaging/shell/utility"
)

func main() {
	name, run := filepath.Base(os.Args[0]), sh
	if u, ok := utility.All()[name]; ok {
		run = u
	}
	err := run(os.Args[1:])
	if status, ok := errors.AsType[interp.ExitStatus](err); ok {
		os.Exit(int(status))
	}
	if errors.Is(err, utility.ErrFalse) {
		os.Exit(1)
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		os.Exit(2)
	}
}

// sh implements `sh [options] [FILE | -c TEXT [NAME]] [arguments]`.
func sh(args []string) error {
	options, inline, args := splitOptions(args)
	if len(args) == 0 {
		if inline {
			return errors.New("-c needs a command")
		}
		return prompt(options)
	}
	name, text, args := "sh", args[0], args[1:]
	if !inline {
		content, err := os.ReadFile(text)
		if err != nil {
			return err
		}
		name, text = text, string(content)
	} else if len(args) > 0 {
		name, args = args[0], args[1:]
	}
	return runScript(name, text, append(append(options, "--"), args...))
}

// splitOptions splits args into the options that `set` also accepts and the remaining words. inline
// reports whether -c was given.
func splitOptions(args []string) (options []string, inline bool, rest []string) {
	for len(args) > 0 && strings.HasPrefix(args[0], "-") {
		letters := args[0][1:]
		args = args[1:]
		if letters == "-" {
			break
		}
		for _, letter := range letters {
			switch {
			case letter == 'c':
				inline = true
			case letter == 'l', letter == 'i': // there are no profiles to read
			case letter == 'o' && len(args) > 0:
				options, args = append(options, "-o", args[0]), args[1:]
			default:
				options = append(options, "-"+string(letter))
			}
		}
	}
	return options, inline, args
}
