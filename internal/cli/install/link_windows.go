package install

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Only administrators may create symbolic links on Windows, so a link is a batch file that runs the program.

// linkName is the file name of the link for a script.
func linkName(script string) string { return strings.TrimSuffix(script, ".sh") + ".bat" }

func createLink(program, link string) error {
	return os.WriteFile(link, []byte(batchFile(program, link)), 0o755)
}

func isLink(program, link string) bool {
	text, err := os.ReadFile(link)
	return err == nil && string(text) == batchFile(program, link)
}

func batchFile(program, link string) string {
	target := strings.ReplaceAll(targetOf(program, link), "%", "%%")
	if !filepath.IsAbs(target) {
		target = "%~dp0" + target
	}
	return fmt.Sprintf("@\"%s\" %s %%*\r\n", target, strings.TrimSuffix(filepath.Base(link), ".bat"))
}
