package tool

import (
	"fmt"
	"io"
	"strings"
)

// PrintTable prints rows as Kafka's newer tools do: every cell is padded to the width of its column
// and followed by a tab. The first row has the names of the columns.
func PrintTable(w io.Writer, rows [][]string) {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i := range row {
			row[i] = Cell(row[i])
			widths[i] = max(widths[i], len(row[i]))
		}
	}
	for _, row := range rows {
		var line strings.Builder
		for i, text := range row {
			fmt.Fprintf(&line, "%-*s\t", widths[i], text)
		}
		fmt.Fprintln(w, line.String())
	}
}
