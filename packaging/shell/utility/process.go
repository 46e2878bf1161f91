package utility

import (
	"fmt"
	"math"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

func env(args []string) error {
	for ; len(args) > 0 && strings.Contains(args[0], "="); args = args[1:] {
		name, value, _ := strings.Cut(args[0], "=")
		if err := os.Setenv(name, value); err != nil {
			return err
		}
	}
	if len(args) == 0 {
		_, err := fmt.Println(strings.Join(os.Environ(), "\n"))
		return err
	}
	path, err := exec.LookPath(args[0])
	if err != nil {
		return err
	}
	return syscall.Exec(path, args, os.Environ())
}

func sleep(args []string) error {
	return each(args, "", func(_ options, text string) error {
		d, err := duration(text)
		time.Sleep(d)
		return err
	})
}

// duration reads seconds, or a number with a unit.
func duration(text string) (time.Duration, error) {
	if text == "infinity" {
		return math.MaxInt64, nil
	}
	if !strings.ContainsAny(text, "smh") {
		text += "s"
	}
	return time.ParseDuration(text)
}
