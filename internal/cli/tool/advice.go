package tool

import (
	"os/exec"
	"path"
	"regexp"
	"strings"
	"sync"

	"gregor/internal/base/words"
)

var fileNames = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(
		`\b(kafka|zookeeper)-[a-z0-9-]+\.sh\b|\bkafka-[a-z-]+-console-(producer|consumer)\b|\bconfig/[\w/-]+\.properties\b`)
})

// Advice adapts the script and file names in a help text to this installation. A script that is not
// installed is replaced by the equivalent gregor command. A sample file is shown with its actual
// path, or with only its base name if it is not installed. The text must not contain user input,
// which could be rewritten too.
func Advice(text string) string {
	return fileNames().ReplaceAllStringFunc(text, func(name string) string {
		if sample, ok := strings.CutPrefix(name, "config/"); ok {
			if file, ok := installed("config", sample); ok {
				return words.Command(FromHere(file))
			}
			return path.Base(sample)
		}
		if _, ok := installedScript(name); ok {
			return scriptOfSystem(name)
		}
		if _, err := exec.LookPath(name); err == nil {
			return name
		}
		return "gregor " + strings.TrimSuffix(name, ".sh")
	})
}
