package harness

// Row is a line of a table that also has goals. A row has at most one goal.
type Row struct {
	Line
	Bound *float64 // the worst value that the figure may have
	Ratio float64  // how many times better than Apache Kafka the figure must be; 0: no such goal
}

// Plain returns a row without a goal.
func Plain(text, figure, unit string) Row {
	return Row{Line: Line{Text: text, Figure: figure, Unit: unit}}
}

// Bounded returns a row whose figure must not be worse than a bound.
func Bounded(text, figure, unit string, bound float64) Row {
	r := Plain(text, figure, unit)
	r.Bound = &bound
	return r
}

// Compared returns a row whose figure must be ratio times as good as Apache Kafka's.
func Compared(text, figure, unit string, ratio float64) Row {
	r := Plain(text, figure, unit)
	r.Ratio = ratio
	return r
}

// RowsOf returns copies of the rows that belong to the named case.
func RowsOf(name string, rows []Row) (named []Row) {
	for _, row := range rows {
		row.Case = name
		named = append(named, row)
	}
	return named
}

// CaseOf describes the case that measures some rows, and takes its title from the first. show has
// the figures that have no row.
func CaseOf(name string, rows []Row, show []string) Case {
	c := Case{Name: name, Title: rows[0].Text, Main: rows[0].Figure}
	for _, row := range rows[1:] {
		c.Show = append(c.Show, row.Figure)
	}
	c.Show = append(c.Show, show...)
	return c
}
