package utility

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
)

func grep(args []string) error {
	o, words, err := parse(args, "EFciqvwx")
	if err != nil {
		return err
	}
	if len(words) == 0 {
		return errors.New("the pattern is missing")
	}
	pattern, err := compile(words[0], o)
	if err != nil {
		return err
	}
	found := false
	err = read(words[1:], func(f *os.File) error {
		count, prefix := 0, ""
		if len(words) > 2 {
			prefix = f.Name() + ":"
		}
		lines := bufio.NewScanner(f)
		lines.Buffer(nil, 1<<28)
		for lines.Scan() {
			if pattern.Match(lines.Bytes()) == o.has('v') {
				continue
			}
			found, count = true, count+1
			if o.has('q') {
				return nil
			}
			if !o.has('c') {
				fmt.Println(prefix + lines.Text())
			}
		}
		if o.has('c') {
			fmt.Printf("%s%d\n", prefix, count)
		}
		return lines.Err()
	})
	if err == nil && !found {
		return ErrFalse
	}
	return err
}

func compile(pattern string, o options) (*regexp.Regexp, error) {
	if o.has('F') {
		pattern = regexp.QuoteMeta(pattern)
	} else if !o.has('E') { // in a basic expression these characters are special only after a backslash
		swap := []string{`\\`, `\\`}
		for _, c := range strings.Split("(){}|+?", "") {
			swap = append(swap, `\`+c, c, c, `\`+c)
		}
		pattern = strings.NewReplacer(swap...).Replace(pattern)
	}
	if o.has('x') {
		pattern = `^(` + pattern + `)$`
	} else if o.has('w') {
		pattern = `(^|\W)(` + pattern + `)(\W|$)`
	}
	if o.has('i') {
		pattern = `(?i)` + pattern
	}
	return regexp.Compile(pattern)
}
