package view

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
)

func TestListsAreSortedAndFilteredBeforeTheyArePaged(t *testing.T) {
	var items []int
	for i := range 120 {
		items = append(items, i)
	}
	row := func(i int) Row { return Row{Text(fmt.Sprint("Topic-", i)), Bytes(int64(i*100 - 1))} } // the first size is unknown
	for address, want := range map[string]string{
		"":                        "Topic-0 Topic-49, 1 to 50 of 120",
		"sort-t=-Name":            "Topic-119 Topic-70, 1 to 50 of 120",
		"sort-t=Size":             "Topic-1 Topic-50, 1 to 50 of 120",
		"sort-t=-Size&skip-t=100": "Topic-19 Topic-0, 101 to 120 of 120",
		"sort-t=Other&skip-t=999": "Topic-100 Topic-119, 101 to 120 of 120",
		"filter=-11+TOPIC&sort-t=-Size&skip-t=-5": "Topic-119 Topic-11, 1 to 11 of 11 that match, among 120",
	} {
		query, _ := url.ParseQuery(address)
		page := Paged(query, "t", "Name, Size", items, row)
		if got := fmt.Sprintf("%s %s, %s", page.Rows[0][0].Text, page.Rows[len(page.Rows)-1][0].Text, page.Range); got != want {
			t.Errorf("%q gives %q, want %q", address, got, want)
		}
	}
}

func TestJSONIsNotIndentedIfItWouldBecomeHuge(t *testing.T) {
	deep := strings.Repeat(`["\"]",`, 3000) + "1" + strings.Repeat("]", 3000)
	if text, _ := Indent([]byte(deep)); text != deep {
		t.Errorf("%d bytes have become %d", len(deep), len(text))
	}
}
