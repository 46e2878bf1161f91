package metashell

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"

	"gregor/internal/cli/tool"
)

const prompt = ">> "

// lineReader prints the prompt, and returns the next line or io.EOF.
type lineReader func() (string, error)

// runInteractive reads and runs commands from standard input.
func (s *shell) runInteractive(ctx context.Context, streams tool.IO) error {
	fmt.Fprintln(streams.Out, "Starting...\n[ Kafka Metadata Shell ]")
	readLine, ok := s.terminalReader(ctx, streams)
	if !ok {
		readLine = plainReader(ctx, streams)
	}
	for !s.exited {
		line, err := readLine()
		switch {
		case ctx.Err() != nil:
			return tool.Exit(tool.Interrupted)
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		s.remember(strings.TrimSpace(line))
		s.execute(splitWords(line))
		if err := s.out.Flush(); err != nil {
			return err
		}
	}
	return nil
}

func plainReader(ctx context.Context, streams tool.IO) lineReader {
	lines := bufio.NewScanner(streams.Input(ctx))
	return func() (string, error) {
		fmt.Fprint(streams.Out, prompt)
		if !lines.Scan() {
			return "", cmp.Or(lines.Err(), io.EOF)
		}
		return lines.Text(), nil
	}
}

func (s *shell) remember(line string) {
	repeated := len(s.history) > 0 && s.history[len(s.history)-1] == line
	if line != "" && !repeated {
		s.history = append(s.history, line)
	}
}

// splitWords splits a line at each space that is neither in quotes nor after a backslash. Some
// words may be empty.
func splitWords(line string) (words []string) {
	var word strings.Builder
	var quote rune
	escaped := false
	for _, r := range line {
		switch {
		case escaped:
			escaped = false
			word.WriteRune(r)
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(r)
		case r == '\\':
			escaped = true
		case r == '"' || r == '\'':
			quote = r
		case unicode.IsSpace(r):
			words = append(words, word.String())
			word.Reset()
		default:
			word.WriteRune(r)
		}
	}
	return append(words, word.String())
}
