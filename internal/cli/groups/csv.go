package groups

import (
	"encoding/csv"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"

	"gregor/internal/cli/input"
)

// --reset-offsets --from-file reads the CSV that --export prints: topic,partition,offset or
// group,topic,partition,offset. Users often edit it in a spreadsheet, so the parser accepts other
// separators, quotes and encodings, and empty cells. It rejects numbers that a spreadsheet has
// reformatted, because their exact value is lost.

// csvField quotes text in the same cases as Kafka's tool: if it is longer than 24 characters, or
// contains a character at or below ',' in ASCII.
func csvField(text string) string {
	if len(utf16.Encode([]rune(text))) <= 24 && !strings.ContainsFunc(text, func(r rune) bool { return r <= ',' }) {
		return text
	}
	return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
}

// readPlan reads a file of offsets. The lines may omit the group if there is only one.
func readPlan(path string, groups []string) ([]plannedOffset, error) {
	text, err := input.ReadText(path)
	if err != nil {
		return nil, err
	}
	plan, err := parsePlan(text, groups)
	if err != nil {
		return nil, input.FileError(path, err)
	}
	return plan, nil
}

func parsePlan(text string, groups []string) ([]plannedOffset, error) {
	r := csv.NewReader(strings.NewReader(text))
	r.Comma = csvSeparator(text)
	r.FieldsPerRecord = -1
	r.TrimLeadingSpace = r.Comma != '\t'
	var plan []plannedOffset
	// lines maps each pair of group and partition to its line number, to detect duplicates. The
	// offset field is left unset in the map's keys.
	lines := map[plannedOffset]int{}
	for {
		row, err := r.Read()
		if err == io.EOF {
			break
		}
		if syntax, ok := errors.AsType[*csv.ParseError](err); ok {
			return nil, input.LineErrorf(syntax.Line, "%v. Put quotes around the whole value, and double a quote inside it", syntax.Err)
		}
		line, _ := r.FieldPos(0)
		row = trimCells(row)
		if len(row) == 0 || len(plan) == 0 && isCSVHead(row) {
			continue
		}
		p, err := parsePlanned(row, groups)
		if err != nil {
			return nil, input.LineErrorf(line, "%v", err)
		}
		key := p
		key.Offset = 0
		if first, twice := lines[key]; twice {
			if slices.Contains(plan, p) {
				continue
			}
			return nil, input.LineErrorf(line, "%s-%d has another offset in line %d: remove one of them", p.Topic, p.Partition, first)
		}
		lines[key] = line
		plan = append(plan, p)
	}
	if len(plan) == 0 {
		return nil, input.LineErrorf(1, "the file has no offsets. Expected %s", planForm)
	}
	return plan, nil
}

const planForm = "topic,partition,offset or group,topic,partition,offset, as --export prints them"

// csvSeparator detects the field separator. Spreadsheets write semicolons in locales with a decimal
// comma, and tabs when saving as "Unicode text".
func csvSeparator(text string) rune {
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, "sep="); ok && len(strings.TrimRight(rest, "\n")) == 1 {
			return rune(rest[0])
		}
		quoted := false
		count := map[rune]int{}
		for _, r := range line {
			if r == '"' {
				quoted = !quoted
			} else if !quoted {
				count[r]++
			}
		}
		for _, separator := range ",;\t" {
			if count[separator] >= 2 {
				return separator
			}
		}
	}
	return ','
}

// trimCells removes the spaces around values, and the empty cells that a spreadsheet adds at the
// end of a row.
func trimCells(row []string) []string {
	for i := range row {
		row[i] = strings.TrimSpace(row[i])
	}
	for len(row) > 0 && row[len(row)-1] == "" {
		row = row[:len(row)-1]
	}
	return row
}

// isCSVHead reports whether row is a header: column names, or a spreadsheet's "sep=;" line.
func isCSVHead(row []string) bool {
	if strings.HasPrefix(row[0], "sep=") {
		return true
	}
	return len(row) >= 3 && !slices.ContainsFunc(row, func(cell string) bool {
		return !slices.Contains([]string{"group", "topic", "partition", "offset", "new-offset", "newoffset"}, strings.ToLower(cell))
	})
}

func parsePlanned(row, groups []string) (p plannedOffset, err error) {
	if len(row) == 3 && len(groups) == 1 {
		row = append([]string{groups[0]}, row...)
	}
	switch {
	case len(row) == 3:
		return p, errors.New("the group is missing: with several groups a line is group,topic,partition,offset")
	case len(row) != 4:
		return p, errors.New("expected " + planForm)
	}
	p.Group, p.Topic = row[0], row[1]
	if p.Group == "" || p.Topic == "" {
		return p, errors.New("the topic or the group is empty: expected " + planForm)
	}
	partition, err := csvNumber("partition", row[2], 32)
	if err != nil {
		return p, err
	}
	p.Partition = int32(partition)
	p.Offset, err = csvNumber("offset", row[3], 64)
	return p, err
}

func csvNumber(what, text string, bits int) (int64, error) {
	n, err := strconv.ParseInt(text, 10, bits)
	if err == nil {
		return n, nil
	}
	if _, notFloat := strconv.ParseFloat(strings.ReplaceAll(text, ",", "."), 64); notFloat == nil && strings.ContainsAny(text, "eE.,") {
		return 0, errors.New("the " + what + " " + text +
			" is not a whole number. A spreadsheet changed it, and may have rounded it: export the offsets again, and set the column's format to Text")
	}
	return 0, errors.New("the " + what + " must be a number, not " + strconv.Quote(text))
}
