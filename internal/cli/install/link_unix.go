//go:build !windows

package install

import (
	"os"

	"gregor/internal/cli/tool"
)

// linkName returns the file name of the link for a script.
func linkName(script string) string { return script }

func createLink(program, link string) error { return os.Symlink(targetOf(program, link), link) }

func isLink(program, link string) bool {
	_, err := os.Readlink(link)
	return err == nil && tool.SameFile(link, program)
}
