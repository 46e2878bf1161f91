package groups

import (
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/cli/tool"
)

// column is a column of a table. If grows is set, the column widens to fit its longest cell.
// Otherwise long cells overflow it. Kafka's tools use both kinds.
type column struct {
	name          string
	width         int
	grows, hidden bool
}

func fixed(name string, width int) column { return column{name: name, width: width} }

func growing(name string, least int) column { return column{name: name, width: least, grows: true} }

// last returns a column for the end of a row, which needs no padding.
func last(name string) column { return column{name: name} }

// when hides the column unless shown is true. Rows must still include a cell for a hidden column.
func (c column) when(shown bool) column {
	c.hidden = !shown
	return c
}

// table is a text table with a header line, and one space between columns.
type table struct {
	columns []column
	rows    [][]string
}

func newTable(columns ...column) *table {
	var names []string
	for _, c := range columns {
		names = append(names, c.name)
	}
	return &table{columns, [][]string{names}}
}

func (t *table) add(cells ...any) {
	row := make([]string, len(cells))
	for i, cell := range cells {
		row[i] = tool.Cell(fmt.Sprint(cell))
		if c := &t.columns[i]; c.grows {
			c.width = max(c.width, len([]rune(row[i])))
		}
	}
	t.rows = append(t.rows, row)
}

func (t *table) String() string {
	var text strings.Builder
	for _, row := range t.rows {
		var cells []string
		for i, c := range t.columns {
			if !c.hidden {
				cells = append(cells, fmt.Sprintf("%-*s", c.width, row[i]))
			}
		}
		text.WriteString(strings.Join(cells, " ") + "\n")
	}
	return text.String()
}

// dash formats *v, or returns "-" if v is nil.
func dash[T any](v *T) string {
	if v == nil {
		return "-"
	}
	if offset, ok := any(v).(*int64); ok { // This is a fast path for the most common cell type.
		return strconv.FormatInt(*offset, 10)
	}
	return fmt.Sprint(*v)
}
