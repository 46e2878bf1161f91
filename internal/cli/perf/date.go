package perf

import (
	"fmt"
	"strings"
	"time"
)

// javaDateFormat compiles a java.text.SimpleDateFormat pattern to a formatting function. It
// supports the letters for date, time of day and time zone, and quoted text.
func javaDateFormat(pattern string) (func(time.Time) string, error) {
	type part func(time.Time) string
	var parts []part
	text := func(s string) { parts = append(parts, func(time.Time) string { return s }) }
	number := func(width int, of func(time.Time) int) {
		parts = append(parts, func(t time.Time) string { return fmt.Sprintf("%0*d", width, of(t)) })
	}
	layout := func(l string) { parts = append(parts, func(t time.Time) string { return t.Format(l) }) }
	for i := 0; i < len(pattern); {
		letter := pattern[i]
		n := 1
		for i+n < len(pattern) && pattern[i+n] == letter {
			n++
		}
		switch {
		case letter == '\'':
			end := strings.IndexByte(pattern[i+1:], '\'')
			if end < 0 {
				return nil, fmt.Errorf("--date-format %q: a quote is not closed", pattern)
			}
			quoted := pattern[i+1 : i+1+end]
			if quoted == "" {
				quoted = "'"
			}
			text(quoted)
			i += end + 2
			continue
		case letter == 'y' && n == 2:
			layout("06")
		case letter == 'y':
			number(n, time.Time.Year)
		case letter == 'M' && n >= 4:
			layout("January")
		case letter == 'M' && n == 3:
			layout("Jan")
		case letter == 'M':
			number(n, func(t time.Time) int { return int(t.Month()) })
		case letter == 'd':
			number(n, time.Time.Day)
		case letter == 'D':
			number(n, time.Time.YearDay)
		case letter == 'H':
			number(n, time.Time.Hour)
		case letter == 'h':
			number(n, func(t time.Time) int { return (t.Hour()+11)%12 + 1 })
		case letter == 'm':
			number(n, time.Time.Minute)
		case letter == 's':
			number(n, time.Time.Second)
		case letter == 'S':
			number(n, func(t time.Time) int { return t.Nanosecond() / int(time.Millisecond) })
		case letter == 'a':
			layout("PM")
		case letter == 'E' && n >= 4:
			layout("Monday")
		case letter == 'E':
			layout("Mon")
		case letter == 'Z':
			layout("-0700")
		case letter == 'X':
			layout([]string{"Z07", "Z0700", "Z07:00"}[min(n, 3)-1])
		case letter == 'z':
			layout("MST")
		case letter|0x20 >= 'a' && letter|0x20 <= 'z':
			return nil, fmt.Errorf(
				"--date-format %q: the letter %c is not supported; use y M d D H h m s S a E z Z X, and quotes around text",
				pattern, letter)
		default:
			text(pattern[i : i+n])
		}
		i += n
	}
	return func(t time.Time) string {
		var b strings.Builder
		for _, p := range parts {
			b.WriteString(p(t))
		}
		return b.String()
	}, nil
}
