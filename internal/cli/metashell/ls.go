package metashell

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode/utf8"
)

// ls prints the files among the targets, and then the entries of each directory.
func (s *shell) ls(targets []string) {
	var files []string
	var directories []match
	s.visit(targets, "ls: %s: no such file or directory.", func(_ string, m match) {
		if m.isDirectory() {
			directories = append(directories, m)
		} else {
			files = append(files, m.names[len(m.names)-1])
		}
	})
	s.printNames(files)
	for i, d := range directories {
		names := d.entries().names()
		if len(names) == 0 {
			continue
		}
		if len(files) > 0 || i > 0 {
			s.printf("\n")
		}
		if len(files) > 0 || len(directories) > 1 {
			s.printf("%s:\n", path.Base(absolutePath(d.names)))
		}
		s.printNames(names)
	}
}

func (s *shell) printNames(names []string) {
	for _, line := range inColumns(names, s.columns) {
		s.printf("%s\n", line)
	}
}

// inColumns arranges names from top to bottom in as many columns as fit into a width.
func inColumns(names []string, width int) []string {
	const narrowestColumn = 4
	for count := min(len(names), width/narrowestColumn); count > 1; count-- {
		rows := (len(names) + count - 1) / count
		var widths []int
		total := 0
		for column := range slices.Chunk(names, rows) {
			widths = append(widths, columnWidth(column))
			total += widths[len(widths)-1]
		}
		if total > width {
			continue
		}
		lines := make([]string, rows)
		for i, name := range names {
			lines[i%rows] += fmt.Sprintf("%-*s", widths[i/rows], name)
		}
		for i, line := range lines {
			lines[i] = strings.TrimRight(line, " ")
		}
		return lines
	}
	return names
}

func columnWidth(names []string) (width int) {
	const gap = 2
	for _, name := range names {
		width = max(width, utf8.RuneCountInString(name)+gap)
	}
	return width
}
