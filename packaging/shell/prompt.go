package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"

	"golang.org/x/term"
	"mvdan.cc/sh/v3/interp"
	"mvdan.cc/sh/v3/syntax"
)

// prompt runs commands from standard input, for `docker exec -it NAME sh`.
func prompt(options []string) error {
	runner, err := new(processes).newRunner(options)
	if err != nil {
		return err
	}
	if !term.IsTerminal(0) {
		return readCommands(runner, func(string) {})
	}
	signal.Notify(make(chan os.Signal, 1), os.Interrupt) // Ctrl-C must end the running command, not the shell
	for {
		err := readCommands(runner, func(text string) { fmt.Fprint(os.Stderr, text) })
		if _, typo := errors.AsType[syntax.ParseError](err); !typo {
			return err
		}
		fmt.Fprintln(os.Stderr, "sh:", err)
	}
}

func readCommands(runner *interp.Runner, show func(string)) (status error) {
	parser := syntax.NewParser()
	show("$ ")
	// The added newline terminates a last line that lacks one.
	for statements, err := range parser.InteractiveSeq(io.MultiReader(os.Stdin, strings.NewReader("\n"))) {
		if err != nil {
			return err
		}
		if parser.Incomplete() {
			show("> ")
			continue
		}
		for _, s := range statements {
			status = runner.Run(context.Background(), s)
			if runner.Exited() {
				return status
			}
		}
		show("$ ")
	}
	return status
}
