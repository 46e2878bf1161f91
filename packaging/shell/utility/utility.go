// Package utility implements the Unix programs that are used by the startup scripts and health
// checks of Kafka containers. Only their common options are supported, and any other option is an
// error.
package utility

import (
	"errors"
	"fmt"
	"strings"
)

// ErrFalse stands for exit code 1 without a message.
var ErrFalse = errors.New("false")

// All returns the programs by their names.
func All() map[string]func(args []string) error {
	return map[string]func([]string) error{
		"cat": cat, "grep": grep, "ls": ls, "mkdir": mkdir, "rm": rm, "touch": touch,
		"env": env, "sleep": sleep,
		"hostname": hostname, "nc": nc, "wget": wget,
	}
}

// options maps each option letter on the command line to its value.
type options map[byte]string

func (o options) has(letter byte) bool {
	_, ok := o[letter]
	return ok
}

// parse reads options as getopt does: in known, a colon follows each letter that takes a value.
func parse(args []string, known string) (o options, words []string, err error) {
	o = options{}
	for len(args) > 0 {
		word := args[0]
		args = args[1:]
		if word == "--" {
			break
		}
		if len(word) < 2 || word[0] != '-' {
			words = append(words, word)
			continue
		}
		for rest := word[1:]; rest != ""; {
			letter := rest[0]
			rest = rest[1:]
			switch {
			case !strings.Contains(known, string(letter)):
				return nil, nil, fmt.Errorf("the option %s is not supported in this image", word)
			case !strings.Contains(known, string(letter)+":"):
				o[letter] = ""
			case rest != "":
				o[letter], rest = rest, ""
			case len(args) > 0:
				o[letter], args = args[0], args[1:]
			default:
				return nil, nil, fmt.Errorf("-%c needs a value", letter)
			}
		}
	}
	return o, append(words, args...), nil
}
