package pages

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rogpeppe/go-internal/diff"

	"gregor/internal/admin/console/view"
	"gregor/internal/admin/records/codec"
	"gregor/internal/base/words"
	"gregor/internal/registry/client"
)

// maxComparedLines limits the length of the schemas to diff, and so the memory that the diff needs.
const maxComparedLines = 200_000

func differences(ctx context.Context, r *Request, p *view.Page) error {
	versions, err := subjectPage(ctx, r, p)
	if err != nil {
		return err
	}
	to := cmp.Or(r.queried("to"), strconv.Itoa(versions[0]))
	before := slices.IndexFunc(versions, func(n int) bool { return strconv.Itoa(n) == to }) + 1
	from := cmp.Or(r.queried("from"), strconv.Itoa(versions[min(before, len(versions)-1)]))
	p.Add(view.Ask("Compare", view.Hidden("name", r.name()),
		view.Input("from", "From version", from, ""), view.Input("to", "To version", to, "")))
	if len(versions) == 1 {
		p.Add(view.Section{Note: "This subject has only one version."})
		return nil
	}
	var texts [2][]byte
	for i, wanted := range []string{from, to} {
		v, err := r.version(ctx, wanted)
		if err != nil {
			return err
		}
		texts[i] = comparedText(v.Schema)
		if bytes.Count(texts[i], []byte("\n")) > maxComparedLines {
			return invalid("version %s has more than %s lines; download both versions to compare them",
				wanted, view.Digits(maxComparedLines))
		}
	}
	unified := diff.Diff("version "+from, texts[0], "version "+to, texts[1])
	if r.Query.Has("download") {
		r.Download = downloadOf("schema.diff", unified)
	}
	p.Add(diffSection(r, string(unified)))
	return nil
}

// comparedText renders a schema for diffing, including its format, references, metadata and rules.
func comparedText(s client.Schema) []byte {
	text := fmt.Appendf(nil, "format: %s\n", codec.FormatName(s.Type))
	for _, ref := range s.References {
		text = fmt.Appendf(text, "reference: %s\n", referenceLine(ref))
	}
	return fmt.Appendf(text, "%s\n%s", readable(s.Text), contractOf(s))
}

func diffSection(r *Request, unified string) view.Section {
	if unified == "" {
		return view.Section{Note: "These versions are the same."}
	}
	const headerLines = 3
	hunks := strings.SplitN(unified, "\n", headerLines+1)[headerLines]
	return view.Section{
		Note:  fmt.Sprintf("%s added, %d removed.", words.Count(strings.Count(hunks, "\n+"), "line"), strings.Count(hunks, "\n-")),
		Diff:  view.Block(hunks, shownSchemaBytes),
		Links: []view.Link{{Text: "Download the differences", URL: view.With(r.Query, "download", "differences")}},
	}
}
